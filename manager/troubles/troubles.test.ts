/** Troubles of whole clusters in memory: real managers and agents, scripted tasks. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import { CONTROL_RPC, TROUBLES_RPC } from '../../src/api/generated/methods.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { Trouble } from '../../src/api/generated/troubles.ts'
import { COMPOSE_SERVICE_LABEL } from '../../src/api/swarm/stack.ts'
import { nonZeroExit, UNHEALTHY } from '../../src/api/swarm/status-messages.ts'
import { MemorySwarm } from '../../test/support/memory-swarm.ts'

const STEP_MS = 2_000
const CRASHING = 'Service web keeps crashing: 0 of 2 replicas serving'
const LOST = 'Node w1 is down: web has 0 of 50 replicas serving'
const PENDING = '2 tasks of big are pending: 0 of 2 replicas serving'
const BAD_VERSION = 'A task of the new version, on w1, ended with exit status 3. Image: bad.'

function spec(name: string, replicas: number, more: Draft<ServiceSpec> = {}): Draft<ServiceSpec> {
  const task = { container: { image: 'good' }, ...more.task }
  return { annotations: { name }, replicated: { replicas }, ...more, task }
}

async function start(managers: number, workers: number): Promise<MemorySwarm> {
  const swarm = await MemorySwarm.start({ managers, workers })
  swarm.script = ({ spec }) => (spec?.container?.image === 'bad' ? { runMs: 500, exitCode: 3 } : {})
  return swarm
}

/** Managers have no agents here, so their nodes are down. */
async function troubles(swarm: MemorySwarm): Promise<readonly Trouble[]> {
  const { list } = await swarm.during(() => swarm.local().unary(TROUBLES_RPC.list, {}))
  return (list?.troubles ?? []).filter(({ subject }) => subject?.type !== 'node' || swarm.nodes.has(subject.name))
}

/** The lists that follow each other in this time, as their titles. */
async function titlesDuring(swarm: MemorySwarm, ms: number): Promise<readonly string[]> {
  const seen: string[] = []
  for (let left = ms; left > 0; left -= STEP_MS) {
    await swarm.clock.advance(STEP_MS)
    const titles = (await troubles(swarm)).map(({ title }) => title).join('; ')
    if (titles !== seen.at(-1)) seen.push(titles)
  }
  return seen
}

async function setImage(swarm: MemorySwarm, id: string, image: string): Promise<void> {
  await swarm.during(async () => {
    const service = (await swarm.local().unary(CONTROL_RPC.get, { kind: 'service', ref: id })).object?.service
    const changed = { ...service?.spec, task: { ...service?.spec?.task, container: { image } } }
    const request = { kind: 'service', id, version: service?.meta?.version, spec: { service: changed } } as const
    await swarm.local().unary(CONTROL_RPC.update, make('UpdateObjectRequest', request))
  })
}

test('a crash loop is one steady trouble, also under the next leader, and ends by itself', async () => {
  await using swarm = await start(3, 1)
  await swarm.during(() => swarm.createService(spec('web', 2, { task: { container: { image: 'bad' } } })))
  assert.deepEqual(await titlesDuring(swarm, 56_000), ['', CRASHING])
  const [before] = await troubles(swarm)
  assert.equal(before?.cause, 'Its last task, on w1, ended with exit status 3. Image: bad.')
  await swarm.killManager(swarm.leader() ?? '')
  assert.deepEqual(await titlesDuring(swarm, 56_000), [CRASHING])
  const [after] = await troubles(swarm)
  assert.deepEqual([after?.id, after?.sinceMs, after?.severity], [before.id, before.sinceMs, 'critical'])
  swarm.script = () => ({})
  assert.deepEqual(await titlesDuring(swarm, 74_000), [
    CRASHING,
    'Service web keeps crashing: 2 of 2 replicas serving',
    '',
  ])
  await swarm.killManager(swarm.leader() ?? '')
  await swarm.clock.advance(10_000)
  assert.match((await troubles(swarm))[0]?.cause ?? '', /^1 of 3 managers are up as seen from here, and 2 are needed/)
})

test('starts that hang in a version that has run well are counted, and are not called crashes', async () => {
  await using swarm = await start(1, 1)
  const counts = new Set<number | undefined>()
  swarm.script = ({ restart, hungStarts }) => {
    counts.add(hungStarts)
    const hang = { startMs: 30_000, startError: nonZeroExit(143, UNHEALTHY) }
    return restart === undefined ? { runMs: 20_000, exitCode: 1 } : hang
  }
  const annotations = { name: 'web', labels: { [COMPOSE_SERVICE_LABEL]: 'web' } }
  await swarm.during(() => swarm.createService(spec('web', 1, { annotations })))
  const titles = await titlesDuring(swarm, 110_000)
  assert.equal(titles.at(-1), 'Service web keeps failing its health check: 0 of 1 replicas serving')
  assert.deepEqual([...counts], [undefined, 0, 1, 2])
})

