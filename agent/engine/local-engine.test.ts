import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { afterEach, test } from 'node:test'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../src/platform/log/memory-logger.ts'
import { FakeKernel, type FakeKernelOptions } from '../kernel/fake-kernel.ts'
import type { FakeMonitor } from '../kernel/fake-monitor.ts'
import type { CreateContainerRequest } from './engine.ts'
import { LocalBuilder } from '../build/local-builder.ts'
import { createLocalEngine, type LocalEngine } from './local-engine.ts'
import { until } from '../../test/support/until.ts'

const roots: string[] = []
const engines: LocalEngine[] = []
/** Disposes engines first, since they write until then. */
afterEach(async () => {
  await Promise.all(engines.splice(0).map(engine => engine[Symbol.asyncDispose]()))
  for (const root of roots.splice(0)) rmSync(root, { recursive: true, force: true })
})

interface World {
  readonly engine: LocalEngine
  readonly kernel: FakeKernel
  readonly clock: FakeClock
  readonly root: string
  reopen(): Promise<LocalEngine>
}

async function open(options: FakeKernelOptions = {}): Promise<World> {
  const root = mkdtempSync('/tmp/shoal-')
  roots.push(root)
  const kernel = new FakeKernel(options)
  const clock = new FakeClock()
  let seed = 1
  const make = async (): Promise<LocalEngine> => {
    const engine = await createLocalEngine({
      builder: parts => new LocalBuilder(parts),
      dataRoot: join(root, 'd'),
      execRoot: join(root, 'r'),
      cgroupParent: '/t',
      monitorPath: import.meta.filename,
      kernel,
      clock,
      random: new SeededRandom(seed++),
      logger: new MemoryLogger(),
    })
    engines.push(engine)
    return engine
  }
  const engine = await make()
  await engine.images.import(Readable.from([Buffer.from('tar')]), { repository: 'img', changes: ['CMD ["serve"]'] })
  const reopen = async (): Promise<LocalEngine> => {
    const next = await make()
    await next.restore()
    return next
  }
  return { engine, kernel, clock, root, reopen }
}

function request(
  hostConfig: CreateContainerRequest['hostConfig'] = {},
  config: Partial<CreateContainerRequest['config']> = {},
): CreateContainerRequest {
  return { name: 'c0', config: { Image: 'img', ...config }, hostConfig: { NetworkMode: 'none', ...hostConfig } }
}

async function up(world: World, create = request()): Promise<FakeMonitor> {
  const { Id } = await world.engine.containers.create(create)
  await world.engine.containers.start(Id)
  return world.kernel.processes.monitors.at(-1) as FakeMonitor
}

async function status(engine: LocalEngine): Promise<string | null | undefined> {
  return (await engine.containers.inspect('c0')).State?.Status
}

test('a refused start leaves nothing mounted', async () => {
  const world = await open({ failStart: () => 1 })
  await world.engine.containers.create(request())
  await assert.rejects(world.engine.containers.start('c0'), { code: 'runtime-failed' })
  assert.equal(await status(world.engine), 'created')
  assert.deepEqual([...world.kernel.mounts.table], [])
})

test('a runtime error in unknown words gets the exit code of its cause', async () => {
  const world = await open({
    failStart: argv => {
      writeFileSync(join(argv[argv.indexOf('-d') + 1] ?? '', 'runtime.log'), 'no way to run it: Unheard of\n')
      return 1
    },
  })
  const { Id } = await world.engine.containers.create(request())
  const bin = join(world.root, 'd/snapshots', Id, 'merged/bin')
  const failed = async (): Promise<unknown> => {
    await assert.rejects(world.engine.containers.start('c0'), { code: 'runtime-failed' })
    const { State: state } = await world.engine.containers.inspect('c0')
    return [state?.ExitCode, /process: (.*)/.exec(state?.Error ?? '')?.[1]]
  }
  assert.deepEqual(await failed(), [127, 'exec: "serve": executable file not found in $PATH: unknown'])
  mkdirSync(join(bin, 'serve'), { recursive: true })
  assert.deepEqual(await failed(), [126, 'exec: "serve": permission denied: unknown'])
  rmSync(join(bin, 'serve'), { recursive: true })
  writeFileSync(join(bin, 'serve'), '', { mode: 0o755 })
  assert.deepEqual(await failed(), [128, 'no way to run it: Unheard of: unknown'])
})

