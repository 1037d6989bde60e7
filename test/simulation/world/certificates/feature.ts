/** HTTPS on the ingress: certificates from an authority and from secrets, passwords, and the dashboard's host name. */
import { make } from '../../../../src/api/codec/codec.ts'
import { DASHBOARD_RELAY_RPC } from '../../../../src/api/generated/methods.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import type { RefusalCause } from '../../../../src/base/certificate-authority.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { expectRefusal, ignoreFailure, oneOf, type Commands } from '../commands.ts'
import { action, type WorldFeature } from '../feature.ts'
import { updateCluster, updateSecret } from '../services.ts'
import { withAnyExtra, withExtra, withLabels, type ServiceFile } from '../stack-file.ts'
import type { Draft } from '../story.ts'
import type { World } from '../world.ts'
import { CertificateObserver, DIRECTORY } from './certificate-observer.ts'
import { OWN_CERTIFICATES } from './own-certificates.ts'

const VISIT_MS = 10_000
/** A line of `htpasswd -nB`, and one that is none. */
const USERS = `ann:$2y$05$${'a'.repeat(53)}\nbob\n`
const CAUSES: readonly (RefusalCause | undefined)[] = [
  undefined,
  'limit',
  'unreachable',
  'email',
  'name',
  'delegation',
  'provider',
]

/** Labels that the managers warn of. */
const ODD_LABELS = {
  'a route of Traefik': withLabels({
    'traefik.http.routers.old.rule': 'Host(`old.example.test`)',
    'traefik.http.services.old.loadbalancer.server.port': '80',
    'traefik.http.routers.old.observability.tracing': 'true',
  }),
  'shoal.takes-routes-from=nobody': withLabels({ 'shoal.takes-routes-from': 'nobody' }),
  'port=443': { service: { EndpointSpec: { Ports: [{ TargetPort: 443, PublishedPort: 443 }] } } },
}

function setting(labels: Readonly<Record<string, string>>): Commands[string] {
  const all = Object.entries(labels).map(([name, value]) => [`shoal.http.${name}`, value] as const)
  return world => updateCluster(world, { labels: Object.fromEntries(all) })
}

const SETTINGS: Commands = {
  'shoal swarm update --acme-directory OTHER': setting({ 'acme-directory': `${DIRECTORY}/other` }),
  'shoal swarm update --acme-directory ""': setting({ 'acme-directory': '' }),
  'shoal swarm update --acme-challenge tls-alpn-01': setting({ 'acme-challenge': 'tls-alpn-01' }),
  'shoal swarm update --acme-challenge dns-01': setting({ 'acme-challenge': 'dns-01' }),
  'shoal swarm update --acme-dns-provider, with a secret that is missing': setting({
    'acme-dns-provider': 'hetzner',
    'acme-dns-secret': 'dns',
  }),
  'shoal swarm update --acme-eab-kid --acme-eab-secret': setting({ 'acme-eab-kid': 'kid', 'acme-eab-secret': 'eab' }),
  'shoal swarm update --http-nodes zone=a': setting({ nodes: 'zone=a' }),
  'shoal swarm update --http-exposed-by-default': setting({ 'exposed-by-default': 'true' }),
  'shoal swarm update --http-ingress=false, then on again': async (world, target) => {
    await setting({ ingress: '' })(world, target)
    await setting({ ingress: 'true' })(world, target)
  },
  'shoal swarm update --dashboard www0.example.test': setting({ dashboard: 'www0.example.test' }),
  'shoal swarm update --dashboard, then a visit through HOST': async (world, target) => {
    await setting({ dashboard: 'admin.example.test' })(world, target)
    await visitDashboard(world, target.host)
  },
  'shoal secret update STACK_tls, with the next certificate': (world, { stack }) =>
    updateSecret(world, `${stack}_tls`, OWN_CERTIFICATES.next),
  'shoal secret update STACK_tls, with an expired certificate': (world, { stack }) =>
    updateSecret(world, `${stack}_tls`, OWN_CERTIFICATES.expired),
  'shoal secret update STACK_users': (world, { stack }) => updateSecret(world, `${stack}_users`, 'nobody\n'),
  'docker secret rm STACK_tls': (world, { stack }) => world.control().remove('secret', `${stack}_tls`),
  'docker secret rm, of the first ordered certificate': world =>
    world.control().remove('secret', world.view.list('secret').find(({ certificate }) => certificate)?.id ?? 'none'),
  'shoal swarm update --dashboard, with a secret that is no certificate': (world, { stack }) =>
    expectRefusal(
      world,
      'StatusIsTrue',
      'a dashboard without a certificate',
      updateCluster(world, {
        labels: { 'shoal.http.dashboard': 'other.example.test', 'shoal.http.dashboard-secret': `${stack}_secret` },
      }),
    ),
}