test('a crash loop ends as soon as the replicas of another version serve', async () => {
  await using swarm = await start(1, 1)
  const id = await swarm.during(() => swarm.createService(spec('web', 2, { task: { container: { image: 'bad' } } })))
  assert.deepEqual(await titlesDuring(swarm, 56_000), ['', CRASHING])
  await setImage(swarm, id, 'good')
  assert.equal((await titlesDuring(swarm, 30_000)).at(-1), '')
})

test('the replica that a rollback has started counts as serving as soon as it runs', async () => {
  await using swarm = await start(1, 1)
  const id = await swarm.during(() => swarm.createService(spec('web', 1, { update: { failureAction: 'rollback' } })))
  await swarm.until('it runs', () => swarm.placement().length === 1)
  await setImage(swarm, id, 'bad')
  assert.deepEqual(
    (await titlesDuring(swarm, 20_000)).filter(title => title.includes('was rolled back')),
    ['The update of web has failed and was rolled back: 1 of 1 replicas serving'],
  )
})

test('updates, scaling, a restarted agent and a few crashes at the start are no trouble', async () => {
  await using swarm = await start(1, 2)
  let crashes = 3
  swarm.script = () => (crashes-- > 0 ? { runMs: 500, exitCode: 1 } : {})
  const id = await swarm.during(() => swarm.createService(spec('web', 1)))
  assert.deepEqual(await titlesDuring(swarm, 30_000), [''])
  await swarm.during(() => swarm.scale(id, 6))
  await setImage(swarm, id, 'better')
  await swarm.during(() => swarm.restartAgent('w1'))
  assert.deepEqual(await titlesDuring(swarm, 60_000), [''])
})

test('a lost node with 50 tasks that fit nowhere else is one trouble', async () => {
  await using swarm = await start(1, 2)
  const task = { placement: { constraints: ['node.hostname==w1'] } }
  await swarm.during(() => swarm.createService(spec('web', 50, { task })))
  await swarm.until('all run', () => swarm.placement().length === 50)
  await swarm.clock.advance(1_000)
  await swarm.during(async () => swarm.node('w1').agent[Symbol.asyncDispose]())
  assert.deepEqual(await titlesDuring(swarm, 90_000), ['', LOST])
  const [lost] = await troubles(swarm)
  assert.match(
    lost?.cause ?? '',
    /It ran 50 tasks\. Services with tasks that cannot run elsewhere: web \(0 of 50 replicas serving\)\.$/,
  )
  await swarm.during(() => swarm.restartAgent('w1'))
  assert.deepEqual(await titlesDuring(swarm, 30_000), ['Node w1 is down', ''])
})

test('a failed update is one trouble, whether it pauses or rolls back, and a correction ends it', async () => {
  await using swarm = await start(1, 1)
  const update = (failureAction: 'pause' | 'rollback') => ({ update: { parallelism: 1, failureAction } })
  const paused = await swarm.during(() => swarm.createService(spec('api', 2, update('pause'))))
  const undone = await swarm.during(() => swarm.createService(spec('web', 2, update('rollback'))))
  await swarm.until('all run', () => swarm.placement().length === 4)
  for (const id of [paused, undone]) await setImage(swarm, id, 'bad')
  await swarm.clock.advance(60_000)
  assert.deepEqual(
    (await troubles(swarm)).map(({ title, cause, isEvent }) => [title.replace(/\d of 2/, 'N of 2'), cause, isEvent]),
    [
      ['The update of api has failed and is paused: N of 2 replicas serving', BAD_VERSION, false],
      ['The update of web has failed and was rolled back: N of 2 replicas serving', BAD_VERSION, true],
    ],
  )
  for (const id of [paused, undone]) await setImage(swarm, id, 'better')
  assert.deepEqual((await titlesDuring(swarm, 80_000)).slice(-1), [''])
})

test('several updates that are rolled back are no crash loop', async () => {
  await using swarm = await start(1, 1)
  const update = { order: 'start-first', failureAction: 'rollback' } as const
  const id = await swarm.during(() => swarm.createService(spec('web', 1, { update })))
  await swarm.clock.advance(10_000)
  for (let attempt = 0; attempt < 4; attempt++) {
    await setImage(swarm, id, 'bad')
    assert.doesNotMatch((await titlesDuring(swarm, 20_000)).join(), /crashing/)
  }
})

