import assert from 'node:assert/strict'
import { Readable } from 'node:stream'
import { test } from 'node:test'
import type { Service, Task, TaskState } from '../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../../api/swarm/stack.ts'
import { jobsRequiredBy } from '../../api/engine/stack-jobs.ts'
import { messageOf } from '../../base/errors.ts'
import { FakeClock } from '../../platform/clock/fake-clock.ts'
import type { CliContext } from '../cli-context.ts'
import { watchStack, type Deployment } from './watch-stack.ts'

/** The jobs whose failure fails the wait for one service, given the dependencies of each service. */
function blockers(dependencies: Readonly<Record<string, string>>, watched = 'web'): readonly unknown[] {
  const services = Object.entries({ seed: '', ...dependencies }).map(([name, label]) => ({
    Spec: {
      Name: `shop_${name}`,
      Labels: { [STACK_LABEL]: 'shop', [COMPOSE_SERVICE_LABEL]: name, 'shoal.depends-on': label },
    },
  }))
  return jobsRequiredBy(services, [`shop_${watched}`]).map(({ Spec }) => Spec?.Name)
}

test('an optional job blocks no service, directly or indirectly', () => {
  assert.deepEqual(blockers({ web: 'seed:completed:optional', other: 'seed:completed' }), [])
  assert.deepEqual(blockers({ web: 'api', api: 'seed:completed:optional' }), [])
})

test('a job counts if it is watched itself or required, even by an optional dependency', () => {
  assert.deepEqual(blockers({ web: 'seed:completed:optional' }, 'seed'), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'seed:completed' }), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'seed:completed:optional,api', api: 'seed:completed' }), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'api:optional', api: 'seed:completed' }), ['shop_seed'])
})

const RUNNING = { State: 'running', StartedAt: '1' } as const
const SUCCEEDED = { State: 'succeeded', StartedAt: '1', EndedAt: '2' } as const
const FAILED = { State: 'failed', StartedAt: '1', EndedAt: '3', Reason: 'a reason', TaskID: 'web0' } as const

function service(name: string, Verdict: Service['Verdict'], more: Service = {}, labels = {}): Service {
  const Labels = { [STACK_LABEL]: 'shop', [COMPOSE_SERVICE_LABEL]: name, ...labels }
  return { ID: name, Spec: { Name: `shop_${name}`, Labels, Mode: { Replicated: { Replicas: 1 } } }, Verdict, ...more }
}

function tasksIn(name: string, ...states: readonly (TaskState | Task['Status'])[]): readonly Task[] {
  return states.map((state, at) => {
    const Status = typeof state === 'string' ? { State: state, Err: state === 'failed' ? 'exit 3' : '' } : state
    const DesiredState = state === 'failed' ? 'shutdown' : 'running'
    return { ID: `${name}${at}`, ServiceID: name, Slot: 1, DesiredState, Status: { ...Status, Timestamp: `${at}` } }
  })
}

interface Cluster {
  readonly services: readonly Service[]
  readonly tasks: readonly Task[]
  readonly revisions?: readonly object[]
}

/** Watches a cluster whose state depends on the seconds since the start. @returns the output, and then any error */
async function watch(stateAt: (seconds: number) => Cluster, more: Partial<Deployment> = {}): Promise<string> {
  const clock = new FakeClock()
  clock.sleep = async delayMs => clock.advance(delayMs)
  const startMs = clock.monotonicMs()
  let output = ''
  const stdout = { write: (text: string) => (output += text) }
  const get = async (path: string): Promise<unknown> => {
    const { services, tasks, revisions = [] } = stateAt((clock.monotonicMs() - startMs) / 1000)
    return { '/services': services, '/tasks': tasks, '/shoal/stacks/shop': { Revisions: revisions } }[path]
  }
  const stream = async () => Readable.from([Buffer.from('\x01\0\0\0\0\0\0\x05a log')])
  const { signal } = new AbortController()
  const context = { api: () => ({ get, stream }), clock, stdout, stderr: stdout, signal } as unknown as CliContext
  const deployment = { services: [], before: [], ...more }
  const error = await watchStack(context, 'shop', deployment, { quiet: false }).then(() => '', messageOf)
  return output + error
}

test('exits that the leader excuses are no failure, and the progress says what the service waits for', async () => {
  const crashes = ['failed', 'failed', 'failed', 'failed'] as const
  const output = await watch(seconds => {
    const [verdict, state] = seconds < 30 ? ([RUNNING, 'starting'] as const) : ([SUCCEEDED, 'running'] as const)
    return {
      services: [service('db', verdict), service('web', verdict, {}, { 'shoal.depends-on': 'db' })],
      tasks: [...tasksIn('db', state), ...tasksIn('web', ...crashes, state)],
    }
  })
  assert.deepEqual(output.trim().split('\n'), [
    'shop_web: 0 of 1 (restarting, waits for shop_db to start: exit 3)',
    'shop_db: 0 of 1 (starting)',
    'shop_db: 1 of 1, done',
    'shop_web: 1 of 1, done',
  ])
})

