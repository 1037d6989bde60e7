import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProjectFolder } from '../../../test/support/project-folder.ts'
import type { HostPathStates } from '../../api/engine/host-paths.ts'
import { loadStack } from '../load/load-stack.ts'
import type { StackModel } from '../model.ts'
import { adaptProject, type Project } from './adapt-project.ts'
import { withImageVolumes } from './adapt-services.ts'
import type { HostNodes } from './host-data.ts'

type Deployed = Partial<Omit<HostNodes, 'running'>> & { readonly running?: Readonly<Record<string, string>> }

/** Adapts services for a cluster of three nodes. `running` has the nodes of each deployed service, as in "h1 h2". */
async function adapt(services: Record<string, object>, { running = {}, ...rest }: Deployed = {}): Promise<Project> {
  const withImages = Object.entries(services).map(([name, service]) => [name, { image: 'x', ...service }])
  const compose = { services: Object.fromEntries(withImages) as object, volumes: { aa: {}, bb: {} } }
  using project = new ProjectFolder({ 'compose.yaml': JSON.stringify(compose) })
  const folder = project.path
  const model = await loadStack({ files: ['compose.yaml'], folder, environment: {}, dialect: 'compose' })
  const nodes = new Map(Object.entries(running).map(([name, text]) => [name, text.split(' ')]))
  const hostNodes = { first: 'h1', writers: new Set<string>(), running: nodes, ...rest }
  return adaptProject(model, { stack: 'shop', folder, nodeCount: 3, hostNodes })
}

const mounting = (...volumes: readonly string[]) => ({ volumes })
const pinsOf = ({ model }: Project): string =>
  Object.values(model.services)
    .map(({ deploy }) => deploy?.placement?.constraints?.join().replace('node.hostname==', '') ?? '-')
    .join(' ')
const MEDIA = mounting('/mnt/media:/media:ro')

test('a read-only host path or a device pins its services, and the plan names them', async () => {
  const project = await adapt({
    player: MEDIA,
    scanner: { ...mounting('/mnt/media/films:/films:ro'), devices: ['/dev/dri'] },
    zigbee: { devices: ['/dev/ttyUSB0:/dev/ttyACM0'] },
    printer: mounting('/dev/bus/usb:/dev/bus/usb'),
    web: {},
  })
  assert.equal(pinsOf(project), 'h1 h1 h1 h1 -')
  assert.deepEqual(project.groups, [
    'On one node: player, scanner, which share the host path /mnt/media, the host path /mnt/media/films',
  ])
})

test("a service in the host's network gets a warning, unless its node is known", async () => {
  const host = { network_mode: 'host' }
  const { warnings } = await adapt({
    proxy: host,
    agent: { ...host, deploy: { mode: 'global' } },
    tv: { ...host, ...MEDIA },
  })
  assert.deepEqual(
    warnings.flatMap(line => /services\.(\w+)\.network_mode.* reachable only on the node/.exec(line)?.[1] ?? []),
    ['proxy'],
  )
})

test('what every node has ties nothing', async () => {
  const common = {
    devices: ['/dev/net/tun', '/dev/fuse', 'nvidia.com/gpu=all'],
    ...mounting('/etc/localtime:/a:ro', '/etc/ssl/certs:/b:ro', '/etc/passwd:/c:ro', '/dev:/d', '/dev/shm:/e', '/:/f'),
  }
  const project = await adapt({ one: common, two: common })
  assert.deepEqual([pinsOf(project), project.groups, project.warnings], ['- -', [], []])
})

test('a new reader joins the deployed ones, or else the node of its volume', async () => {
  const deployed = { running: { old: 'h2', added: 'h3' }, readers: new Set(['old']) }
  assert.equal(pinsOf(await adapt({ old: MEDIA, added: MEDIA }, deployed)), 'h2 h2')
  assert.equal(pinsOf(await adapt({ added: MEDIA }, deployed)), 'h1')
  assert.equal(pinsOf(await adapt({ added: mounting('/mnt/media:/media:ro', 'aa:/a') }, deployed)), 'h3')
})

