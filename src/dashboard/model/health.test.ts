import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  TASK_CURRENT,
  TASK_EXITED_EARLY,
  TASK_OUT_OF_ROTATION,
  TASK_WANTED,
  type NodeRow,
  type ServiceRow,
  type TaskRow,
} from '../../api/dashboard/live.ts'
import { HOST_FAILURE } from '../../api/engine/host-end.ts'
import type { TroubleJson, TroublesJson } from '../../api/engine/trouble-json.ts'
import { ClusterState } from './cluster-state.ts'
import { overviewOf, replicaCount, type Overview } from './overview.ts'
import { outageHeadline, groupTroubles, quietHeadline, taskDiskTroubles } from './troubles.ts'

const NOW_MS = 10_000_000
const LIVE = TASK_WANTED | TASK_CURRENT
const NONE = { cpus: 0, memoryBytes: 0 }
const EXIT_3 = { error: 'task: non-zero exit (3)' }
const UPDATING = { update: { state: 'updating', startedMs: 0, message: '' } } as const
const GLOBAL = { mode: 'global', replicas: undefined } as const

function node(name: string, state: NodeRow['state']): NodeRow {
  const details = { version: 1, address: '', message: '', updatedMs: 0, platform: '', engineVersion: '', labels: {} }
  return { ...details, ...NONE, id: name, name, state, availability: 'active' }
}

function service(name: string, changes: Partial<ServiceRow> = {}): ServiceRow {
  const updateRule = { parallelism: 1, delayMs: 0, order: 'stop-first', failureAction: 'pause' } as const
  const details = { version: 1, stack: '', ports: [], reserved: NONE, limit: NONE, updateRule }
  return { ...details, id: name, name, image: 'web:2', mode: 'replicated', replicas: 1, ...changes }
}

function task(state: string, flags: number, agoS: number, { slot = 1, on = 'tern', error = '' } = {}): TaskRow {
  const atMs = NOW_MS - agoS * 1000
  return [`${slot}-${on}-${agoS}`, 'web', slot, state === 'pending' ? '' : on, state, flags, atMs, atMs, error, 0, 0]
}

function trouble(Kind: string, Type: string, ID: string, changes: Partial<TroubleJson> = {}): TroubleJson {
  const texts = { Title: `${Kind} of ${ID}`, Cause: 'The cause. More of it.', Remedy: '', Since: '' }
  const Subject = { Type, ID, Name: ID }
  return { ...texts, ID: `${Kind}/${ID}`, Kind, Subject, Severity: 'warning', IsEvent: false, ...changes }
}

function overview(
  services: readonly ServiceRow[],
  tasks: readonly TaskRow[],
  troubles: readonly TroubleJson[] = [],
  isStale = false,
): Overview {
  const state = new ClusterState()
  state.apply({ reset: true, nodes: [node('tern', 'ready'), node('skua', 'down')], services, tasks })
  return overviewOf(state, NOW_MS, troubles, isStale)
}

function health(changes: Partial<ServiceRow>, tasks: readonly TaskRow[], ...troubles: TroubleJson[]): string {
  const summary = overview([service('web', changes)], tasks, troubles).services.get('web')
  return `${summary?.health.level} ${summary?.running}/${summary?.wanted} ${summary?.health.reason}`.trim()
}

test('a service that serves nothing is down, whatever the cause, and says why', () => {
  const exited = 'down 0/1 exited with status 0, and was not restarted'
  assert.equal(health({}, [task('complete', TASK_CURRENT | TASK_EXITED_EARLY, 9)]), exited)
  assert.equal(health(GLOBAL, [task('complete', TASK_CURRENT | TASK_EXITED_EARLY, 9, { slot: 0 })]), exited)
  assert.equal(
    health(UPDATING, [task('shutdown', 0, 900), task('starting', LIVE, 600)]),
    'down 0/1 its task is still starting after 10 min (update to 2)',
  )
  assert.equal(health({}, [task('pending', LIVE, 40, { error: 'no suitable node' })]), 'down 0/1 no suitable node')
  const lost = 'down 0/1 its node skua is down'
  assert.equal(health({}, [task('running', TASK_CURRENT, 900, { on: 'skua' }), task('pending', LIVE, 5)]), lost)
  assert.equal(health(GLOBAL, [task('running', TASK_CURRENT, 900, { slot: 0, on: 'skua' })]), lost)
})

