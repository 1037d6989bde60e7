import assert from 'node:assert/strict'
import test from 'node:test'
import { createTestStore } from '../../../../manager/store/test-store.ts'
import { make, type Draft } from '../../../api/codec/codec.ts'
import type {
  BackupOrder,
  RepositoryAnswer,
  RepositoryCall,
  RepositoryVerb,
} from '../../../api/generated/cluster-backups.ts'
import type { StoreObject, Volume } from '../../../api/generated/objects.ts'
import { CAPABILITY } from '../../../api/swarm/capability.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { createId } from '../../../base/ids.ts'
import { FakeClock } from '../../../platform/clock/fake-clock.ts'
import { SeededRandom } from '../../../platform/clock/seeded-random.ts'
import { MemoryLogger } from '../../../platform/log/memory-logger.ts'
import { TEST_LABEL } from '../model.ts'
import { BackupRunner } from './backup-runner.ts'
import { clusterBackupFindings } from './findings.ts'
import { queueRun, resultsOf, RUN } from './records.ts'
import { RepositoryLink } from './repository-link.ts'
import { expiredIds } from './retention.ts'
import { enableBackups } from './schedule.ts'

const MINUTE_MS = 60_000
const HOUR_MS = 60 * MINUTE_MS
const SETTINGS = 'RESTIC_REPOSITORY=/backups\nRESTIC_PASSWORD=p\nSHOAL_STATE_KEY=0123456789abcdef\n'

/** A stack with one service, and a node and a volume of the same name. */
function stack(id: string): readonly Draft<StoreObject>[] {
  const description = { hostname: id, capability: CAPABILITY }
  return [
    { node: { id, spec: { availability: 'active' }, status: { state: 'ready' }, description } },
    { service: { id, spec: { annotations: { name: `${id}_db`, labels: { [STACK_LABEL]: id } } } } },
    { volume: { id, nodeId: id, hostname: id, hasData: true, spec: { annotations: { name: id }, stack: id } } },
  ]
}

/** The stacks a and b. The test plays the nodes, and the daemon answers each call that `answers` does not hold. */
async function cluster({ schedule = '@yearly', hasDaemon = true } = {}) {
  const clock = new FakeClock()
  const random = new SeededRandom(1)
  const objects = [{ cluster: { id: 'c' } }, ...stack('a'), ...stack('b')]
  const { store } = await createTestStore({ objects, nowMs: () => clock.nowMs() })
  const request = make('EnableBackupsRequest', { settings: SETTINGS, schedule, testSchedule: 'never' })
  await store.update(tx => enableBackups(tx, request, 'secret', clock.nowMs()))
  const link = new RepositoryLink()
  const parts = { store, clock, random, nodeId: 'a', logger: new MemoryLogger(), managers: () => [] }
  const runner = new BackupRunner(parts, link)
  const answers: Partial<Record<RepositoryVerb, Partial<RepositoryAnswer> | 'hold'>> = { save: { ids: ['saved'] } }
  const asked = new Map<string, RepositoryCall>()
  let pending: readonly RepositoryVerb[] = []
  const end = new AbortController()
  const serve = async (): Promise<void> => {
    for await (const { calls } of link.watch(end.signal)) {
      pending = calls.map(({ verb }) => verb)
      for (const call of calls) {
        const { id, verb } = call
        asked.set(id, call)
        if (answers[verb] !== 'hold') link.answer({ ...make('RepositoryAnswer', { id }), ...answers[verb] })
      }
    }
  }
  if (hasDaemon) serve().catch(() => undefined)
  runner.start()
  const volume = (id: string): Volume => store.view().get('volume', id) ?? assert.fail(id)
  const settle = (): Promise<void> => clock.advance(3_000)
  const run = (id: string) => RUN.get(store.view(), id)?.value ?? assert.fail(id)
  return {
    ...{ clock, store, answers, volume, run },
    calls: () => [...asked.values()],
    verbs: () => [...asked.values()].map(({ verb }) => verb),
    pending: () => pending,
    findings: (nowMs = clock.nowMs()) => clusterBackupFindings({ view: store.view(), nowMs, open: new Map() }),
    async start(order: Draft<BackupOrder>): Promise<string> {
      const newId = createId(random)
      const id = await store.update(tx => queueRun(tx, newId, make('BackupOrder', order), clock.nowMs()))
      runner.wake()
      await settle()
      return id
    },
    async cancel(id: string): Promise<void> {
      await store.update(tx => RUN.put(tx, id, { ...run(id), isCancelled: true }))
      runner.wake()
      await settle()
    },
    /** Ends the volume's job, as its node does. */
    async finish(id: string, message = ''): Promise<void> {
      const jobId = volume(id).backups?.job?.id ?? assert.fail(`${id} has no job`)
      const last = { jobId, id: `snapshot-${id}`, repository: '/backups', atMs: clock.nowMs() }
      const backups = make('VolumeBackups', message === '' ? { last } : { failure: { message, transferId: jobId } })
      await store.update(tx => tx.update('volume', { ...volume(id), backups }))
      await settle()
    },
    async [Symbol.asyncDispose](): Promise<void> {
      end.abort()
      await runner[Symbol.asyncDispose]()
    },
  }
}

