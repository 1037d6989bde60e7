import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../../src/api/codec/codec.ts'
import type { ContainerSpec, ServiceSpec } from '../../../src/api/generated/specs.ts'
import { STACK_LABEL } from '../../../src/api/swarm/stack.ts'
import {
  createDeployerWorld,
  DEPLOYER,
  named,
  NEVER,
  refusalOf,
  serviceSpec,
} from '../../../test/support/deployer-world.ts'
import { TOKEN } from '../../../src/features/access/manager/records.ts'
import { passRollouts } from '../../../test/support/pass-rollouts.ts'

const DATA = Buffer.from('x')
const SHARED = { 'shoal.shared-with': 'blog, shop*' }
const route = (host: string, more = {}) => ({
  'shoal.http': host,
  'shoal.http.port': '80',
  'shoal.http.tls': 'off',
  ...more,
})
const web = (...given: [Draft<ContainerSpec>?, Record<string, string>?, Draft<ServiceSpec['networks']>?]) =>
  serviceSpec('shop_web', ...given)
const volume = (source: string, more = {}) => ({ mounts: [{ type: 'volume', source, target: '/v', ...more }] }) as const
const secret = (secretName: string) => ({ secrets: [{ secretId: secretName, secretName, file: { name: 's' } }] })
const published = (port: object) => ({ ...web(), endpoint: { ports: [{ targetPort: 80, ...port }] } })
const withTask = (more: object) => ({ ...web(), task: { ...web().task, ...more } })

async function createWorld() {
  const world = await createDeployerWorld(
    { secret: { id: 'bank_key', spec: { ...named('bank_key'), data: DATA } } },
    { secret: { id: 'maps', spec: { annotations: { name: 'maps', labels: SHARED }, data: DATA } } },
    { secret: { id: 'repo', spec: { annotations: { name: 'repo', labels: { 'shoal.backups-for': 'shop' } } } } },
    { config: { id: 'bank_conf', spec: { ...named('bank_conf'), data: DATA } } },
    { network: { id: 'bank_net', spec: named('bank_net') } },
    { network: { id: 'proxy', spec: { annotations: { name: 'proxy', labels: SHARED } } } },
  )
  const ofBank = { image: 'reg.test/bank:1', registryAuth: 'login', ...volume('shop_lent') }
  const services = [
    serviceSpec('bank_db', ofBank, route('bank.test,*.bank.test'), [{ target: 'proxy', aliases: ['db'] }]),
    serviceSpec('bank_previews', {}, route('*.preview.test', SHARED)),
  ]
  await world.deploy({ services }, { name: 'bank' })
  await world.deploy({ services: [serviceSpec('shop_eu_web')] }, { name: 'shop_eu' })
  return world
}