test('an aborted start removes the cgroup, even if the runtime has no state', async () => {
  const made: string[] = []
  const world = await open({
    failStart: () => {
      world.kernel.cgroups.write(`/t/docker-${made[0]}`, 'pids', 'pids.max', '5')
      return 1
    },
  })
  made.push((await world.engine.containers.create(request())).Id)
  await assert.rejects(world.engine.containers.start('c0'), { code: 'runtime-failed' })
  assert.deepEqual([...world.kernel.cgroups.files], [])
})

test('the engine retries the removal of a busy cgroup', async () => {
  const world = await open()
  const monitor = await up(world)
  const remove = world.kernel.cgroups.remove.bind(world.kernel.cgroups)
  let busy = 3
  world.kernel.cgroups.remove = async cgroup => --busy < 0 && remove(cgroup)
  monitor.exit(0)
  await until(async () => {
    await world.clock.advance(20)
    return (await status(world.engine)) === 'exited'
  })
  assert.equal(busy, -1)
})

test('kill and stop tolerate the concurrent exit of a paused container', async () => {
  const world = await open()
  const monitor = await up(world)
  await world.engine.containers.pause('c0')
  const write = world.kernel.cgroups.write.bind(world.kernel.cgroups)
  let leave = (): void => undefined
  const left = new Promise<void>(resolve => {
    leave = resolve
  })
  let isBeingRemoved = false
  world.kernel.cgroups.remove = async () => {
    isBeingRemoved = true
    await left
    return true
  }
  world.kernel.cgroups.write = (...args) => {
    assert.ok(!isBeingRemoved, 'the cgroup is gone')
    write(...args)
  }
  monitor.exit(0)
  await until(() => isBeingRemoved)
  const [kill, stop] = [world.engine.containers.kill('c0', 'SIGKILL'), world.engine.containers.stop('c0', {})]
  kill.catch(() => undefined)
  leave()
  await assert.rejects(kill, { code: 'not-running' })
  await stop
})

test('an exit is recorded, and the root file system unmounted', async () => {
  const world = await open()
  const monitor = await up(world)
  assert.equal(world.kernel.mounts.table.size, 1)
  const { result } = await world.engine.containers.wait('c0', 'not-running')
  monitor.exit(4, { oomKills: 1, atMs: world.clock.nowMs() })
  assert.equal((await result).StatusCode, 4)
  assert.equal((await world.engine.containers.inspect('c0')).State?.OOMKilled, true)
  assert.deepEqual([...world.kernel.mounts.table], [])
})

/** Writes the container's memory.events: how often it has hit its limit, and how many processes were killed. */
async function setMemoryEvents({ engine, kernel }: World, hits: number, kills: number): Promise<void> {
  const cgroup = engine.cgroupOf((await engine.containers.inspect('c0')).Id ?? '') ?? ''
  kernel.cgroups.write(cgroup, 'memory', 'memory.events', `max 9\noom ${hits}\noom_kill ${kills}\noom_group_kill 0\n`)
}

test('a kill in a running container is seen with its cause, once, and does not explain a later exit', async t => {
  const world = await open()
  const monitor = await up(world, request({ Memory: 2 ** 25 }))
  const life = new AbortController()
  t.after(() => life.abort())
  const causes: string[] = []
  const watch = (engine: LocalEngine): void => {
    engine.memoryKills.subscribe(({ cause }) => causes.push(cause))
    engine.memoryKills.run(life.signal).catch(() => undefined)
  }
  watch(world.engine)
  for (const kills of [1, 2]) {
    await setMemoryEvents(world, 1, kills)
    await world.clock.advance(500)
    await until(() => causes.length === kills)
    await world.clock.advance(20_000)
  }
  const { State } = await world.engine.containers.inspect('c0')
  assert.deepEqual([State?.Running, State?.OOMKilled, causes], [true, true, ['limit', 'host']])
  await world.engine[Symbol.asyncDispose]()
  const engine = await world.reopen()
  watch(engine)
  const { result } = await engine.containers.wait('c0', 'not-running')
  monitor.exit(1, { oomKills: 2, atMs: world.clock.nowMs() })
  await result
  assert.deepEqual([causes.length, engine.containers.fatalKill('c0')], [2, undefined])
  assert.equal((await engine.containers.inspect('c0')).State?.OOMKilled, true)
  await engine.containers.start('c0')
  assert.equal((await engine.containers.inspect('c0')).State?.OOMKilled, false)
})

