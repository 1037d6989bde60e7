import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Service, Task, TaskState } from '../../api/engine/swarm-json.ts'
import { because, httpErrors } from '../../api/swarm/update-messages.ts'
import { assess, type StateBeforeChange } from './legacy-judge.ts'
import { progressOf } from './service-progress.ts'

const NEW: StateBeforeChange = { ended: new Set() }
const SERVICE: Service = { ID: 's', Spec: { Name: 'shop_web', Mode: { Replicated: { Replicas: 2 } } } }

function task(id: string, state: TaskState, more: Partial<Task> = {}, error = ''): Task {
  const DesiredState = ['failed', 'rejected'].includes(state) ? 'shutdown' : 'running'
  return { ID: id, Slot: 1, DesiredState, Status: { State: state, Err: error, Timestamp: `2026-01-0${id}` }, ...more }
}

function judged(service: Service, tasks: readonly Task[], earlier: StateBeforeChange) {
  const progress = progressOf(service, tasks, earlier)
  return { ...progress, ...assess({ service, tasks, progress }, earlier) }
}

test('a service has converged when all its tasks run and its update has completed', () => {
  const tasks = [task('1', 'running'), task('2', 'running')]
  assert.equal(judged(SERVICE, tasks.slice(1), NEW).isDone, false)
  assert.equal(judged({ ...SERVICE, UpdateStatus: { State: 'updating' } }, tasks, NEW).isDone, false)
  assert.equal(judged(SERVICE, tasks, NEW).isDone, true)
})

test('the third failure since the change ends the wait with its reason', () => {
  const tasks = [...['1', '2', '3'].map(id => task(id, 'failed', {}, `exit ${id}`)), task('4', 'ready')]
  assert.deepEqual(judged(SERVICE, tasks, NEW).failure, {
    reason: 'task shop_web.1 failed (3 times): exit 3',
    afterMs: 0,
    isFinal: false,
    taskId: '3',
  })
  assert.equal(judged(SERVICE, tasks, { ended: new Set(['1']) }).failure, undefined)
})

test('failures from before the watch do not fail a start that is under way', () => {
  const failed = ['1', '2', '3'].map(id => task(id, 'failed'))
  const reasonWith = (...later: readonly Task[]): string | undefined =>
    judged(SERVICE, [...failed, ...later], { ...NEW, past: new Set(['1', '2', '3']) }).failure?.reason
  assert.equal(reasonWith(task('4', 'starting')), undefined)
  assert.match(reasonWith(task('4', 'failed'), task('5', 'starting')) ?? '', /4 times/)
  assert.match(reasonWith(task('4', 'ready', { DesiredState: 'ready' })) ?? '', /3 times/)
})

test('an unreplaced failed task, and a task without a suitable node, count as failures after a while', () => {
  const failed = judged(SERVICE, [task('1', 'rejected', {}, 'No such image: x')], NEW).failure
  assert.match(`${failed?.afterMs} ${failed?.reason}`, /^3000 task shop_web\.1 was rejected: No such image: x;/)
  const waiting = [task('1', 'pending', {}, 'no suitable node (insufficient resources on 1 node)')]
  assert.equal(judged(SERVICE, waiting, NEW).failure?.afterMs, 10_000)
})

test('a task that has failed for good is a failure, also if others run or it failed before the change', () => {
  const tasks = [task('1', 'running'), task('2', 'failed', { Slot: 2, NodeID: 'n2' }, 'exit 1')]
  const ServiceStatus = { VacantNodes: ['n2'] }
  for (const Mode of [{ Replicated: { Replicas: 2 } }, { Global: {} }]) {
    const progress = (Condition: 'none' | 'any', all: readonly Task[], more: Service = {}) =>
      judged(
        { Spec: { Name: 'web', Mode, TaskTemplate: { RestartPolicy: { Condition } } }, ServiceStatus, ...more },
        all,
        {
          ended: new Set(['2']),
        },
      )
    const { done, wanted, isDone, failure } = progress('none', tasks)
    assert.deepEqual([done, wanted, isDone, failure?.isFinal], [1, 2, false, true])
    assert.match(failure?.reason ?? '', /failed: exit 1; it is not restarted until you run shoal service restart web/)
    assert.equal(progress('any', tasks).failure, undefined)
    assert.equal(progress('none', tasks, { UpdateStatus: { State: 'updating' } }).failure, undefined)
    assert.equal(progress('none', [...tasks, task('3', 'running', { Slot: 2 })]).isDone, true)
  }
})

test('a replica that was stopped, as by a drain, and is not restarted, is a failure', () => {
  const tasks = [task('1', 'running'), task('2', 'shutdown', { Slot: 2, DesiredState: 'shutdown' })]
  const failureWith = (Condition: 'none' | 'any'): string | undefined =>
    judged({ Spec: { ...SERVICE.Spec, TaskTemplate: { RestartPolicy: { Condition } } } }, tasks, NEW).failure?.reason
  assert.equal(
    failureWith('none'),
    'task shop_web.2 was stopped; it is not restarted until you run shoal service restart shop_web',
  )
  assert.equal(failureWith('any'), undefined)
})