test("a stack's backup does not wait for another's, and old backups are removed only after both", async () => {
  await using world = await cluster()
  const slow = await world.start({ stack: 'a' })
  const quick = await world.start({ stack: 'b' })
  await world.finish('b')
  assert.deepEqual([world.run(quick).endedAtMs > 0, world.run(quick).error, world.run(slow).endedAtMs], [true, '', 0])
  assert(!world.verbs().includes('expire'))
  await world.cancel(slow)
  assert.deepEqual([world.run(slow).error, world.volume('a').backups?.job], ['the backup was cancelled', undefined])
  assert.equal(world.verbs().at(-1), 'expire')
})

test('the backup of the cluster goes on to the next stack beside a slow one', async () => {
  await using world = await cluster()
  const id = await world.start({})
  assert.equal(world.volume('b').backups?.job, undefined)
  await world.clock.advance(5 * MINUTE_MS)
  await world.finish('b')
  await world.finish('a')
  assert.deepEqual([world.run(id).savedId, world.run(id).error], ['saved', ''])
})

test("a restore ends the job of its stack's backup, which starts again afterwards", async () => {
  await using world = await cluster()
  await world.start({ stack: 'a' })
  await world.start({ stack: 'b' })
  world.answers.list = 'hold'
  const restore = await world.start({ action: 'restore', stack: 'a' })
  const haveJobs = (): readonly boolean[] => ['a', 'b'].map(id => world.volume(id).backups?.job !== undefined)
  assert.deepEqual([haveJobs(), world.pending()], [[false, true], ['list']])
  world.answers.list = {}
  await world.cancel(restore)
  assert.deepEqual(haveJobs(), [true, true])
})

test('a restore interrupts a prune', async () => {
  await using world = await cluster()
  Object.assign(world.answers, { expire: { ids: ['old'] }, forget: 'hold' })
  await world.start({ stack: 'a' })
  await world.finish('a')
  assert.deepEqual(world.pending(), ['forget'])
  world.answers.list = 'hold'
  await world.start({ action: 'restore', stack: 'b' })
  assert.deepEqual(world.pending(), ['list'])
})

test('an incomplete list deletes nothing, and is reported until retention succeeds', async () => {
  await using world = await cluster()
  const backUp = async (): Promise<readonly string[]> => {
    await world.start({ stack: 'a' })
    await world.finish('a')
    return world.findings().map(({ title }) => title)
  }
  world.answers.expire = { ids: ['old'], warnings: ['a snapshot is unreadable'] }
  assert.deepEqual(await backUp(), ['Old backups of the cluster were not removed'])
  assert(!world.verbs().includes('forget'))
  world.answers.expire = { ids: ['old'] }
  assert.deepEqual([await backUp(), world.verbs().at(-1)], [[], 'forget'])
})

test('a down node explains only the failure that it has caused, and its volume still becomes overdue', async () => {
  await using world = await cluster({ schedule: '@daily' })
  await world.store.update(tx =>
    tx.update('node', { ...(tx.get('node', 'b') ?? assert.fail()), status: make('NodeStatus', { state: 'down' }) }),
  )
  await world.start({})
  await world.finish('a')
  for (const _attempt of [1, 2]) await world.finish('b', 'its node b is down')
  assert.equal(world.findings()[0]?.causedBy?.[0], 'node-down/b')
  world.answers.list = { error: 'there is no repository' }
  await world.start({})
  assert.deepEqual(world.findings()[0]?.causedBy, [])
  const late = world.findings(world.clock.nowMs() + 31 * HOUR_MS).filter(({ key }) => key.startsWith('overdue@'))
  assert.match(late.map(({ cause }) => cause).join(), /^Volume a on a was last saved .*,Volume b on b has never been/)
  assert(late.every(({ causedBy }) => causedBy === undefined))
})