test('a container that was killed while no engine ran has the cause that its cgroup shows', async () => {
  for (const [hits, cause] of ['host', 'limit'].entries()) {
    const world = await open()
    const monitor = await up(world, request({ Memory: 2 ** 25 }))
    await setMemoryEvents(world, hits, 1)
    await world.engine[Symbol.asyncDispose]()
    monitor.exit(137, { oomKills: 1, atMs: world.clock.nowMs() })
    await world.clock.advance(60_000)
    assert.equal((await world.reopen()).containers.fatalKill('c0')?.cause, cause)
  }
})

test('stop sends the stop signal, and kills after the timeout', async () => {
  const world = await open()
  const monitor = await up(world)
  const stopping = world.engine.containers.stop('c0', { timeoutSeconds: 3 })
  await until(() => monitor.signals.length > 0)
  await world.clock.advance(2999)
  assert.deepEqual(monitor.signals, [15])
  await world.clock.advance(1)
  await stopping
  assert.deepEqual(monitor.signals, [15, 9])
})

test(
  'when the machine goes down nothing starts, and what others were to end is ' + 'killed when the time is over',
  async () => {
    const world = await open()
    const monitor = await up(world, request({}, { Labels: { theirs: '' }, StopTimeout: 20 }))
    const ended = world.engine.endContainers({
      shutdownTimeoutSeconds: 15,
      endedBy: labels => ('theirs' in labels ? new Promise(() => undefined) : undefined),
    })
    await assert.rejects(world.engine.containers.start('c0'), { code: 'machine-going-down' })
    await world.clock.advance(24_999)
    assert.deepEqual(monitor.signals, [])
    await world.clock.advance(1)
    await ended
    assert.deepEqual(monitor.signals, [9])
    assert.equal(await status(world.engine), 'exited')
  },
)

test('restarts back off until the user stops the container', async () => {
  const world = await open()
  await up(world, request({ RestartPolicy: { Name: 'always' } }))
  const { monitors } = world.kernel.processes
  for (const [at, delayMs] of [100, 200, 400].entries()) {
    monitors.at(-1)?.exit(1)
    await until(async () => (await status(world.engine)) === 'restarting')
    await world.clock.advance(delayMs - 1)
    assert.equal(monitors.length, at + 1)
    await world.clock.advance(1)
    await until(async () => (await status(world.engine)) === 'running')
  }
  monitors.at(-1)?.exit(1)
  await until(async () => (await status(world.engine)) === 'restarting')
  await world.engine.containers.stop('c0')
  await world.clock.advance(100_000)
  assert.equal(monitors.length, 4)
  assert.equal(await status(world.engine), 'exited')
})

test('a restarted engine takes over the process and records its exit', async () => {
  const world = await open()
  const monitor = await up(world)
  await world.engine[Symbol.asyncDispose]()
  const engine = await world.reopen()
  assert.equal((await engine.containers.inspect('c0')).State?.Pid, monitor.pid)
  const { result } = await engine.containers.wait('c0', 'not-running')
  monitor.exit(3)
  assert.equal((await result).StatusCode, 3)
})

test('a monitor that disappeared while no engine ran counts as exit code 255', async () => {
  const world = await open()
  const monitor = await up(world)
  await world.engine[Symbol.asyncDispose]()
  monitor.vanish()
  const engine = await world.reopen()
  assert.deepEqual([await status(engine), (await engine.containers.inspect('c0')).State?.ExitCode], ['exited', 255])
  assert.deepEqual([...world.kernel.mounts.table], [])
})

test('a monitor that was killed while no engine ran is not taken for a power failure', async () => {
  const world = await open()
  const monitor = await up(world)
  await world.engine[Symbol.asyncDispose]()
  monitor.vanish()
  const engine = await world.reopen()
  assert.equal((await engine.containers.inspect('c0')).State?.Error, 'the container monitor went away')
})

