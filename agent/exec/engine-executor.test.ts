import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { FakeEngine } from '../../test/support/fake-engine.ts'
import { isRetryable, type TaskClients } from './controller.ts'
import { EngineExecutor } from './engine-executor.ts'
import { nodeDescription } from './node-description.ts'
import type { TaskFile } from './task-files.ts'

const NAME = 'web.1.t1'
const idle = (): AbortSignal => new AbortController().signal
/** A task without load balancing. */
const alone: TaskClients = {
  mayHaveSome: true,
  leave: async () => assert.fail('it was not to be stopped'),
  settled: async () => assert.fail('it has no clients elsewhere'),
}

function world() {
  const clock = new FakeClock()
  const fake = new FakeEngine()
  fake.imageNames.add('nginx')
  const written = new Map<string, readonly TaskFile[]>()
  const executor = new EngineExecutor({
    engine: fake.engine,
    clock,
    logger: new MemoryLogger(),
    describe: async () =>
      nodeDescription({
        hostname: 'h',
        architecture: 'x86_64',
        cpus: 2,
        memoryBytes: 1e9,
        engineVersion: '28.0',
        engineLabels: {},
        genericResources: [],
        drivers: { log: ['none'], network: ['bridge', 'overlay'], volume: ['local'] },
        dataAddress: '10.0.0.1',
      }),
    files: {
      write: async (taskId, files) => {
        written.set(taskId, files)
        return files.map((_, i) => `/run/shoal/${taskId}/${i}`)
      },
      remove: async taskId => {
        written.delete(taskId)
      },
    },
  })
  return { clock, fake, executor, written }
}

function task(
  container: NonNullable<NonNullable<Draft<Task>['spec']>['container']> = {},
  more: Draft<Task> = {},
): Task {
  return make('Task', {
    id: 't1',
    nodeId: 'n1',
    serviceId: 's1',
    slot: 1,
    annotations: { name: NAME },
    serviceAnnotations: { name: 'web', labels: { tier: 'front' } },
    desiredState: 'running',
    ...more,
    spec: { ...more.spec, container: { image: 'nginx', ...container } },
  })
}

test('a task runs as a container with its name, from creation to removal', async () => {
  const { fake, executor, clock } = world()
  const controller = executor.createController(task({ stopGracePeriodNs: 3_000_000_000 }))
  assert.deepEqual(await controller.observe(), { hostPorts: [] })
  await controller.prepare(idle())
  await controller.start(idle(), alone)
  assert.deepEqual((await controller.observe()).container, { containerId: `id-${NAME}`, pid: 42, exitCode: 0 })
  await controller.shutdown(idle(), alone)
  await controller.shutdown(idle(), alone)
  await controller.remove(idle())
  await controller.remove(idle())
  assert.deepEqual(fake.calls, [
    `start id-${NAME}`,
    `stop id-${NAME} 3`,
    `stop id-${NAME} 3`,
    `remove id-${NAME} {"force":true,"volumes":true}`,
  ])
  assert.equal(clock.pendingCount, 0)
})

test("an exit status of 0 ends the wait, others fail it with Docker's message", async () => {
  for (const [exitCode, error, text] of [
    [0, '', undefined],
    [1, '', 'task: non-zero exit (1)'],
    [127, 'no sh', 'task: non-zero exit (127): no sh'],
  ] as const) {
    const { fake, executor } = world()
    const controller = executor.createController(task())
    await controller.prepare(idle())
    await controller.start(idle(), alone)
    const waiting = controller.wait(idle(), alone)
    await new Promise<void>(resolve => {
      setImmediate(resolve)
    })
    fake.container(NAME).error = error
    fake.exit(NAME, exitCode)
    if (text === undefined) await waiting
    else await assert.rejects(waiting, { message: text })
  }
})

test('a task keeps waiting for a container that a user restarted', async () => {
  const { fake, executor } = world()
  const controller = executor.createController(task())
  await controller.prepare(idle())
  await controller.start(idle(), alone)
  let isOver = false
  const waiting = controller.wait(idle(), alone).finally(() => {
    isOver = true
  })
  await new Promise<void>(resolve => {
    setImmediate(resolve)
  })
  fake.exit(NAME, 137)
  fake.container(NAME).status = 'running'
  await new Promise<void>(resolve => {
    setImmediate(resolve)
  })
  assert.equal(isOver, false)
  fake.exit(NAME, 2)
  await assert.rejects(waiting, { message: 'task: non-zero exit (2)' })
})