test('tasks that find no node, and one that gets no restart, are named with their causes', async () => {
  await using swarm = await start(1, 1)
  const resources = { reservations: { memoryBytes: 9e9 } }
  await swarm.during(() => swarm.createService(spec('big', 2, { task: { resources } })))
  const once = { container: { image: 'bad' }, restart: { condition: 'none' } } as const
  const id = await swarm.during(() => swarm.createService(spec('once', 1, { task: once })))
  await swarm.clock.advance(40_000)
  const found = new Map((await troubles(swarm)).map(({ title, cause }) => [title, cause]))
  assert.equal(found.size, 2)
  assert.match(
    found.get(PENDING) ?? '',
    /^No suitable node \(.*insufficient resources.* It asks for 8\.382GiB of memory\.$/,
  )
  assert.match(
    found.get('Service once has lost 1 task for good: 0 of 1 replicas serving') ?? '',
    /exit status 3\. .* allows no restart\.$/,
  )
  await swarm.during(() => swarm.scale(id, 0))
  assert.equal((await titlesDuring(swarm, 20_000)).at(-1), PENDING)
})

test('a failed scheduled run stays a trouble through the next runs, until one succeeds', async () => {
  await using swarm = await start(1, 1)
  let exitCode = 7
  swarm.script = () => ({ runMs: 14_000, exitCode })
  const labels = { 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': '@every 20s' }
  const task = { restart: { condition: 'none' } } as const
  await swarm.during(() => swarm.createService(spec('report', 0, { annotations: { name: 'report', labels }, task })))
  assert.deepEqual(await titlesDuring(swarm, 80_000), ['', 'The scheduled run of report has failed'])
  exitCode = 0
  assert.deepEqual(await titlesDuring(swarm, 60_000), ['The scheduled run of report has failed', ''])
})

test('a server that has exited with 0 is down, and a one-shot service that has finished is not', async () => {
  await using swarm = await start(1, 2)
  swarm.script = ({ spec, slot }) =>
    slot === 2 ? {} : { runMs: spec?.container?.image === 'long' ? 400_000 : 3_000, exitCode: 0 }
  const task = { restart: { condition: 'on-failure' } } as const
  const long = { ...task, container: { image: 'long' } }
  const checked = { ...task, container: { image: 'good', healthcheck: { test: ['CMD', 'true'] } } }
  const waiting = { annotations: { name: 'app', labels: { 'shoal.depends-on': 'import:completed' } } }
  for (const each of [
    spec('web', 2, { task, endpoint: { ports: [{ targetPort: 80, publishMode: 'host' }] } }),
    { annotations: { name: 'agent' }, global: {}, task: checked },
    spec('worker', 1, { task: long }),
    spec('migrate', 1, { task }),
    spec('import', 1, { task: long }),
    spec('seed', 1, { task: { ...long, restart: { condition: 'none' } } }),
    spec('app', 0, waiting),
  ])
    await swarm.during(() => swarm.createService(each))
  const listed = async (): Promise<readonly string[]> =>
    (await troubles(swarm)).map(({ severity, title }) => `${severity} ${title}`).sort()
  const servers = [
    'critical Service agent is down: 0 of 2 replicas serving',
    'warning Service web is degraded: 1 of 2 replicas serving',
  ]
  await swarm.clock.advance(50_000)
  assert.deepEqual(await listed(), servers)
  assert.match((await troubles(swarm))[0]?.cause ?? '', /exited with status 0, and the restart condition "on-failure"/)
  await swarm.clock.advance(400_000)
  assert.deepEqual(await listed(), [servers[0], 'critical Service worker is down: 0 of 1 replicas serving', servers[1]])
})

test('the remedy names shoal up only if no task runs, since it starts no other service again', async () => {
  await using swarm = await start(1, 2)
  swarm.script = ({ slot }) => (slot === 2 ? {} : { runMs: 3_000, exitCode: 0 })
  const task = { restart: { condition: 'none' } } as const
  for (const replicas of [1, 2]) {
    const annotations = { name: `web${replicas}`, labels: { [COMPOSE_SERVICE_LABEL]: 'web' } }
    const endpoint = { ports: [{ targetPort: 80, publishMode: 'host' }] } as const
    await swarm.during(() => swarm.createService(spec('', replicas, { annotations, task, endpoint })))
  }
  await swarm.clock.advance(50_000)
  assert.deepEqual((await troubles(swarm)).map(({ remedy }) => remedy).sort(), [
    'Start it again with "shoal service update --force web2".',
    'Start it again with "shoal up", or "shoal service update --force web1".',
  ])
})

test('an update whose only task stays starting is an outage, and a slow rolling update is not', async () => {
  await using swarm = await start(1, 1)
  swarm.script = ({ spec }) => ({ startMs: { stuck: 3_600_000, slow: 50_000 }[spec?.container?.image ?? ''] ?? 0 })
  const update = { parallelism: 1, order: 'stop-first' } as const
  const rolling = await swarm.during(() => swarm.createService(spec('rolling', 4, { update })))
  const single = await swarm.during(() => swarm.createService(spec('single', 1, { update })))
  await swarm.until('all run', () => swarm.placement().length === 5)
  await setImage(swarm, rolling, 'slow')
  await setImage(swarm, single, 'stuck')
  assert.deepEqual(await titlesDuring(swarm, 200_000), ['', 'Service single is down: 0 of 1 replicas serving'])
  assert.equal((await troubles(swarm))[0]?.cause, 'A task on w1 has started, but is not healthy yet. Image: stuck.')
})