test('restart policies start containers after a reboot without counting a restart', async () => {
  const world = await open()
  const policies = { no: 'exited', 'on-failure': 'running', 'unless-stopped': 'running', always: 'running' }
  for (const name of Object.keys(policies)) {
    const { Id } = await world.engine.containers.create({ ...request({ RestartPolicy: { Name: name as 'no' } }), name })
    await world.engine.containers.start(Id)
  }
  await world.engine[Symbol.asyncDispose]()
  for (const monitor of world.kernel.processes.monitors) monitor.vanish()
  world.kernel.mounts.table.clear()
  world.kernel.cgroups.files.clear()
  rmSync(join(world.root, 'r'), { recursive: true })
  const engine = await world.reopen()
  for (const [name, expected] of Object.entries(policies)) {
    const { State: state, RestartCount: count } = await engine.containers.inspect(name)
    assert.deepEqual(
      [state?.Status, state?.ExitCode, state?.Error, count],
      [expected, expected === 'exited' ? 255 : 0, '', 0],
      name,
    )
  }
})

test('an unless-stopped container starts with the engine unless the user stopped it', async () => {
  const world = await open()
  const monitor = await up(world, request({ RestartPolicy: { Name: 'unless-stopped' } }))
  await world.engine[Symbol.asyncDispose]()
  monitor.vanish()
  const second = await world.reopen()
  await until(async () => (await status(second)) === 'running')
  await second.containers.stop('c0', { timeoutSeconds: 0 })
  await second[Symbol.asyncDispose]()
  assert.equal(await status(await world.reopen()), 'exited')
})

test('a failed create leaves no name, volume or folder', async () => {
  const world = await open()
  await assert.rejects(
    world.engine.containers.create({ ...request({ VolumesFrom: ['missing'] }, { Volumes: { '/v': {} } }) }),
    { code: 'no-such-container' },
  )
  assert.deepEqual((await world.engine.volumes.list()).Volumes, [])
  assert.deepEqual(readdirSync(join(world.root, 'd/containers')), [])
  await world.engine.containers.create(request())
})

test('input sent before the start reaches the process', async () => {
  const world = await open()
  const { Id } = await world.engine.containers.create(request({}, { OpenStdin: true, StdinOnce: true }))
  const { stream } = await world.engine.containers.attach(Id, {
    stdin: true,
    stdout: true,
    stderr: true,
    logs: false,
    stream: true,
  })
  stream.end('typed')
  const { result } = await world.engine.containers.wait(Id, 'next-exit')
  await world.engine.containers.start(Id)
  const monitor = world.kernel.processes.monitors.at(-1)
  await until(() => monitor?.isStdinClosed === true)
  assert.equal(Buffer.concat(monitor?.stdin ?? []).toString(), 'typed')
  monitor?.print('out\n')
  monitor?.exit(0)
  const chunks: Buffer[] = []
  for await (const chunk of stream) chunks.push(chunk as Buffer)
  assert.equal(Buffer.concat(chunks).subarray(8).toString(), 'out\n')
  await result
})

test('a container that is removed meanwhile can be neither renamed nor updated', async () => {
  const { engine } = await open()
  const { Id } = await engine.containers.create({
    name: 'c0',
    config: { Image: 'img' },
    hostConfig: { NetworkMode: 'none' },
  })
  const removed = engine.containers.remove(Id)
  const refused = { code: 'being-removed' }
  await Promise.all([
    removed,
    assert.rejects(engine.containers.rename(Id, 'c1'), refused),
    assert.rejects(engine.containers.update(Id, { Memory: 2 ** 26 }), refused),
  ])
  await engine.containers.create({ name: 'c1', config: { Image: 'img' }, hostConfig: { NetworkMode: 'none' } })
})

test('a damaged record affects only its own object, which stays on disk', async () => {
  const world = await open()
  await up(world)
  await world.engine.containers.create({ ...request(), name: 'other' })
  await world.engine.volumes.create({ Name: 'vol' })
  const { Id } = await world.engine.containers.inspect('c0')
  const container = join(world.root, 'd/containers', Id ?? '')
  for (const [path, text] of [
    [join(container, 'container.json'), '{"id":'],
    [join(world.root, 'd/images/names.json'), '\0\0'],
    [join(world.root, 'd/volumes/vol', 'volume.json'), '[]'],
  ] as const) {
    if (existsSync(path)) writeFileSync(path, text)
    else assert.fail(`there is no ${path} (${readdirSync(join(path, '..')).join(' ')})`)
  }
  const engine = await world.reopen()
  await assert.rejects(engine.containers.inspect('c0'), { code: 'no-such-container' })
  assert.equal((await engine.containers.inspect('other')).Name, '/other')
  assert.equal((await engine.images.list({})).length, 1)
  assert(existsSync(join(container, 'container.json')))
  assert(existsSync(join(world.root, 'd/snapshots', Id ?? '')))
})