test('an aborted wait leaves the container running and rejects with the reason', async () => {
  const { fake, executor } = world()
  const controller = executor.createController(task({ healthcheck: { test: ['CMD', 'true'] } }))
  await controller.prepare(idle())
  const starting = new AbortController()
  const start = controller.start(starting.signal, alone)
  await new Promise<void>(resolve => {
    setImmediate(resolve)
  })
  starting.abort(new Error('stop it'))
  await assert.rejects(start, /stop it/)
  assert.equal(fake.container(NAME).status, 'running')
})

/** Load balancing on other nodes, whose state the managers confirm. */
function clientsOf(calls: string[], { mayHaveSome = true, hasManager = true } = {}) {
  const waiting: (() => void)[] = []
  const clients: TaskClients = {
    mayHaveSome,
    leave: async () => {
      calls.push('leave')
    },
    settled: async state => {
      calls.push(state)
      if (hasManager) await new Promise<void>(resolve => waiting.push(resolve))
    },
  }
  return { clients, confirm: () => waiting.splice(0).forEach(resolve => resolve()) }
}
const ON_OVERLAY = { networks: [{ networkId: 'net1', addresses: ['10.0.1.7/24'] }] }

test('a task runs when it is healthy and all nodes can reach it; unhealthy, it is withdrawn and stopped', async () => {
  const { clock, fake, executor } = world()
  fake.revisions.set('net1', 1)
  const { clients, confirm } = clientsOf(fake.calls)
  const controller = executor.createController(task({ healthcheck: { test: ['CMD', 'true'] } }, ON_OVERLAY))
  await controller.prepare(idle())
  let isStarted = false
  const start = controller.start(idle(), clients).then(() => {
    isStarted = true
  })
  await clock.advance(0)
  fake.setHealth(NAME, 'healthy')
  await clock.advance(0)
  assert.deepEqual([isStarted, fake.calls.at(-1)], [false, 'reachable'])
  confirm()
  await start
  const waiting = assert.rejects(controller.wait(idle(), clients), {
    message: 'task: non-zero exit (137): dockerexec: unhealthy container',
  })
  await clock.advance(0)
  fake.setHealth(NAME, 'unhealthy')
  await clock.advance(60_000)
  assert.deepEqual([fake.calls.slice(-2), fake.container(NAME).status], [['leave', 'withdrawn'], 'running'])
  confirm()
  await clock.advance(1_999)
  assert.equal(fake.container(NAME).status, 'running', 'its open connections have time')
  await clock.advance(1)
  await waiting
  assert.equal(fake.container(NAME).status, 'exited')
})

for (const [what, options, network, waitsMs] of [
  ['whose withdrawal no manager confirms stops after the grace time', { hasManager: false }, {}, 2_000],
  ['that never ran stops at once', { mayHaveSome: false }, {}, 0],
  ['on networks without load balancers stops at once', {}, { networkId: 'host', addresses: [] }, 0],
] as const) {
  test(`a task ${what}`, async () => {
    const { clock, fake, executor } = world()
    fake.revisions.set('net1', 1)
    const networks = [{ ...ON_OVERLAY.networks[0], ...network }]
    const controller = executor.createController(task({}, { networks }))
    await controller.prepare(idle())
    await controller.start(idle(), { ...alone, settled: async () => undefined })
    const stop = controller.shutdown(idle(), clientsOf(fake.calls, options).clients)
    await clock.advance(waitsMs - 1)
    if (waitsMs > 0) assert.equal(fake.container(NAME).status, 'running')
    await clock.advance(1)
    await stop
    assert.equal(fake.container(NAME).status, 'exited')
  })
}

test('the exit status decides on a task that ends before its first health check', async () => {
  for (const exitCode of [0, 3]) {
    const { clock, fake, executor } = world()
    const controller = executor.createController(task({ healthcheck: { test: ['CMD', 'true'] } }))
    await controller.prepare(idle())
    const start = controller.start(idle(), alone)
    const end = exitCode === 0 ? start : assert.rejects(start, { message: 'task: non-zero exit (3)' })
    await clock.advance(0)
    fake.exit(NAME, exitCode)
    await end
  }
})

test('a task adopts its existing container: it is neither created nor started again', async () => {
  const { fake, executor } = world()
  await executor.createController(task()).prepare(idle())
  const again = executor.createController(task())
  await again.prepare(idle())
  await again.start(idle(), alone)
  const third = executor.createController(task())
  await third.prepare(idle())
  await third.start(idle(), alone)
  assert.equal(fake.byName.size, 1)
  assert.deepEqual(fake.calls, [`start id-${NAME}`])
})