test("a starting task's message is shown, and is the reason once it is overdue", () => {
  const Status = { State: 'starting', Message: 'starting; health check: no route' } as const
  const waiting = judged(SERVICE, [task('1', 'starting', { Status })], NEW)
  assert.deepEqual([waiting.note, waiting.failure], [Status.Message, undefined])
  const overdue = task('1', 'starting', { Status: { ...Status, Initializing: false } })
  assert.equal(judged(SERVICE, [overdue], NEW).failure?.reason, Status.Message)
})

test('a paused or rolled back update is a failure', () => {
  const tasks = [task('1', 'running'), task('2', 'running')]
  const reasonOf = (UpdateStatus: Service['UpdateStatus'], earlier = NEW): string | undefined =>
    judged({ ...SERVICE, UpdateStatus }, tasks, earlier).failure?.reason
  assert.equal(reasonOf({ State: 'paused', Message: 'why' }), 'its update has stopped: why')
  assert.equal(reasonOf({ State: 'rollback_paused', Message: 'why' }), 'its rollback has stopped: why')
  const rolledBack = { State: 'rollback_completed', Message: 'done', CompletedAt: '2026-01-05' } as const
  assert.equal(reasonOf(rolledBack), 'its update was rolled back: done')
  assert.equal(reasonOf(rolledBack, { ...NEW, updateStatus: rolledBack }), undefined)
  const again = { ...rolledBack, CompletedAt: '2026-01-06' }
  assert.equal(reasonOf(again, { ...NEW, updateStatus: rolledBack }), 'its update was rolled back: done')
})

test('a service whose tasks keep exiting with status 0 has failed, unless they are meant to exit', () => {
  const tasks = [...['1', '2', '3'].map(id => task(id, 'complete', { DesiredState: 'shutdown' })), task('4', 'ready')]
  assert.match(
    judged(SERVICE, tasks, NEW).failure?.reason ?? '',
    /^task shop_web.1 ended \(3 times\): complete; .* run once/,
  )
  const RestartPolicy = { Condition: 'on-failure' } as const
  const once = { ...SERVICE, Spec: { ...SERVICE.Spec, TaskTemplate: { RestartPolicy } } }
  assert.deepEqual([judged(once, tasks, NEW).isDone, judged(once, tasks, NEW).failure], [true, undefined])
})

test('a job has completed when the tasks of its current run have, and failed when they are not restarted', () => {
  const job: Service = { ID: 'j', Spec: { Name: 'job', Mode: { ReplicatedJob: { TotalCompletions: 1 } } } }
  const ended = task('1', 'complete', { DesiredState: 'complete' })
  assert.equal(judged(job, [ended], NEW).isDone, true)
  assert.equal(judged(job, [task('1', 'running')], NEW).isDone, false)
  const everywhere = { ID: 'g', Spec: { Name: 'job', Mode: { GlobalJob: {} } } }
  const onNodes = [{ ...ended, NodeID: 'n1' }, task('2', 'failed', { NodeID: 'n2' })]
  assert.equal(judged(everywhere, onNodes, NEW).isDone, false)
  const again = { ...job, JobStatus: { JobIteration: { Index: 1 } } }
  const failed = task('2', 'failed', { JobIteration: { Index: 1 } }, 'exit 3')
  const { isDone, failure } = judged(again, [ended, failed], NEW)
  assert.deepEqual([isDone, failure?.reason], [false, 'task job.1 failed: exit 3; it is not restarted'])
})

test('a limit that the node does not allow is named as in the stack file', () => {
  const Status = { State: 'failed', Err: 'setrlimit `RLIMIT_NOFILE`: Operation not permitted' } as const
  const tasks = [...['1', '2', '3'].map(id => task(id, 'failed', { Status })), task('4', 'ready')]
  assert.match(judged(SERVICE, tasks, NEW).failure?.reason ?? '', /lower or remove "nofile" in ulimits/)
})

test('a pause on request is no failure, and ends the wait once its new tasks run', () => {
  const UpdateStatus = { State: 'paused', Message: 'update paused on request after 1 of 2 tasks' } as const
  const seen = (state: TaskState): unknown => {
    const { isHeld, failure } = judged({ ...SERVICE, UpdateStatus }, [task('1', state)], NEW)
    return [isHeld, failure]
  }
  assert.deepEqual(seen('starting'), [false, undefined])
  assert.deepEqual(seen('running'), [true, undefined])
})

test('an update that waits for a task with HTTP errors fails with that task, though the managers go on', () => {
  const Message = `update waits ${because(httpErrors({ taskId: '1', total: 20, errors: 18 }))}`
  const service: Service = { ...SERVICE, UpdateStatus: { State: 'updating', Message } }
  assert.deepEqual(judged(service, [task('1', 'running')], NEW).failure, {
    reason: 'a new task fails: 18 of its last 20 responses through the ingress had a status from 500',
    afterMs: 0,
    isFinal: false,
    taskId: '1',
  })
})

test('a task that is rejected during its restart delay is not called final', () => {
  const tasks = [task('1', 'rejected'), task('2', 'rejected', { DesiredState: 'ready' })]
  assert.equal(judged(SERVICE, tasks, NEW).failure, undefined)
})