test('a backup that lacks a volume is not called saved, and is a trouble until a complete one follows', async () => {
  await using world = await cluster()
  const titles = (): readonly string[] => world.findings().map(({ title }) => title)
  const failed = await world.start({ stack: 'a' })
  for (const _attempt of [1, 2]) await world.finish('a', 'the disk is full')
  assert.deepEqual(world.run(failed).lines, ['Backup saved has only a part of the stack a (0 volumes, 0B)'])
  await world.cancel(await world.start({ stack: 'a' }))
  await world.start({ stack: 'b' })
  await world.finish('b')
  assert.deepEqual(titles(), ['The backup of a has failed'])
  const complete = await world.start({ stack: 'a' })
  await world.finish('a')
  assert.deepEqual([world.run(complete).lines, titles()], [['Saved the stack a as backup saved (1 volume, 0B)'], []])
})

for (const [why, labels, replicas] of [
  ['skips', { [TEST_LABEL]: 'false' }, 1],
  ['has no replica of', {}, 0],
] as const)
  test(`a stack has not passed a test that ${why} its only service`, async () => {
    await using world = await cluster()
    const annotations = { name: 'c_web', labels: { ...labels, [STACK_LABEL]: 'c' } }
    const spec = { annotations, replicated: { replicas }, task: { container: { image: 'web:1' } } }
    await world.store.update(tx => tx.create('service', make('Service', { id: 'web', spec })))
    await world.start({ stack: 'c' })
    const { entry, manifest } = world.calls().find(({ verb }) => verb === 'save') ?? assert.fail()
    Object.assign(world.answers, { list: { entries: [entry] }, load: { manifest } })
    const id = await world.start({ action: 'test', stack: 'c' })
    // The orchestrator's part: a rollout without tasks succeeds at once.
    const rollout = make('Outcome', { state: 'succeeded' })
    await world.store.update(tx => tx.list('service').forEach(service => tx.update('service', { ...service, rollout })))
    await world.clock.advance(3_000)
    const { lines, error } = world.run(id)
    assert.deepEqual(
      [lines[1], error, resultsOf(world.store.view(), 'c').testAtMs],
      ['c: not tested: no service was started (0 volumes read)', '', 0],
    )
  })

test('a scheduled test that has not ended after a day is reported', async () => {
  await using world = await cluster()
  await world.start({ stack: 'a' })
  await world.start({ action: 'test', reason: 'scheduled' })
  assert(!world.verbs().includes('check'))
  assert.deepEqual(
    [23, 25].map(hours => world.findings(world.clock.nowMs() + hours * HOUR_MS).map(({ title }) => title)),
    [[], ['The test of the backup is overdue']],
  )
})

test("a run fails if the leader's daemon never takes its call", async () => {
  await using world = await cluster({ hasDaemon: false })
  const id = await world.start({ stack: 'a' })
  await world.clock.advance(12 * MINUTE_MS)
  assert.match(world.run(id).error, /daemon.* is not running/)
})

test("of one week's deployments, the last fifty backups stay", async () => {
  await using world = await cluster()
  const entries = Array.from({ length: 52 }, (_, at) =>
    make('BackupEntry', { id: String(at), atMs: at, reason: 'deployment', stacks: ['a'] }),
  )
  assert.deepEqual(expiredIds(world.store.view(), entries, [], HOUR_MS), ['0', '1'])
})

test("a removed stack's last backup stays while only that has the secret of a volume's own repository", async () => {
  await using world = await cluster()
  const entries = [['a', 'gone'], ['a', 'gone'], ['a'], ['a']].map((stacks, at) =>
    make('BackupEntry', { id: String(at), reason: 'scheduled', stacks }),
  )
  const expired = (): readonly string[] => expiredIds(world.store.view(), entries, ['0', '1', '2'], HOUR_MS)
  assert.deepEqual(expired(), ['0', '1', '2'])
  const spec = { annotations: { name: 'gone_data', labels: { 'shoal.volume.backup': 'own' } }, stack: 'gone' }
  await world.store.update(tx => tx.create('volume', make('Volume', { id: 'v', nodeId: 'a', hasData: true, spec })))
  assert.deepEqual(expired(), ['0', '2'])
})