test("a task does not adopt another program's container of the same name", async () => {
  const { fake, executor } = world()
  await fake.engine.containers.create({ name: NAME, config: { Image: 'nginx' } })
  const controller = executor.createController(task())
  await assert.rejects(controller.prepare(idle()), { code: 'name-in-use' })
  await controller.remove(idle())
  assert.equal(fake.byName.size, 1)
})

test('a task ends with the reason if this host cannot provide its network', async () => {
  const { clock, executor } = world()
  executor.provide({
    kind: 'network',
    value: make('NetworkTable', { networkId: 'n1', revision: 1, encrypted: true }),
  })
  const controller = executor.createController(task({}, { networks: [{ networkId: 'n1' }] }))
  await clock.advance(0)
  const reason: unknown = await controller.prepare(idle()).catch((error: unknown) => error)
  assert.deepEqual([(reason as ShoalError).code, isRetryable(reason)], ['overlay-encryption-unsupported', false])
  assert.ok(!isRetryable(new ShoalError('unavailable', 'log-send-failed', 'journald is not enabled on this host')))
})

test('a task ends with the reason when its host cannot make the network by itself', async () => {
  const { clock, executor, fake } = world()
  fake.failOverlay = true
  executor.provide({
    kind: 'network',
    value: make('NetworkTable', { networkId: 'n1', revision: 1, driver: 'macvlan' }),
  })
  const controller = executor.createController(task({}, { networks: [{ networkId: 'n1', aliases: ['web'] }] }))
  await assert.rejects(controller.prepare(idle()), isRetryable)
  await clock.advance(0)
  await assert.rejects(controller.prepare(idle()), error => !isRetryable(error) && /no vxlan/.test(String(error)))
  fake.failOverlay = false
  await clock.advance(1_000)
  await controller.prepare(idle())
  // Each host only knows its own tasks: an alias would hide those elsewhere.
  assert.deepEqual(fake.container(NAME).request.networkingConfig?.EndpointsConfig?.['n1']?.Aliases, [])
})

test('a removed container is created again before its start, but not after it', async () => {
  const { fake, executor } = world()
  const controller = executor.createController(task())
  await controller.prepare(idle())
  fake.byName.clear()
  await controller.start(idle(), alone)
  fake.byName.clear()
  await assert.rejects(controller.start(idle(), alone), { message: `No such container: ${NAME}` })
})

test('a task without access to a registry names the missing image in its error', async () => {
  await assert.rejects(
    world()
      .executor.createController(task({ image: 'gone' }))
      .prepare(idle()),
    {
      message: 'No such image: gone',
    },
  )
})

test('a task waits for its secrets and configs, which are read-only files until its removal', async () => {
  const { fake, executor, written } = world()
  const needy = task({
    secrets: [{ secretId: 'x1', secretName: 'pw', file: { name: 'password', uid: '33', gid: '34', mode: 0o400 } }],
    configs: [
      { configId: 'c1', configName: 'conf', file: { name: '/etc/app.conf', uid: '', gid: '', mode: 0o444 } },
      { configId: 'c2', configName: 'cred', runtime: true },
    ],
  })
  const controller = executor.createController(needy)
  await assert.rejects(controller.prepare(idle()), { kind: 'unavailable', code: 'dependency-missing' })
  executor.provide({ kind: 'secret', value: make('Secret', { id: 'x1', spec: { data: new Uint8Array([1, 2]) } }) })
  executor.provide({ kind: 'config', value: make('Config', { id: 'c1', spec: { data: new Uint8Array([3]) } }) })
  await controller.prepare(idle())
  assert.deepEqual(written.get('t1'), [
    { target: '/run/secrets/password', data: new Uint8Array([1, 2]), uid: 33, gid: 34, mode: 0o400 },
    { target: '/etc/app.conf', data: new Uint8Array([3]), uid: 0, gid: 0, mode: 0o444 },
  ])
  assert.deepEqual(fake.container(NAME).request.hostConfig?.Mounts, [
    { Type: 'bind', Source: '/run/shoal/t1/0', Target: '/run/secrets/password', ReadOnly: true },
    { Type: 'bind', Source: '/run/shoal/t1/1', Target: '/etc/app.conf', ReadOnly: true },
  ])
  await controller.remove(idle())
  assert.equal(written.size, 0)
})