test('create refuses invalid ports', async () => {
  const { engine } = await open()
  for (const [port, bindings] of [
    ['x/y', []],
    ['70000/tcp', []],
    ['80/tcp', [{ HostPort: '99999' }]],
    ['80/tcp', [{ HostPort: '-1' }]],
  ] as const) {
    await assert.rejects(
      engine.containers.create(request({ PortBindings: { [port]: bindings } })),
      { code: 'invalid-config', message: /invalid port specification/ },
      port,
    )
  }
  await engine.containers.create(request({ PortBindings: { '80/tcp': [{ HostPort: '8080-8090' }, {}], '53/udp': [] } }))
})

test('on a full disk an exit is still reported, and the container can be removed', async () => {
  const world = await open()
  const monitor = await up(world)
  const { Id } = await world.engine.containers.inspect('c0')
  const { result } = await world.engine.containers.wait('c0', 'not-running')
  // A folder at the temporary file's path makes the write fail as on a full disk, also for root.
  mkdirSync(join(world.root, 'd/containers', Id ?? '', 'container.json.new/in'), { recursive: true })
  monitor.exit(4)
  assert.equal((await result).StatusCode, 4)
  assert.equal(await status(world.engine), 'exited')
  await assert.rejects(world.engine.containers.start('c0'))
  await world.engine.containers.remove('c0')
  assert.deepEqual(await world.engine.containers.list({ all: true }), [])
})

test(
  'on a disk that takes no more, a pause is refused and nothing is left frozen; what ' + 'is paused can be unpaused',
  async () => {
    const world = await open()
    await up(world)
    const { Id } = await world.engine.containers.inspect('c0')
    const blockade = join(world.root, 'd/containers', Id ?? '', 'container.json.new')
    const isFrozen = (): boolean =>
      [...world.kernel.cgroups.files].some(([path, text]) => path.endsWith('cgroup.freeze') && text === '1')
    mkdirSync(join(blockade, 'in'), { recursive: true })
    await assert.rejects(world.engine.containers.pause('c0'))
    assert.deepEqual([await status(world.engine), isFrozen()], ['running', false])
    rmSync(blockade, { recursive: true, force: true })
    await world.engine.containers.pause('c0')
    assert.deepEqual([await status(world.engine), isFrozen()], ['paused', true])
    mkdirSync(join(blockade, 'in'), { recursive: true })
    await world.engine.containers.unpause('c0')
    assert.deepEqual([await status(world.engine), isFrozen()], ['running', false])
  },
)

test('a container keeps its layers when the image is removed during the create', async () => {
  const world = await open()
  const layers = join(world.root, 'd/layers/blobs')
  const before = readdirSync(layers)
  const [created] = await Promise.all([
    world.engine.containers.create(request()),
    world.engine.images.remove('img', { force: true, prune: true }),
  ])
  assert.deepEqual(readdirSync(layers), before)
  assert.equal(before.length, 1)
  await world.engine.containers.remove(created.Id, {})
  await until(() => readdirSync(layers).length === 0)
})

test('containers, images and the build cache are pruned by any Go duration', async () => {
  const { engine, clock } = await open()
  const { Id } = await engine.containers.create(request())
  const prune = async (until: string): Promise<unknown> => {
    const filters = { until: [until] }
    const { ContainersDeleted } = await engine.containers.prune(filters)
    const { ImagesDeleted } = await engine.images.prune({ ...filters, dangling: ['false'] })
    await engine.builder.prune({ all: true, keepBytes: 0, filters })
    return [ContainersDeleted, ImagesDeleted.length > 0]
  }
  await clock.advance(3_600_000)
  assert.deepEqual(await prune('1.5h'), [[], false])
  assert.deepEqual(await prune('500ms'), [[Id], true])
})