test('deployed readers on different nodes stay there, with the steps that bring them together', async () => {
  const services = { one: MEDIA, two: mounting('/mnt/media:/media:ro', 'aa:/a'), many: MEDIA }
  const running = { one: 'h1', two: 'h2', many: 'h1 h3' }
  const project = await adapt(services, { running, readers: new Set(Object.keys(running)) })
  assert.deepEqual([pinsOf(project), project.groups], ['h1 h2 -', []])
  assert.match(project.warnings.join('\n'), /many.*each node has its own \/mnt\/media/)
  assert.match(
    project.warnings.join('\n'),
    /but not a node.* `shoal volume move shop_aa --to h1`, then give two the constraint node.hostname==h1/,
  )
})

const CERTS = mounting('/srv/certs:/certs:ro')
/** What h1 to h3 have there: a letter for its files, "0" for an empty folder, "-" for nothing, "?" unknown. */
const having = (text: string): Deployed => ({
  found: new Map(
    [...text].flatMap((Digest, at) => {
      const states: HostPathStates = Digest === '-' ? {} : { '/srv/certs': { HasFiles: Digest !== '0', Digest } }
      return Digest === '?' ? [] : [[`h${at + 1}`, states] as const]
    }),
  ),
})

test('a reader may run on each node that has its path', async () => {
  const pins = {
    aaa: '- -',
    abc: 'h1 -',
    'aa-': 'node.hostname!=h3 node.hostname!=h3',
    '0aa': 'node.hostname!=h1 node.hostname!=h1',
    'aa?': '- -',
    a00: 'h1 h1',
    '-a-': 'h2 h2',
    'a??': 'h1 h1',
    '000': 'h1 -',
    '---': 'h1 h1',
  }
  for (const [text, expected] of Object.entries(pins)) {
    const project = await adapt({ one: CERTS, many: { ...CERTS, scale: 3 } }, having(text))
    assert.equal(pinsOf(project), expected, text)
    assert.equal(project.model.services['many']?.volumes?.[0]?.source, '/srv/certs')
  }
})

test('a path that the project writes keeps its readers beside the writer', async () => {
  const services = { certbot: mounting('/srv/certs:/out'), web: { ...CERTS, scale: 3 } }
  assert.equal(pinsOf(await adapt(services, having('aaa'))), 'h1 h1')
  assert.equal(pinsOf(await adapt({ web: CERTS }, { ...having('aaa'), paths: new Map([['/srv/certs', 'h2']]) })), 'h2')
})

test('a deployed reader keeps its nodes, also while some do not answer', async () => {
  const pinsAfter = async (text: string, ...excluded: readonly string[]): Promise<string> => {
    const deployed = { running: { web: 'h2' }, readers: new Set(['web']), unpinned: new Map([['web', excluded]]) }
    return pinsOf(await adapt({ web: CERTS }, { ...deployed, ...having(text) }))
  }
  assert.deepEqual([await pinsAfter('abc'), await pinsAfter('???'), await pinsAfter('?a?')], ['-', '-', '-'])
  for (const text of ['aab', 'aa?', '???']) assert.equal(await pinsAfter(text, 'h3'), 'node.hostname!=h3', text)
  assert.deepEqual([await pinsAfter('aaa', 'h3'), await pinsAfter('0a0')], ['-', 'h2'])
})

test('no node is excluded that the rest of a group may need', async () => {
  const services = { web: mounting('/srv/certs:/certs:ro', 'aa:/a'), db: mounting('aa:/a') }
  assert.deepEqual(
    [pinsOf(await adapt(services, having('aa-'))), pinsOf(await adapt(services, having('aaa')))],
    ['h1 -', '- -'],
  )
})

const PROXY = mounting('/var/run/docker.sock:/var/run/docker.sock:ro')
const besideOf = ({ model }: Project): string | undefined => model.services['proxy']?.deploy?.labels?.['compose.beside']
const placedBy = (constraint: string) => ({ deploy: { placement: { constraints: [constraint] } } })

test('the Docker socket ties the services with one replica, and the others are named', async () => {
  const others = { many: { scale: 2 }, placed: placedBy('node.role==worker'), agent: { deploy: { mode: 'global' } } }
  const project = await adapt({ proxy: PROXY, web: {}, player: MEDIA, ...others })
  assert.equal(besideOf(project), 'player,web')
  assert.deepEqual(project.groups, ['On one node: player, proxy, web, which share the Docker socket'])
  assert.match(project.warnings.join('\n'), /services.proxy: .* may miss many, placed$/m)
  assert.equal(besideOf(await adapt({ proxy: { ...PROXY, deploy: { mode: 'global' } }, web: {} })), undefined)
})