test('a dependency that runs, but does not listen yet, is still what its dependent waits for', async () => {
  const output = await watch(seconds => ({
    services: [
      service('db', SUCCEEDED),
      service('web', seconds < 1 ? RUNNING : SUCCEEDED, {}, { 'shoal.depends-on': 'db' }),
    ],
    tasks: [...tasksIn('db', { State: 'running', Opening: true }), ...tasksIn('web', 'failed', 'ready')],
  }))
  assert.match(output, /shop_web: 0 of 1 \(restarting, waits for shop_db to start/)
})

test("the leader's failure counts although the task runs, and its remedy has a line of its own", async () => {
  const Verdict = { ...FAILED, Cause: 'http-errors', Remedy: 'Raise it.' } as const
  const output = await watch(() => ({ services: [service('web', Verdict)], tasks: tasksIn('web', 'running') }))
  assert.match(output, /^service shop_web failed to start: a reason\nLast log lines:\n {2}a log\nRemedy: Raise it\.$/m)
  assert.doesNotMatch(output, /done/)
})

test('a change that its service has rolled back has failed, although the old version runs well', async () => {
  const Rollout = { ...FAILED, Cause: 'task-ended' } as const
  const web = service('web', SUCCEEDED, { Rollout, UpdateStatus: { State: 'rollback_completed' } })
  const cluster = () => ({ services: [web], tasks: tasksIn('web', 'failed', 'running') })
  assert.match(await watch(cluster), /failed to start: its update was rolled back: task shop_web\.1 failed: exit 3/)
  assert.equal(await watch(cluster, { before: [web] }), 'shop_web: 1 of 1, done\n')
})

test('a service that waits for a failed job is explained by the job', async () => {
  const web = service('web', { ...FAILED, Cause: 'dependency' }, {}, { 'shoal.depends-on': 'job:completed' })
  const job = service('job', { ...FAILED, Cause: 'not-restarted', TaskID: 'job0' })
  const cluster = () => ({ services: [web, job], tasks: tasksIn('job', 'failed') })
  assert.match(
    await watch(cluster, { services: ['shop_web'], isPartial: true }),
    /shop_job failed to start: task shop_job\.1 failed: exit 3; .*shoal up runs it again/,
  )
})

test('a start that works on its data for too long ends the wait with what was seen, and the choices', async () => {
  const watchWith = async (...earlier: readonly object[]): Promise<string> =>
    watch(() => ({
      services: [service('db', RUNNING, { Rollout: RUNNING })],
      tasks: tasksIn('db', { State: 'starting', Message: 'starting', Initializing: true }),
      revisions: [{ Number: 3, Outcome: RUNNING }, ...earlier],
    }))
  const output = await watchWith({ Number: 2, Outcome: FAILED }, { Number: 1, Outcome: SUCCEEDED })
  assert.match(
    output,
    /^shop_db: 0 of 1 \(starting\)\nshop_db: 0 of 1 \(starting, and may be initialising its data\)\n/,
  )
  assert.match(output, /not healthy after 10 minutes.* changed files in its volumes or moved data.*\nLast log lines:/)
  assert.match(output, /to keep waiting: +shoal up\n +to go back: +shoal stack rollback shop 1$/)
  assert.doesNotMatch(await watchWith(), /to go back/)
})

test('the wait for an unchanged service that makes no progress ends, without calling it failed', async () => {
  const output = await watch(() => ({ services: [service('web', RUNNING)], tasks: tasksIn('web', 'preparing') }))
  assert.match(output, /service shop_web is not up: nothing has changed for 10 minutes; creating\nThe cluster keeps/)
})

test('the progress counts the old replicas of an update, and says what it waits for', async () => {
  const UpdateStatus = { State: 'updating', Message: 'update waits for h2 to fetch the image' } as const
  const waiting = service('web', { ...RUNNING, Wait: 'image' }, { UpdateStatus, ServiceStatus: { RunningTasks: 1 } })
  const output = await watch(seconds =>
    seconds < 1
      ? { services: [waiting], tasks: [] }
      : { services: [service('web', SUCCEEDED)], tasks: tasksIn('web', 'running') },
  )
  assert.equal(output, `shop_web: 0 of 1 updated, 1 old running (${UpdateStatus.Message})\nshop_web: 1 of 1, done\n`)
})

test('the progress of sixty services has a total, and names only those that are not done', async () => {
  const output = await watch(seconds => {
    const isLate = (at: number): boolean => at < 2 && seconds < 5
    const services = Array.from({ length: 60 }, (_, at) => service(`s${at}`, isLate(at) ? RUNNING : SUCCEEDED))
    return { services, tasks: [] }
  })
  assert.equal(output, 'Services: 58 of 60\nshop_s0: 0 of 1\nshop_s1: 0 of 1\nServices: 60 of 60, done\n')
})