test('a crash loop is down also in the moments in which its task runs; a single restart is not', () => {
  const [first, second] = [task('failed', TASK_CURRENT, 20, EXIT_3), task('failed', TASK_CURRENT, 10, EXIT_3)]
  const looping = [task('failed', TASK_CURRENT, 30, EXIT_3), first, second, task('running', LIVE, 1)]
  const loop = trouble('crash-loop', 'service', 'web')
  assert.equal(health({}, looping, loop), 'down 0/1 keeps crashing: exited with status 3')
  assert.equal(health({}, looping), 'down 0/1 restarted 3 times: exited with status 3')
  const older = [40, 30].map(agoS => task('failed', TASK_CURRENT, agoS, EXIT_3))
  assert.match(health({}, [...older, task('running', LIVE, 20)], loop), /^degraded 1\/1 keeps crashing/)
  assert.equal(health({}, [second, task('running', LIVE, 1)]), 'degraded 1/1 restarted: exited with status 3')
})

test('a service whose replicas all run is not healthy while it has a lasting trouble', () => {
  const tasks = [task('running', LIVE, 900)]
  const errors = trouble('http-errors', 'service', 'web', { Severity: 'critical' })
  assert.equal(health({}, tasks, errors), 'failing 1/1 The cause')
  assert.equal(health({}, tasks, trouble('rolled-back', 'service', 'web', { IsEvent: true })), 'healthy 1/1')
  assert.equal(health({}, tasks, trouble('image-available', 'service', 'web')), 'healthy 1/1')
})

test('a finished migration or job is completed, and a service that Compose has stopped is stopped', () => {
  const finished = [task('complete', TASK_CURRENT, 900)]
  assert.equal(health({}, finished), 'completed 0/0')
  assert.equal(health({ mode: 'replicated-job', replicas: undefined, hasRuns: true }, finished), 'completed 0/0')
  assert.equal(health({ replicas: 0 }, finished), 'idle 0/0')
  assert.equal(health({ replicas: 0, isStopped: true }, finished), 'stopped 0/0')
})

test('an update that keeps the image is not named after it', () => {
  const tasks = [task('shutdown', 0, 900), task('starting', LIVE, 600)]
  assert.match(health({ ...UPDATING, previousImage: 'web:2' }, tasks), /10 min \(updating\)$/)
})

test('the headline is no all-clear while a trouble is pending, a leader is new or a node is missing', () => {
  const Cluster = {
    Nodes: 2,
    ReadyNodes: 2,
    Managers: 1,
    ReachableManagers: 1,
    Services: 0,
    RunningTasks: 0,
    Leader: 'tern',
  }
  const headline = (changes: Partial<TroublesJson>): string =>
    quietHeadline({ Role: 'manager', Cluster, Troubles: [], Omitted: 0, ...changes })
  assert.equal(headline({}), 'Nothing needs attention')
  assert.equal(headline({ Pending: [trouble('disk-full', 'node', 'tern')] }), 'Pending: disk-full of tern')
  assert.equal(headline({ Incomplete: true }), 'No troubles found so far')
  assert.equal(headline({ Cluster: { ...Cluster, ReadyNodes: 1 } }), 'Not all nodes answer')
})