test('a stack that is spread is tied only on request, and only once its volumes are together', async () => {
  const services = { proxy: PROXY, web: mounting('aa:/a'), db: mounting('bb:/b') }
  const running = { proxy: 'h1', web: 'h2', db: 'h3' }
  const spread = await adapt(services, { running })
  assert.deepEqual([besideOf(spread), spread.groups], [undefined, []])
  assert.match(spread.warnings.join(), /`shoal volume move shop_aa --to h3`, then run `shoal up --force-recreate`$/)
  assert.equal(besideOf(await adapt(services, { running, mayMove: true })), undefined)
  const moved = { ...running, web: 'h3' }
  assert.equal(besideOf(await adapt(services, { running: moved })), undefined)
  assert.equal(besideOf(await adapt(services, { running: moved, mayMove: true })), 'db,web')
  assert.equal(besideOf(await adapt(services, { running: moved, tied: new Set(['proxy']) })), 'db,web')
  assert.equal(besideOf(await adapt(services, { running: { proxy: 'h2', web: 'h2' } })), 'db,web')
})

test('no group is promised while a manager is too old for it', async () => {
  const project = await adapt({ proxy: PROXY, web: {} }, { outdatedManagers: ['h2'] })
  assert.deepEqual([besideOf(project), project.groups], [undefined, []])
  assert.match(project.warnings.join(), /upgrade h2 to Shoal 0\.5\.0 or later/)
})

/** As in "/data=aa:ro", with the generated part of volumes' names left out. */
const mountsOf = ({ services }: StackModel, name: string): string =>
  (services[name]?.volumes ?? [])
    .map(
      ({ target, source = '', read_only: isReadOnly }) => `${target}=${source.split('-')[0]}${isReadOnly ? ':ro' : ''}`,
    )
    .join(' ')

test('volumes_from gives a service the mounts of another, and the VOLUME paths of its image', async () => {
  const project = await adapt({
    app: { container_name: 'cloud', volumes: ['aa:/data', '/run/php', { type: 'tmpfs', target: '/t' }] },
    web: { volumes_from: ['container:cloud:ro'], ports: ['80:80'] },
    cron: { volumes_from: ['web'], volumes: ['bb:/data/'] },
  })
  assert.deepEqual(project.groups, ['On one node: app, cron, web, which share the volumes of app, the volumes of web'])
  assert.equal(project.model.services['web']?.depends_on?.['app']?.condition, 'service_started')
  const paths = new Map(Object.entries({ app: ['/html'], cron: ['/html', '/own'] }))
  const model = withImageVolumes(project.model, paths, project.volumesFrom)
  assert.equal(mountsOf(model, 'web'), '/data=aa:ro /run/php=app:ro /html=app:ro')
  assert.match(mountsOf(model, 'cron'), /^\/data\/?=bb \/run\/php=app:ro \/own=cron \/html=app:ro$/)
  assert.ok(Object.values(model.services).every(service => !('volumes_from' in service)))
})

test('volumes_from needs a single container to take the volumes from', async () => {
  await assert.rejects(adapt({ app: { scale: 2 }, web: { volumes_from: ['app'] } }), /app has to run one container/)
  await assert.rejects(adapt({ web: { volumes_from: ['container:other'] } }), /no service has the container_name other/)
})

test('a sidecar names its owner as the cluster does, and the owner is updated stop-first', async () => {
  const project = await adapt({
    'my.vpn': { container_name: 'gluetun', ports: ['8080:8080'] },
    client: { network_mode: 'container:gluetun', pid: 'service:my.vpn' },
  })
  const [[owner = '', vpn] = [], [, client] = []] = Object.entries(project.model.services)
  assert.deepEqual([client?.network_mode, client?.pid], [`service:${owner}`, `service:${owner}`])
  assert.equal(vpn?.deploy?.update_config?.order, undefined)
  assert.deepEqual(project.groups, [
    'On one node: client, my.vpn, which share the network of my.vpn, the processes of my.vpn',
  ])
})

test("what belongs to the owner's network is refused on a sidecar, and so is an owner with replicas", async () => {
  const client = { network_mode: 'service:vpn' }
  for (const own of [{ ports: ['80:80'] }, { hostname: 'a' }, { dns: ['1.1.1.1'] }, { networks: ['default'] }])
    await assert.rejects(adapt({ vpn: {}, client: { ...client, ...own } }), /this belongs to vpn/)
  await assert.rejects(adapt({ vpn: { scale: 2 }, client }), /vpn has to run one container/)
})
