import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { PortConfig } from '../../src/api/generated/specs.ts'
import { messageOf } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { FakeEngine } from '../../test/support/fake-engine.ts'
import type { StartReport } from './controller.ts'
import { EngineExecutor } from './engine-executor.ts'

const OWN_ADDRESS = '10.0.0.5'
const TWO_PORTS = [80, 81].map(targetPort => ({ publishedPort: 8000 + targetPort, targetPort }))

interface Start {
  /** As `ADDRESS:PORT`. */
  readonly listens: readonly string[]
  readonly ports?: readonly Draft<PortConfig>[]
  readonly isCompose?: boolean
  readonly isUpdate?: boolean
  /** The open ports of the task that it replaces. */
  readonly old?: readonly number[]
  /** The ports of the old task, if the update changes them. */
  readonly oldPorts?: readonly Draft<PortConfig>[]
  /** False: the task is only on its project's network. */
  readonly isOnIngress?: boolean
  readonly labels?: Readonly<Record<string, string>>
}

/** Starts a task whose health check passes. @returns what has become of it after five minutes */
async function start({ listens, ports = [{ targetPort: 80 }], isCompose, isUpdate, old, labels, ...more }: Start) {
  const { oldPorts = ports, isOnIngress = true } = more
  const [clock, fake] = [new FakeClock(), new FakeEngine()]
  fake.imageNames.add('app')
  const listeners = listens.map(each => ({ address: each.split(':')[0] ?? '', port: Number(each.split(':')[1]) }))
  await using executor = new EngineExecutor({
    ...{ engine: fake.engine, clock, logger: new MemoryLogger() },
    describe: async () => make('NodeDescription', {}),
    files: { write: async () => [], remove: async () => {} },
    ports: {
      accepts: async (_network, address, port) =>
        address === OWN_ADDRESS ? listens.includes(`0.0.0.0:${port}`) : old?.includes(port) === true,
      sockets: async () => ({ listeners, isConnected: false }),
    },
  })
  const table = make('NetworkTable', {
    ...{ networkId: 'mesh', revision: 1, ingress: isOnIngress },
    services: [
      { serviceId: 's', ports: oldPorts.filter(each => each.publishMode !== 'host'), httpLabels: labels ?? {} },
    ],
    endpoints: old === undefined ? [] : [{ taskId: 'old', serviceId: 's', slot: 1, address: '10.0.0.4', ready: true }],
  })
  executor.provide({ kind: 'network', value: table })
  await clock.advance(0)
  const controller = executor.createController(
    make('Task', {
      ...{ id: 'new', serviceId: 's', slot: 1, annotations: { name: 'web' }, endpoint: { ports } },
      serviceAnnotations: { labels: { ...labels, ...(isCompose && { 'compose.service': 'web' }) } },
      spec: { container: { image: 'app', healthcheck: { test: ['CMD', 'true'] } } },
      networks: [{ networkId: 'mesh', addresses: [`${OWN_ADDRESS}/24`] }],
      restart: isUpdate ? { byUpdate: true } : undefined,
    }),
  )
  const life = new AbortController()
  await controller.prepare(life.signal)
  let result = 'starting'
  const reportStart = async ({ initializing, err }: StartReport): Promise<void> => {
    if (initializing === false) result = `overdue: ${err}`
  }
  const started = controller
    .start(life.signal, { mayHaveSome: false, leave: async () => {}, settled: async () => {}, reportStart })
    .then(
      () => (result = 'running'),
      (error: unknown) => (result = `failed: ${messageOf(error)}`),
    )
  await clock.advance(0)
  fake.setHealth('web', 'healthy')
  await clock.advance(300_000)
  const found = result
  assert.equal(fake.container('web').status, found.startsWith('failed') ? 'exited' : 'running')
  life.abort()
  await started
  return found
}

