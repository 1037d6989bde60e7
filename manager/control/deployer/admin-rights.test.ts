import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../../src/api/codec/codec.ts'
import type { UpdateObjectRequest } from '../../../src/api/generated/control.ts'
import type { ContainerSpec, ServiceSpec } from '../../../src/api/generated/specs.ts'
import {
  createDeployerWorld,
  DEPLOYER,
  named,
  NEVER,
  refusalOf,
  serviceSpec,
} from '../../../test/support/deployer-world.ts'
import { passRollouts } from '../../../test/support/pass-rollouts.ts'
import { referencesOf, type BlobKind } from '../../store/blob-versions.ts'

const ADMIN = {}
const BIND = { type: 'bind', source: '/srv', target: '/host' } as const
const READ_BY_AGENT = /shop_agent reads it with an admin's rights \(.+\); /
const volume = (source: string, readOnly = false) =>
  ({ type: 'volume', source, target: `/${source}`, readOnly }) as const
const reading = (kind: BlobKind): Draft<ContainerSpec> =>
  kind === 'secret'
    ? { secrets: [{ secretName: 'shop_script', file: { name: 'run.sh' } }] }
    : { configs: [{ configName: 'shop_script', file: { name: 'run.sh' } }] }
const script = (text: string) => ({ ...named('shop_script'), data: Buffer.from(text) })
const content = (kind: BlobKind, text: string, ...services: readonly Draft<ServiceSpec>[]) => ({
  [`${kind}s`]: [script(text)],
  services,
})

async function createWorld() {
  const world = await createDeployerWorld({
    secret: { id: 'key', spec: { ...named('bank_key'), data: Buffer.from('k') } },
  })
  const view = () => world.store.view()
  const update = (kind: BlobKind | 'service', name: string, more: Draft<UpdateObjectRequest>) => {
    const { id, meta } = view().findByName(kind, name) ?? {}
    return world.control.update(make('UpdateObjectRequest', { kind, id, version: meta?.version, ...more }), NEVER)
  }
  const agent = () => view().findByName('service', 'shop_agent')?.spec
  return {
    ...world,
    update,
    restart: () => {
      const service = { ...agent(), task: { ...agent()?.task, forceUpdate: (agent()?.task?.forceUpdate ?? 0) + 1 } }
      return update('service', 'shop_agent', { spec: { service }, ...DEPLOYER })
    },
    scriptOfAgent: () =>
      referencesOf(agent()?.task)
        .map(({ kind, id }) => Buffer.from(view().get(kind, id)?.spec?.data ?? []).toString())
        .at(-1),
  }
}

const agentWith = (container: Draft<ContainerSpec>, labels = {}, networks: Draft<ServiceSpec['networks']> = []) =>
  serviceSpec('shop_agent', container, labels, networks)

const RIGHTS: Readonly<Record<string, (container: Draft<ContainerSpec>) => Draft<ServiceSpec>>> = {
  'a bind mount': each => agentWith({ ...each, mounts: [...(each.mounts ?? []), BIND] }),
  'a capability': each => agentWith({ ...each, capabilityAdd: ['CAP_SYS_ADMIN'] }),
  "the host's network": each => agentWith(each, {}, [{ target: 'host' }]),
  "another stack's secret": each =>
    agentWith({ ...each, secrets: [{ secretName: 'bank_key', file: { name: 'key' } }, ...(each.secrets ?? [])] }),
  "another stack's volume": each => agentWith({ ...each, mounts: [...(each.mounts ?? []), volume('bank_data')] }),
}

for (const [right, withRight] of Object.entries(RIGHTS)) {
  for (const kind of ['config', 'secret'] as const)
    test(`a deployer cannot change the ${kind} of a service with ${right}, but deploys the rest`, async () => {
      const { deploy, update, restart, scriptOfAgent, store } = await createWorld()
      const agent = withRight(reading(kind))
      for (const text of ['first', 'good']) {
        await deploy(content(kind, text, agent), ADMIN)
        await passRollouts(store)
      }
      const spec = { [kind]: script('bad') }
      for (const attempt of [
        () => deploy(content(kind, 'bad', agent)),
        () => deploy(content(kind, 'bad')),
        () => deploy(undefined),
        () => update(kind, 'shop_script', { spec, ...DEPLOYER }),
        () => update(kind, 'shop_script', { spec, rotation: { restarts: true }, ...DEPLOYER }),
      ])
        assert.match(await refusalOf(attempt), new RegExp(`${READ_BY_AGENT.source}have an admin deploy the new value`))
      assert.match(await refusalOf(() => update('service', 'shop_agent', { rollback: true, ...DEPLOYER })), /may not/)
      await deploy(content(kind, 'good', agent, serviceSpec('shop_web', reading(kind))))
      await restart()
      assert.equal(scriptOfAgent(), 'good')
      await update(kind, 'shop_script', { spec: { [kind]: script('of an admin') }, rotation: {} })
      await restart()
      assert.equal(scriptOfAgent(), 'of an admin')
      await deploy(content(kind, 'without rights', agentWith(reading(kind))))
      assert.equal(scriptOfAgent(), 'without rights')
    })

  test(`a deployer's service writes no volume of a service with ${right}, unless an admin shares that`, async () => {
    const { deploy } = await createWorld()
    const agent = withRight({ mounts: [volume('shop_jobs-{{.Task.Slot}}', true)] })
    const web = (readOnly: boolean) => serviceSpec('shop_web', { mounts: [volume('shop_jobs-1', readOnly)] })
    await deploy({ services: [agent] }, ADMIN)
    await deploy({ services: [agent, web(true), serviceSpec('shop_db', { mounts: [volume('shop_db')] })] })
    const refusal = await refusalOf(() => deploy({ services: [agent, web(false)] }))
    assert.match(refusal, READ_BY_AGENT)
    assert.match(refusal, /shop_web: it writes the volume shop_jobs-1, .* the label shoal\.shared-with=shop/)
    await deploy({ services: [{ ...agent, ...named('shop_agent', { 'shoal.shared-with': 'shop' }) }] }, ADMIN)
    await deploy({ services: [web(false)] })
  })
}