test('a secret variable reaches the engine and templates without its last line end, also after a restart', async () => {
  const { fake, executor, written } = world()
  const needy = task({
    secrets: [{ secretId: 'x1', secretName: 'pw', file: { name: 'env:PASSWORD', uid: 'variable' } }],
    configs: [{ configId: 'c1', configName: 'conf', file: { name: 'conf' } }],
  })
  const secret = make('Secret', { id: 'x1', spec: { data: Buffer.from('\ufeffa {{b}}\n\r\n') } })
  const template = { data: Buffer.from('{{env "PASSWORD"}}'), templating: { name: 'golang' } }
  executor.provide({ kind: 'secret', value: secret })
  executor.provide({ kind: 'config', value: make('Config', { id: 'c1', spec: template }) })
  await executor.createController(needy).prepare(idle())
  const first = fake.container(NAME)
  assert.deepEqual([first.request.secretEnv, first.request.config.Env], [['PASSWORD=a {{b}}\n'], []])
  assert.deepEqual(
    written.get('t1')?.map(({ data }) => Buffer.from(data).toString()),
    ['a {{b}}\n'],
  )

  // The next daemon finds a container that has not started, and has no secrets until a manager sends them.
  const restarted = executor.createController(needy)
  executor.withdraw({ kind: 'secret', id: 'x1' })
  await assert.rejects(restarted.start(idle(), alone), { code: 'dependency-missing' })
  executor.provide({ kind: 'secret', value: secret })
  await restarted.start(idle(), alone)
  assert.notEqual(fake.container(NAME), first)
  assert.deepEqual(fake.container(NAME).request.secretEnv, first.request.secretEnv)
})

test('a task waits for its overlay, which is retried until it works and removed after its last task', async () => {
  const { clock, fake, executor } = world()
  const controller = executor.createController(
    task({}, { networks: [{ networkId: 'net1', addresses: ['10.0.1.7/24'], aliases: ['web'] }] }),
  )
  await assert.rejects(controller.prepare(idle()), { code: 'dependency-missing' })
  fake.failOverlay = true
  executor.provide({ kind: 'network', value: make('NetworkTable', { networkId: 'net1', revision: 5 }) })
  await clock.advance(0)
  await assert.rejects(controller.prepare(idle()), /no vxlan/)
  fake.failOverlay = false
  await clock.advance(1_000)
  await controller.prepare(idle())
  assert.deepEqual([...executor.networkRevisions()], [['net1', 5]])
  const { request } = fake.container(NAME)
  assert.equal(request.hostConfig?.NetworkMode, 'net1')
  assert.deepEqual(request.networkingConfig?.EndpointsConfig?.['net1']?.IPAMConfig, { IPv4Address: '10.0.1.7' })
  const changed = (since: number, revision: number) => {
    const value = make('NetworkTable', { networkId: 'net1', revision, changes: { since } })
    executor.provide({ kind: 'network', value })
  }
  changed(5, 6)
  await clock.advance(0)
  assert.deepEqual([...executor.networkRevisions()], [['net1', 6]])
  assert.throws(() => changed(5, 7), { code: 'network-table-missing' })
  executor.withdraw({ kind: 'network', id: 'net1' })
  await clock.advance(1_000)
  assert.equal(fake.revisions.size, 1, 'still in use')
  await controller.remove(idle())
  await clock.advance(1_000)
  assert.equal(fake.revisions.size, 0)
  await executor[Symbol.asyncDispose]()
})

test('a task waits while its network is being removed after earlier tasks', async () => {
  const { clock, executor } = world()
  const table = { kind: 'network', value: make('NetworkTable', { networkId: 'net1', revision: 5 }) } as const
  executor.provide(table)
  await clock.advance(0)
  executor.withdraw({ kind: 'network', id: 'net1' })
  assert.equal(executor.networkRevisions().size, 0)
  const controller = executor.createController(
    task({}, { networks: [{ networkId: 'net1', addresses: ['10.0.1.7/24'] }] }),
  )
  await assert.rejects(controller.prepare(idle()), { code: 'dependency-missing' })
  executor.provide(table)
  await clock.advance(0)
  await controller.prepare(idle())
  assert.deepEqual([...executor.networkRevisions()], [['net1', 5]])
  await executor[Symbol.asyncDispose]()
})

