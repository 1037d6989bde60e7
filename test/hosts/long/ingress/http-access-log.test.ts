/** The keeper collects the access log of a real HAProxy, whatever happens to either. */
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { make } from '../../../../src/api/codec/codec.ts'
import {
  addCounts,
  countTimes,
  NO_REQUESTS,
  OTHER_PATHS,
  percentileMs,
  STEP_PATHS_MAX,
  type RequestCounts,
  type RequestStep,
} from '../../../../src/api/swarm/response-times.ts'
import { RequestSteps } from '../../../../src/features/ingress/node/request-steps.ts'
import { MemoryLogger } from '../../../../src/platform/log/memory-logger.ts'
import { AccessLogFiles } from '../../../../src/features/ingress/node/proxy/access-log-files.ts'
import { ProxyControl } from '../../../../agent/haproxy/proxy-control.ts'
import { backendName } from '../../../../src/features/ingress/node/proxy/route-groups.ts'
import { lastRequests, type NodeLogBatch } from '../../../../src/features/ingress/node/proxy/read-access-log.ts'
import { SystemClock } from '../../../../src/platform/clock/system-clock.ts'
import { dispose } from '../../../support/dispose.ts'
import { IngressWorld } from '../../../support/ingress-world.ts'
import { run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 30_000
const TASK = '127.0.0.2'
/** Nothing listens at the second address. */
const SERVICES = { 'a.test': [TASK], 'refusing.test': ['127.0.0.3'] }
/** Holds /held until its input has a line, breaks off /broken, hangs up on /dropped, and takes time for others. */
const SERVER = `
  require('http').createServer(({ url }, answer) => {
    if (url === '/held') console.log('held'), process.stdin.once('data', () => answer.end())
    else if (url === '/broken') answer.writeHead(200, { 'content-length': 9 }).write('a', () => answer.destroy())
    else if (url === '/dropped') answer.destroy()
    else if (url === '/slow') setTimeout(() => answer.end(), 300)
    else if (url === '/stream') answer.write('a'), setTimeout(() => answer.end(), 4000)
    else if (url.startsWith('/missing')) answer.writeHead(404).end()
    else if (url !== '/hang') answer.end()
  }).listen(8080, '${TASK}', () => console.log('ready'))`
let world: IngressWorld
let server: ReturnType<IngressWorld['spawn']>
before(async () => {
  world = await IngressWorld.start('shoalaccesslog')
  server = world.spawn(process.execPath, '-e', SERVER)
  await once(server.stdout, 'data')
  await world.serve(SERVICES)
})
after(async () => {
  await dispose(world)
})

async function get(path: string, host = 'a.test', ...flags: readonly string[]): Promise<string> {
  const curl = ['curl', '-si', '-m', '60', '--noproxy', '*', '-H', `Host: ${host}`, '--request-target', path]
  return (await run('ip', ['netns', 'exec', world.name, ...curl, ...flags, '127.0.0.1'])).stdout
}

async function read(target = ''): Promise<readonly NodeLogBatch[]> {
  const sources = { files: new AccessLogFiles(world.files), names: { find: () => undefined }, clock: new SystemClock() }
  const parts: NodeLogBatch[] = []
  for await (const part of lastRequests(sources, { target, statuses: [] }, Infinity)) parts.push(part)
  return parts
}

async function untilLogged(beginning: string): Promise<NodeLogBatch['entries'][number]> {
  return eventually(`${beginning} in the log`, SOON_MS, async () =>
    (await read()).flatMap(({ entries }) => entries).find(({ Path }) => Path.startsWith(beginning)),
  )
}

function pidIn(file: string): number {
  const content = JSON.parse(readFileSync(join(world.files, file), 'utf8')) as number | { readonly pid: number }
  return typeof content === 'number' ? content : content.pid
}

/** The steps that the keeper counts while `visit` runs. */
async function countedIn(visit: () => Promise<unknown>): Promise<readonly RequestStep[]> {
  const services = Object.keys(SERVICES).map(name => make('NetworkService', { serviceId: name, name }))
  const task = { address: TASK, name: 'a.test.1.id', service: 'a.test', sinceMs: 0 }
  const counter = new RequestSteps({
    folder: world.files,
    names: { find: address => (address === TASK ? task : undefined) },
    table: () => make('NetworkTable', { services }),
    clock: new SystemClock(),
    logger: new MemoryLogger(),
  })
  const steps: RequestStep[] = []
  using _ = counter.subscribe(step => steps.push(step))
  const untilCounted = async (): Promise<void> => {
    const mark = `/mark${Date.now()}`
    await get(mark, 'none.test')
    await untilLogged(mark)
    const loggedMs = Date.now()
    await eventually('the end of the step', SOON_MS, async () => steps.find(({ endMs }) => endMs > loggedMs))
  }
  const reader = setInterval(() => counter.publish([]), 200)
  try {
    // The step that is under way has requests of the test before.
    await untilCounted()
    steps.length = 0
    await visit()
    await untilCounted()
    return steps
  } finally {
    clearInterval(reader)
  }
}

function countsOf(steps: readonly RequestStep[], path?: string): RequestCounts {
  const ofService = steps.flatMap(({ services }) => services).filter(({ serviceName }) => serviceName === 'a.test')
  const all = ofService.flatMap(({ paths }) => paths).filter(each => path === undefined || each.path === path)
  return all.reduce(addCounts, NO_REQUESTS)
}

test('a line has no query, is cut when it is long, and says why a request failed', async () => {
  await get('/first?token=secret')
  await get(`/long${'"'.repeat(5_000)}`, `${'h'.repeat(3_000)}.test`)
  await get('/not a path')
  await get('/broken')
  await get('/dropped')
  // Once a health check has failed, the relay makes the attempts, and the log does not count those.
  const control = new ProxyControl({ connect: async path => connect(path) }, join(world.files, 'control.sock'))
  const refusing = `${backendName('refusing.test', 'refusing.test/')}/s1`
  await control.run([`disable health ${refusing}`, `set server ${refusing} health up`])
  await get('/refused', 'refusing.test')
  await control.run([`enable health ${refusing}`])
  const { Path, Status, Service, TaskAddr, Reason } = await untilLogged('/first')
  assert.deepEqual([Path, Status, Service, TaskAddr, Reason], ['/first', 200, 'a.test', `${TASK}:8080`, ''])
  await untilLogged('/refused')
  const long = await untilLogged('/long')
  assert.deepEqual([long.Host.length, long.Path.length], [253, 1_000])
  const invalid = (await read()).flatMap(({ entries }) => entries).filter(entry => entry.Status === 400)
  assert.deepEqual(
    invalid.map(entry => entry.Reason),
    ['the request is not valid HTTP, or its headers are too large'],
  )
  assert.deepEqual([long.Service, long.TaskAddr], ['', ''])
  assert.match((await untilLogged('/broken')).Reason, /^the task closed the connection/)
  const dropped = await untilLogged('/dropped')
  assert.deepEqual([dropped.Status, dropped.Reason], [502, 'the task closed the connection before the response began'])
  const refused = await untilLogged('/refused')
  assert.deepEqual([refused.Status, refused.Reason], [503, 'no task is running or accepts connections'])
  assert.ok(refused.Retries > 0)
})

test('the keeper counts errors, unanswered requests and times to the first byte, by task and path', async () => {
  const steps = await countedIn(async () => {
    await Promise.all([
      ...['/slow', '/stream', '/dropped', '/missing/a', '/v2/users/17/orders?a=b', '/v2/users/a@b.test/orders'].map(
        async path => get(path),
      ),
      get('/a"b/c\\d/%20/e/f/g/h/i'),
      get('/hang', 'a.test', '-m', '4'),
      get('/hang', 'a.test', '-m', '4', '-d', 'x'),
      get('/hang', 'a.test', '-m', '4', '-A', 'shoal-ingress-check'),
      get('/hang', 'a.test', '-m', '0.2'),
      get('/upload', 'a.test', '-d', 'x'.repeat(100_000)),
      get('/', 'refusing.test'),
    ])
  })
  const summary = (path?: string): readonly number[] => {
    const { requests, errors, unanswered, times } = countsOf(steps, path)
    return [requests, errors, unanswered, countTimes(times)]
  }
  assert.deepEqual(summary('/hang'), [2, 0, 2, 0])
  assert.deepEqual(summary('/dropped'), [1, 1, 0, 0])
  assert.deepEqual(summary('/upload'), [1, 0, 0, 0])
  assert.deepEqual(summary('/v2/users/*/orders'), [2, 0, 0, 2])
  assert.deepEqual(summary('/*/*/*/e/f/g/*'), [1, 0, 0, 1])
  assert.deepEqual(summary(OTHER_PATHS), [1, 0, 0, 1])
  assert.deepEqual(summary(), [10, 1, 2, 6])
  const slow = countsOf(steps, '/slow')
  assert.ok(slow.totalMs >= 290 && Math.abs((percentileMs(slow.times, 0.95) ?? 0) / slow.totalMs - 1) < 0.1)
  assert.ok(countsOf(steps, '/stream').totalMs < 3_000, 'the time of the body does not count')
  const tasks = steps.flatMap(({ services }) => services.flatMap(each => each.tasks))
  assert.deepEqual(new Set(tasks.map(({ taskId }) => taskId)), new Set(['id', '']))
  const refused = tasks.filter(({ taskId }) => taskId === '').reduce(addCounts, NO_REQUESTS)
  assert.deepEqual([refused.errors, refused.times], [1, []])
})

test('a keeper of an older version is replaced, and endless distinct paths are counted in few rows', async () => {
  const older = pidIn('keeper.json')
  const proxy = pidIn('haproxy.pid')
  await world.restartDaemon(() => {
    const path = join(world.files, 'keeper.json')
    writeFileSync(path, readFileSync(path, 'utf8').replace(',"countsRequests":true', ''))
  })
  await world.serve(SERVICES)
  assert.deepEqual([pidIn('keeper.json') === older, pidIn('haproxy.pid')], [false, proxy])
  const curl = ['curl', '-s', '--noproxy', '*', '-H', 'Host: a.test', '127.0.0.1/[a-z][a-z][a-d]']
  const steps = await countedIn(async () => run('ip', ['netns', 'exec', world.name, ...curl]))
  assert.equal(countsOf(steps).requests, 26 * 26 * 4)
  assert.ok(steps.every(({ services }) => services.every(({ paths }) => paths.length <= STEP_PATHS_MAX + 1)))
})

test('a request that has gone through the relay names its task in the log, and not to the client', async () => {
  const control = new ProxyControl({ connect: async path => connect(path) }, join(world.files, 'control.sock'))
  const server = `${backendName('a.test', 'a.test/')}/s1`
  assert.equal((await control.run([`disable health ${server}`, `set server ${server} health down`])).trim(), '')
  const headers = await get('/relayed')
  await control.run([`set server ${server} health up`, `enable health ${server}`])
  assert.match(headers, /^HTTP\/1\.1 200/)
  assert.doesNotMatch(headers, /shoal-task/)
  const { TaskAddr, Reason } = await untilLogged('/relayed')
  assert.deepEqual([TaskAddr, Reason], [`${TASK}:8080`, ''])
})

test('the log has the requests of before a reload, and those that the old process finishes', async () => {
  const reloads = world.reloads()
  const held = get('/held')
  await once(server.stdout, 'data')
  await world.serve({ ...SERVICES, 'b.test': [TASK] })
  assert.equal(world.reloads(), reloads + 1)
  server.stdin.write('\n')
  await held
  assert.equal((await untilLogged('/held')).Status, 200)
  await untilLogged('/first')
})

test('the log goes on after a killed proxy and a killed keeper', async () => {
  for (const file of ['haproxy.pid', 'keeper.json']) {
    const pid = pidIn(file)
    process.kill(pid, 'SIGKILL')
    await eventually(`a successor in ${file}`, SOON_MS, async () => pidIn(file) !== pid || undefined)
    await eventually('a logged request', SOON_MS, async () => {
      await get('/again', file)
      return (await read(file)).some(({ entries }) => entries.length > 0) || undefined
    })
  }
  await untilLogged('/first')
})

test('requests do not wait for a stopped keeper, lost lines are counted, and the files stay bounded', async () => {
  const count = 20_000
  const load = async (host: string): Promise<void> => {
    const url = `127.0.0.1/${'x'.repeat(900)}[1-${count}]`
    const curl = ['curl', '-s', '--noproxy', '*', '-H', `Host: ${host}`, url]
    assert.equal(
      (await run('sh', ['-c', '"$@" > /dev/null', 'sh', 'ip', 'netns', 'exec', world.name, ...curl])).status,
      0,
    )
  }
  const keeper = pidIn('keeper.json')
  process.kill(keeper, 'SIGSTOP')
  try {
    await load('stopped.test')
  } finally {
    process.kill(keeper, 'SIGCONT')
  }
  await eventually('a line about those lost', SOON_MS, async () => (await read()).find(({ dropped }) => dropped > 0))
  await load('running.test')
  await get('/last')
  await untilLogged('/last')
  const files = readdirSync(world.files).filter(name => name.startsWith('access.'))
  assert.equal(files.length, 8)
  assert.ok(files.every(name => statSync(join(world.files, name)).size < 2.25 * 1024 * 1024))
})