export const CERTIFICATES: WorldFeature<CertificateObserver> = {
  name: 'certificates',
  share: 0.12,
  covers: ['ingress'],
  decorate: (service, { name: stack }, draft) => (draft.dice.chance(0.8) ? withRoute(service, stack, draft) : service),
  actions: [
    oneOf('ingress setting', 8, SETTINGS),
    action<{ readonly cause?: RefusalCause; readonly forMs: number }>({
      kind: 'authority refuses',
      weight: 3,
      draw: ({ dice }) => ({ cause: dice.pick(CAUSES), forMs: dice.wide(20_000, 150_000) }),
      tell: ({ cause = 'validation', forMs }) =>
        `the certificate authority refuses (${cause}) for ${(forMs / 1000).toFixed(1)} s`,
      run: (world, { cause, forMs }) => world.observerOf(CERTIFICATES).refuse(cause, forMs),
    }),
  ],
  observe: world => new CertificateObserver(world),
}

function withRoute(service: ServiceFile, stack: string, draft: Draft): ServiceFile {
  const { dice } = draft
  const host = dice.chance(0.15)
    ? '*.example.test'
    : (service.labels?.['shoal.http'] ?? `www${draft.next()}.example.test`)
  const labels = { ...service.labels, 'shoal.http': host, 'shoal.http.port': '80', 'shoal.http.tls': 'auto' }
  const withSecret = (label: string, name: string, text: string): ServiceFile => {
    const secret = {
      Name: `${stack}_${name}`,
      Labels: { [STACK_LABEL]: stack },
      Data: Buffer.from(text).toString('base64'),
    }
    const extra = { service: { Labels: { [label]: `secret:${secret.Name}` } }, stack: { Secrets: [secret] } }
    return withExtra({ ...service, labels }, `${label}=secret:${secret.Name}`, extra)
  }
  if (dice.chance(0.3))
    return withSecret('shoal.http.tls', 'tls', dice.chance(0.7) ? OWN_CERTIFICATES.valid : OWN_CERTIFICATES.ending)
  if (dice.chance(0.2)) return withAnyExtra({ ...service, labels }, ODD_LABELS, dice, 1)
  return dice.chance(0.25) ? withSecret('shoal.http.auth', 'users', USERS) : { ...service, labels }
}

/** The daemon of the leader answers with the host name that it was told. */
function visitDashboard(world: World, host: string): Promise<void> {
  const { leader } = world
  const dialer = world.host(host).daemon?.dialer
  return world.forAtMost(VISIT_MS, async signal => {
    if (leader === undefined || dialer === undefined) return
    const answer = async (): Promise<void> => {
      for await (const visit of world.stream(DASHBOARD_RELAY_RPC.listen, streamOf({}), signal, leader)) {
        const parts = [
          make('RelayPart', { relayId: visit.relayId }),
          make('RelayPart', { data: Buffer.from(visit.host) }),
        ]
        for await (const { end } of world.stream(DASHBOARD_RELAY_RPC.answer, streamOf(...parts), signal, leader))
          if (end) break
      }
    }
    answer().catch(ignoreFailure)
    await using client = dialer.dial(leader.manager.address)
    for await (const { data } of client.stream(DASHBOARD_RELAY_RPC.open, streamOf(make('RelayPart', {})), { signal }))
      if (data.length > 0 && !Buffer.from(data).toString().endsWith('.example.test'))
        world.violate('OneOwner', 'a visit of the dashboard gets the answer of another')
  })
}