test('a task reports the host ports that were actually bound', async () => {
  const { fake, executor } = world()
  fake.ports = { '80/tcp': [{ HostIp: '0.0.0.0', HostPort: '32768' }] }
  const ports = [
    { targetPort: 80, publishedPort: 0, publishMode: 'host' },
    { targetPort: 81, publishedPort: 8081 },
  ] as const
  const controller = executor.createController(task({}, { endpoint: { ports } }))
  await controller.prepare(idle())
  await controller.start(idle(), alone)
  assert.deepEqual(
    (await controller.observe()).hostPorts.map(port => port.publishedPort),
    [32_768],
  )
  assert.deepEqual(fake.container(NAME).request.hostConfig?.PortBindings, { '80/tcp': [{ HostPort: '' }] })
})

test('logs are split into lines with stream and time stamp, framed or raw', async () => {
  const { fake, executor } = world()
  const controller = executor.createController(task())
  await controller.prepare(idle())
  const frame = (stream: number, text: string): Uint8Array =>
    Buffer.concat([Buffer.from([stream, 0, 0, 0, 0, 0, 0, text.length]), Buffer.from(text)])
  const whole = Buffer.concat([frame(1, '2026-01-01T00:00:00.1Z out\n'), frame(2, '2026-01-01T00:00:00.2Z err\n')])
  fake.logText = [whole.subarray(0, 5), whole.subarray(5, 40), whole.subarray(40)]
  const read = async (): Promise<string[]> => {
    const texts: string[] = []
    const options = { stdout: true, stderr: true, follow: false, sinceMs: 0, tail: 5 }
    for await (const entries of controller.logs(options, idle()))
      for (const entry of entries)
        texts.push(`${entry.stream} ${entry.timestamp} ${Buffer.from(entry.data).toString()}`)
    return texts
  }
  assert.deepEqual(await read(), ['stdout 2026-01-01T00:00:00.1Z out\n', 'stderr 2026-01-01T00:00:00.2Z err\n'])
  assert.match(fake.calls.at(-1) ?? '', /"timestamps":true,"tail":5/)
})

/** A VPN with a health check, and a client in its network that waits for that check. */
function sidecarWorld() {
  const { fake, executor, clock } = world()
  const labels = { 'com.docker.stack.namespace': 's' }
  const ownerTask = (id: string): Task =>
    task(
      { labels, healthcheck: { test: ['CMD', 'true'] } },
      { id, annotations: { name: id }, serviceAnnotations: { name: 's_vpn', labels } },
    )
  const startOwner = async (id: string): Promise<void> => {
    await executor.createController(ownerTask(id)).prepare(idle())
    await fake.engine.containers.start(id)
  }
  const serviceAnnotations = { name: 's_web', labels: { ...labels, 'shoal.depends-on': 'vpn:healthy' } }
  const sidecarTask = task({ hostname: 'own', host: { networkMode: 'service:vpn' } }, { serviceAnnotations })
  return { fake, clock, startOwner, createSidecar: () => executor.createController(sidecarTask) }
}

test('a sidecar is ready without its owner, but starts only in the network of a healthy one', async () => {
  const { fake, startOwner, createSidecar } = sidecarWorld()
  const sidecar = createSidecar()
  await sidecar.prepare(idle())
  assert.equal(fake.container(NAME).request.hostConfig?.NetworkMode, 'none')
  await assert.rejects(sidecar.start(idle(), alone), isRetryable)
  await startOwner('v1')
  await assert.rejects(sidecar.start(idle(), alone), { message: 'waits for s_vpn to be healthy on this node' })
  assert.equal(fake.container(NAME).status, 'created')
  fake.setHealth('v1', 'healthy')
  await sidecar.start(idle(), alone)
  const { status, request } = fake.container(NAME)
  assert.deepEqual(
    [status, request.hostConfig?.NetworkMode, request.config.Hostname],
    ['running', 'container:id-v1', ''],
  )
})

test('a sidecar ends with its owner, also after a restart of the agent, but fails for its own crash', async () => {
  for (const ending of ['v1', NAME]) {
    const { fake, clock, startOwner, createSidecar } = sidecarWorld()
    await startOwner('v1')
    fake.setHealth('v1', 'healthy')
    await createSidecar().start(idle(), alone)
    const code = ending === NAME ? 'task-exited' : 'owner-stopped'
    const ended = assert.rejects(createSidecar().wait(idle(), alone), { code })
    fake.exit(ending, 1)
    await clock.advance(5_000)
    await ended
    assert.equal(fake.container(NAME).status, 'exited')
  }
})