const REFUSED: readonly (readonly [Draft<ServiceSpec>, RegExp])[] = [
  [web({ mounts: [{ type: 'bind', source: '/', target: '/host' }] }), /mounts\.type: not bind/],
  [web(volume('shop_v', { volume: { driver: { options: { o: 'bind', device: '/' } } } })), /driver\.options/],
  [web(volume('bank_data')), /must begin with shop_/],
  [web(volume('shop_eu_data')), /another stack's name/],
  [web(volume('shop_{{.Task.Slot}}')), /another stack's name/],
  [web(volume('shop_{{"eu"}}_data')), /may have only/],
  [web(volume('shop_lent')), /used by a service of somebody else/],
  [web({ capabilityAdd: ['CAP_SYS_ADMIN'] }), /capabilityAdd/],
  [web({ host: { privileged: true } }), /privileged needs an admin/],
  [web({ host: { pidMode: 'host' } }), /pidMode/],
  [web({ host: { networkMode: 'host' } }), /networkMode/],
  [web({ host: { securityOpt: ['seccomp=unconfined'] } }), /securityOpt/],
  [web({ privileges: { seccompMode: 'unconfined' } }), /seccompMode/],
  [web({ labels: { 'com.docker.stack.namespace': 'bank' } }), /label of another stack/],
  [web(secret('bank_key')), /secret bank_key is not this stack's/],
  [web(secret('repo')), /secret repo is not this stack's/],
  [web({ configs: [{ configId: 'bank_conf', configName: 'bank_conf', file: { name: 'c' } }] }), /config bank_conf/],
  [web({ image: 'reg.test/bank:2' }), /private image of another service/],
  [web({ image: 'bank_db' }), /belongs to another stack/],
  [web({ mounts: [{ type: 'image', source: 'abcdef123456', target: '/i' }] }), /id of any image/],
  [web({}, {}, [{ target: 'host' }]), /network host needs an admin/],
  [web({}, {}, [{ target: 'bank_net' }]), /network bank_net is not this stack's/],
  [web({}, {}, [{ target: 'proxy', aliases: ['db'] }]), /cannot have the name db/],
  [web({ hostname: 'api.example.com' }, {}, [{ target: 'proxy' }]), /cannot have the name api/],
  [web({}, route('bank.test', { 'shoal.http.path': '/login' })), /has the host name bank\.test/],
  [web({}, route('login.bank.test')), /has the host name login/],
  [web({}, route('shop.test', { 'shoal.http.auth': 'secret:bank_key' })), /secret bank_key/],
  [web({}, route('shop.test', { 'shoal.http.forward-auth': 'http://bank_db/' })), /forward authentication/],
  [web({}, route('shop.test', { 'shoal.takes-routes-from': 'bank_db' })), /bank_db is not a service of this stack/],
  [web(volume('shop_v'), { 'shoal.volume.backup': 'maps' }), /backups need an admin's secret/],
  [web({}, { 'shoal.later': 'x' }), /not shoal\.later/],
  [published({ publishedPort: 22 }), /publishedPort: not 22/],
  [published({ publishedPort: 2377 }), /publishedPort: not 2377/],
  [published({ publishedPort: 8080, publishMode: 'host' }), /publishMode/],
  [withTask({ logDriver: { name: 'syslog' } }), /logDriver\.name/],
]

test('what leaves the stack is refused on every route, though an admin may deploy it', async () => {
  for (const [spec, reason] of REFUSED) {
    const { create, deploy, stacks, control, request, store } = await createWorld()
    const refuses = async (work: () => unknown): Promise<void> => {
      const { version } = store.view()
      assert.match(await refusalOf(work), reason)
      assert.equal(store.view().version, version)
    }
    const update = (more: object, sender: object = DEPLOYER) => {
      const { id, meta } = store.view().findByName('service', 'shop_web') ?? {}
      return control.update(
        make('UpdateObjectRequest', { kind: 'service', id, version: meta?.version, ...more, ...sender }),
        NEVER,
      )
    }
    await refuses(() => create({ service: spec }, DEPLOYER))
    await refuses(() => stacks.plan(request({ content: { services: [spec] }, ...DEPLOYER })))
    await refuses(() => deploy({ services: [spec] }))
    const plain = { services: [web({ host: {} })] }
    await deploy(plain)
    await refuses(() => update({ spec: { service: spec } }))
    await refuses(() => deploy({ services: [spec] }))
    await deploy({ services: [spec] }, {})
    await passRollouts(store)
    await deploy(plain)
    await refuses(() => update({ rollback: true }))
    await refuses(() => deploy(undefined))
  }
})

test('an ordinary service is allowed, with what is shared with its stack', async () => {
  const { deploy } = await createWorld()
  const container = { ...volume('shop_data-{{.Task.Slot}}'), ...secret('maps'), capabilityAdd: ['CAP_CHOWN'] }
  const labels = route('pr.preview.test', { 'shoal.volume.backup': 'repo', 'org.example.team': 'a' })
  const networks = [
    { target: 'shop_default', aliases: ['db'] },
    { target: 'proxy', aliases: ['web'] },
  ]
  const endpoint = { ports: [{ targetPort: 80, publishedPort: 8080 }] }
  const content = { networks: [named('shop_default')], services: [{ ...web(container, labels, networks), endpoint }] }
  assert.equal(await refusalOf(() => deploy(content)), '')
  const own = { secrets: [{ ...named('shop_repo'), data: DATA }] }
  assert.match(await refusalOf(() => deploy(own)), /backups take their settings from it/)
})

test('the objects of others are neither changed, taken over nor removed, and their names not taken', async () => {
  const { deploy, create, control, stacks, store } = await createWorld()
  const { version } = store.view()
  const { id, spec, meta } = store.view().findByName('service', 'bank_db') ?? {}
  const unchanged = { kind: 'service', id, version: meta?.version, spec: { service: spec }, ...DEPLOYER } as const
  const attempts: readonly (readonly [() => unknown, RegExp])[] = [
    [() => deploy({}, { name: 'bank', prune: true, ...DEPLOYER }), /no access to the stack bank/],
    [() => stacks.remove(make('RemoveStackRequest', { name: 'bank', ...DEPLOYER }), NEVER), /no access/],
    [() => deploy({ secrets: [named('bank_key')] }), /no access to the stack bank/],
    [() => deploy({ secrets: [{ ...named('maps'), data: Buffer.from('y') }] }), /no access to objects without a stack/],
    [() => deploy({ secrets: [{ ...named('shoal.acme-account'), data: DATA }] }), /must begin with shop_/],
    [() => deploy({ networks: [{ ...named('shop_lan'), driver: { name: 'macvlan' } }] }), /only overlay/],
    [() => deploy({ services: [serviceSpec('shop_eu_db')] }), /another stack's name/],
    [() => create({ service: { ...web(), annotations: { name: 'shop_web' } } }, DEPLOYER), /needs the label/],
    [() => control.update(make('UpdateObjectRequest', unchanged), NEVER), /not found/],
    [() => control.update(make('UpdateObjectRequest', { kind: 'node', id: 'n', ...DEPLOYER }), NEVER), /change a node/],
    [() => control.remove({ kind: 'service', ref: 'bank_db', force: false, ...DEPLOYER }, NEVER), /not found/],
    [() => control.remove({ kind: 'secret', ref: 'maps', force: false, ...DEPLOYER }, NEVER), /not found/],
  ]
  for (const [attempt, reason] of attempts) assert.match(await refusalOf(attempt), reason)
  assert.equal(store.view().version, version)
})

test("an admin's login goes to no other repository, and a service with a bind mount can only be scaled", async () => {
  const { deploy } = await createWorld()
  await deploy({ services: [web({ image: 'reg.test/shop:1', registryAuth: 'of an admin' })] }, {})
  await deploy({ services: [web({ image: 'reg.test/shop:2' })] })
  assert.match(await refusalOf(() => deploy({ services: [web({ image: 'other.test/x' })] })), /stored login is not for/)
  await deploy({ services: [web({ image: 'other.test/x', registryAuth: 'its own' })] })
  const mounts = [{ type: 'bind', source: '/run/shoal.sock', target: '/s' }] as const
  await deploy({ services: [web({ mounts })] }, {})
  await deploy({ services: [{ ...web({ mounts }), replicated: { replicas: 2 } }] })
  assert.match(await refusalOf(() => deploy({ services: [web({ mounts, args: ['sh'] })] })), /not bind/)
})

test('a service stays on a network to which an admin has attached it, and no other follows it there', async () => {
  const { deploy } = await createWorld()
  const networks = [{ target: 'bank_net' }]
  await deploy({ services: [web({}, {}, networks)] }, {})
  await deploy({ services: [web({ args: ['new'] }, {}, networks)] })
  const other = serviceSpec('shop_job', {}, {}, networks)
  assert.match(await refusalOf(() => deploy({ services: [other] })), /deploy the service once/)
})

test("a new stack's name may not extend a deployer's by an underscore, unless that deployer has both", async () => {
  const { deploy, store } = await createWorld()
  const grant = async (...stacks: string[]) =>
    store.update(tx => TOKEN.put(tx, 't', make('AccessToken', { name: 'ci', stacks })), NEVER)
  const attempt = (name: string) =>
    deploy({ services: [serviceSpec(`${name}_db`, {}, { [STACK_LABEL]: name })] }, { name })
  await grant('shop')
  await assert.rejects(attempt('shop_us'), /begin with shop_, and the token ci may use such names.* shop-us/)
  await attempt('shop_eu')
  await attempt('shop-us')
  await grant('shop', 'shop_us')
  await attempt('shop_us')
})

test('a secret or config that does not exist is named', async () => {
  const { deploy } = await createWorld()
  const secrets = [{ secretName: 'nosuch', file: { name: 's' } }]
  await assert.rejects(deploy({ services: [web({ secrets })] }, {}), /service shop_web: secret not found: nosuch/)
  const configs = [{ configName: 'nosuch', file: { name: 'c' } }]
  await assert.rejects(deploy({ services: [web({ configs })] }), /service shop_web: config not found: nosuch/)
})