test('a healthy version that listens elsewhere fails its update, and says where', async () => {
  for (const isCompose of [false, true])
    for (const place of ['127.0.0.1:80', '0.0.0.0:81'])
      assert.match(
        await start({ isCompose, isUpdate: true, old: [80], listens: [place] }),
        new RegExp(`^failed: no connection to port 80 within \\d+ s: it listens on ${place}\\.`),
      )
})

test('a version on loopback also fails if the old task has stopped first, or another port is open', async () => {
  const two = { ports: TWO_PORTS, old: [80, 81] }
  for (const isCompose of [false, true]) {
    assert.match(await start({ isCompose, isUpdate: true, listens: ['127.0.0.1:80'] }), /^failed/)
    assert.match(await start({ isCompose, isUpdate: true, ...two, listens: ['127.0.0.1:80', '0.0.0.0:81'] }), /^failed/)
  }
})

test('a version may close one of two published ports as in Docker, but not under `shoal up`', async () => {
  const update = { isUpdate: true, ports: TWO_PORTS, old: [80, 81], listens: ['0.0.0.0:81'] }
  assert.equal(await start(update), 'running')
  assert.match(await start({ ...update, isCompose: true }), /^failed: no connection to port 80 /)
})

test('a changed target port must answer if the old one did', async () => {
  const ports = TWO_PORTS.with(1, { publishedPort: 8081, targetPort: 82 })
  const update = { isCompose: true, isUpdate: true, ports, oldPorts: TWO_PORTS, old: [80, 81] }
  assert.equal(await start({ ...update, listens: ['0.0.0.0:80', '0.0.0.0:82'] }), 'running')
  assert.match(await start({ ...update, listens: ['0.0.0.0:80', '0.0.0.0:81'] }), /^failed: no connection to port 82 /)
})

test('a backend without declared ports fails its update if it listens for itself only', async () => {
  const update = { isCompose: true, isUpdate: true, isOnIngress: false, ports: [], old: [7000] }
  assert.match(await start({ ...update, listens: ['127.0.0.1:7000'] }), /^failed: no connection to port 7000 /)
  for (const listens of [['0.0.0.0:7000'], ['127.0.0.1:7000', '0.0.0.0:7001'], ['127.0.0.1:7001'], []])
    assert.equal(await start({ ...update, listens }), 'running')
})

test('a first task that does not answer runs as in Docker, but is overdue under `shoal up`', async () => {
  assert.equal(await start({ listens: [] }), 'running')
  assert.match(await start({ isCompose: true, listens: [] }), /^overdue: .* within 120 s: it does not listen at all/)
})

test('an unused port, UDP and a listen timeout of 0 hold nothing up', async () => {
  const starts: readonly Start[] = [
    { ports: [{ targetPort: 80 }, { targetPort: 443 }], listens: ['0.0.0.0:80'] },
    { ports: [{ targetPort: 53, protocol: 'udp' }], listens: [] },
    { ports: [{ targetPort: 53, protocol: 'udp' }, { targetPort: 53 }], listens: [] },
    { labels: { 'shoal.update.listen-timeout': '0' }, listens: ['127.0.0.1:80'] },
  ]
  for (const each of starts)
    for (const isUpdate of [false, true]) assert.equal(await start({ ...each, isUpdate, isCompose: true }), 'running')
})

test('the port of a route counts before published ones', async () => {
  const routed = { isCompose: true, labels: { 'shoal.http': 'shop.test', 'shoal.http.port': '3000' } }
  assert.match(await start({ ...routed, listens: ['0.0.0.0:80'] }), /^overdue: no connection to port 3000/)
  assert.equal(await start({ ...routed, listens: ['0.0.0.0:3000'] }), 'running')
})

test('a port in host mode needs a wildcard address', async () => {
  const onHost = { isCompose: true, ports: [{ targetPort: 80, publishMode: 'host' }] } as const
  assert.equal(await start({ ...onHost, listens: ['0.0.0.0:80'] }), 'running')
  assert.match(await start({ ...onHost, listens: [`${OWN_ADDRESS}:80`] }), /^overdue/)
})