test("a service that an admin lets write such a volume can be scaled, but gets no code of the deployer's", async () => {
  const { deploy } = await createWorld()
  const agent = agentWith({ mounts: [BIND, volume('shop_jobs')] })
  const web = (more = {}) => serviceSpec('shop_web', { ...reading('config'), mounts: [volume('shop_jobs')], ...more })
  await deploy(content('config', 'good', agent, web()), ADMIN)
  await deploy(content('config', 'good', agent, { ...web(), replicated: { replicas: 2 } }))
  assert.match(await refusalOf(() => deploy(content('config', 'good', web({ args: ['sh'] })))), READ_BY_AGENT)
  assert.match(await refusalOf(() => deploy(content('config', 'bad', web()))), /shop_web reads it .*writes a volume/)
})

test('a port of the host, a log driver and the time zone keep no deployer from a shared volume', async () => {
  const { deploy } = await createWorld()
  const zone = { type: 'bind', source: '/etc/localtime', target: '/etc/localtime', readOnly: true } as const
  const agent = agentWith({ image: 'proxy', mounts: [zone, volume('shop_static')] })
  const endpoint = { ports: [{ targetPort: 80, publishedPort: 81, publishMode: 'host' }] } as const
  await deploy({ services: [{ ...agent, endpoint, task: { ...agent.task, logDriver: { name: 'syslog' } } }] }, ADMIN)
  assert.equal(
    await refusalOf(() => deploy({ services: [serviceSpec('shop_web', { mounts: [volume('shop_static')] })] })),
    '',
  )
})

test('the time zone keeps no deployer from a config, and a refused change names the admin', async () => {
  const { deploy, scriptOfAgent } = await createWorld()
  const zone = { type: 'bind', source: '/etc/localtime', target: '/etc/localtime', readOnly: true } as const
  const agent = (more = {}) => agentWith({ ...reading('config'), mounts: [zone], ...more })
  await deploy(content('config', 'one', agent()), ADMIN)
  await deploy(content('config', 'two', agent()))
  assert.equal(scriptOfAgent(), 'two')
  assert.match(
    await refusalOf(() => deploy(content('config', 'two', agent({ args: ['sh'] })))),
    /only an admin can deploy a change/,
  )
})

test("a value that another stack's service reads may change, unless that service reaches the host", async () => {
  const { deploy } = await createWorld()
  const bank = (mounts: Draft<ContainerSpec['mounts']>) => ({
    services: [serviceSpec('bank_job', { ...reading('secret'), mounts })],
  })
  await deploy(content('secret', 'one'))
  await deploy(bank([volume('bank_data')]), { name: 'bank' })
  await deploy(content('secret', 'two'))
  await deploy(bank([BIND]), { name: 'bank' })
  assert.match(await refusalOf(() => deploy(content('secret', 'three'))), /^(?![^]*bank)[^]*service of somebody else/)
})

test('a deployer who removes the rights cannot have a failed update bring them back', async () => {
  const { deploy, store } = await createWorld()
  await deploy(content('config', 'good', agentWith({ ...reading('config'), mounts: [BIND] })), ADMIN)
  await passRollouts(store)
  const plain = agentWith(reading('config'))
  const returning = content('config', 'bad', { ...plain, update: { failureAction: 'rollback' } })
  assert.match(await refusalOf(() => deploy(returning)), /once without failure_action: rollback/)
  await deploy(content('config', 'bad', plain))
  assert.match(await refusalOf(() => deploy(returning)), /once without failure_action: rollback/)
  await passRollouts(store)
  await deploy(returning)
})