test('routine operations are no faults', () => {
  assert.equal(health({}, [task('preparing', LIVE, 5)]), 'starting 0/1')
  assert.equal(health({ replicas: 0 }, []), 'idle 0/0')
  assert.equal(health({ hasRuns: true }, [task('complete', LIVE, 900)]), 'idle 0/0')
  const running = task('running', LIVE, 900)
  assert.equal(health({}, [running, task('failed', TASK_CURRENT, 5, { slot: 2 })]), 'healthy 1/1')
  const elsewhere = task('running', TASK_CURRENT, 900, { slot: 0, on: 'skua' })
  assert.equal(health(GLOBAL, [task('running', LIVE, 900, { slot: 0 }), elsewhere]), 'healthy 1/1')
  assert.equal(health({ ...UPDATING, replicas: 2 }, [running, task('starting', LIVE, 90, { slot: 2 })]), 'updating 1/2')
  const standby = task('running', TASK_WANTED | TASK_OUT_OF_ROTATION, 900)
  assert.equal(health(UPDATING, [standby, task('running', LIVE, 2)]), 'updating 1/1')
})

test('a task out of rotation is no replica', () => {
  assert.match(health(UPDATING, [task('running', TASK_WANTED | TASK_OUT_OF_ROTATION, 900)]), /^down 0\/1/)
})

test('while the rows are stale, no service is healthy and no task is running', () => {
  const summary = overview([service('web')], [task('running', LIVE, 900)], [], true).services.get('web')
  assert.deepEqual([summary?.health.level, summary?.slots[0]?.phase], ['unknown', 'unknown'])
})

test('a node that is down keeps the replicas that it had', () => {
  const tasks = [task('running', TASK_CURRENT, 900, { on: 'skua' }), task('running', LIVE, 5)]
  const lost = overview([service('web')], tasks).nodes.get('skua')?.lostSlots
  assert.deepEqual(
    lost?.map(slot => [slot.name, slot.task.nodeId]),
    [['web.1', 'tern']],
  )
})

test('troubles are sorted worst first, and a service has one line for all its troubles', () => {
  const troubles = [
    trouble('disk-full', 'node', 'tern', { Title: 'Disk full: 94 %' }),
    trouble('node-down', 'node', 'skua'),
    trouble('rolled-back', 'service', 'web', { IsEvent: true }),
    trouble('tasks-stopped', 'service', 'web'),
  ]
  const all = overview([service('web')], [task('failed', TASK_CURRENT, 9, EXIT_3)], troubles)
  const troubleGroups = groupTroubles(all, [...troubles, trouble('node-down', 'node', 'tern')])
  assert.deepEqual(
    troubleGroups.map(each => [each.title, each.figure, each.reason, each.isSevere, each.troubles.length]),
    [
      ['web is down', '0/1', 'exited with status 3, and was not restarted', true, 2],
      ['node-down of skua', '', 'The cause', true, 1],
      ['Disk full', '', '94 %. The cause', false, 1],
    ],
  )
  assert.equal(outageHeadline(troubleGroups), '1 service and 1 node are down')
  assert.equal(outageHeadline(troubleGroups.slice(2)), undefined)
})

test("a service's heading claims no full count beside a trouble", () => {
  const countOf = (running: number, IsEvent: boolean) =>
    replicaCount({ running, wanted: 2, troubles: [{ IsEvent } as TroubleJson] })
  assert.deepEqual(
    [countOf(2, false), countOf(1, false), countOf(2, true)],
    [undefined, '1 of 2 tasks running', '2 of 2 tasks running'],
  )
})

test("the troubles of a node's task disks are told from that of its data root, and from those of other nodes", () => {
  const all = ['tern', 'tern:/mnt/db', 'tern2:/mnt/db'].map(key => trouble('disk-full', 'node', key))
  assert.deepEqual(taskDiskTroubles(all, 'tern'), [all[1]])
})

test('power failures are no crashes, and are named while they keep a service down', () => {
  const error = `task: non-zero exit (255): ${HOST_FAILURE}`
  const cuts = [90, 60, 30].map(agoS => task('failed', TASK_CURRENT, agoS, { error }))
  assert.equal(health({}, [...cuts, task('running', LIVE, 20)]), health({}, [task('running', LIVE, 20)]))
  assert.match(health({}, cuts), /^down 0\/1 .*power failure.*, and was not restarted$/)
})
