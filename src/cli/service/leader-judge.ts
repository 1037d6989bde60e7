/** Takes success and failure from the leader's verdicts and stored outcomes. Tasks only lend a failure its words. */
import { jobsRequiredBy } from '../../api/engine/stack-jobs.ts'
import type { RolloutOutcome, Service, Task } from '../../api/engine/swarm-json.ts'
import type { FailureKind } from '../../api/generated/objects.ts'
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import type { CliContext } from '../cli-context.ts'
import { describeTaskEnd, STOP_REASONS, ulimitAdvice, unschedulableText } from './failure-text.ts'
import {
  isPauseOnRequest,
  type Explanation,
  type Judge,
  type Judgement,
  type Snapshot,
  type Verdict,
  type WatchedService,
} from './judge.ts'
import { hasFailed, isJob, isLive, stateOf } from './service-tasks.ts'

/** The causes that a task's status says more briefly than the leader's reason does. */
const CAUSES_IN_TASKS: readonly FailureKind[] = ['task-ended', 'crash-loop', 'not-restarted', 'not-serving', 'no-node']

export class LeaderJudge implements Judge {
  readonly #context: Pick<CliContext, 'api'>
  readonly #isRollback: boolean

  /** @param isRollback the user has asked for a rollback, so one is no sign of a failed update */
  constructor(context: Pick<CliContext, 'api'>, isRollback: boolean) {
    this.#context = context
    this.#isRollback = isRollback
  }

  judge(snapshot: Snapshot): Judgement {
    const explain = async (outcome: RolloutOutcome): Promise<Explanation> => this.#explain(outcome, snapshot)
    const verdictOf = (watched: WatchedService): Verdict => {
      const { service, tasks, progress } = watched
      const outcome = this.#outcomeOf(watched, snapshot)
      const wait = service.Verdict?.Wait
      const isPaused = isPauseOnRequest(wait) && outcome !== this.#undone(watched, snapshot)
      const common = { ...progress, service, wait, isPaused }
      if (isPaused && tasks.filter(isLive).every(task => stateOf(task) === 'running'))
        return { ...common, state: 'held' }
      if (outcome?.State !== 'failed')
        return { ...common, state: outcome?.State === 'succeeded' && !isPaused ? 'succeeded' : 'running' }
      const hasStopped = outcome === this.#undone(watched, snapshot) || (isUpdatePaused(service) && !isPaused)
      const isFinal = hasStopped || outcome.Cause === 'not-restarted'
      const failure = { isFinal, explain: () => explain({ ...outcome, Service: progress.name }) }
      return { ...common, state: 'failed', failure }
    }
    return { verdicts: snapshot.watched.map(verdictOf), explain, failsStalls: false }
  }

  /** The outcome of the watched change if it has one, and else the leader's verdict on the service as it is. */
  #outcomeOf(watched: WatchedService, snapshot: Snapshot): RolloutOutcome | undefined {
    const { service, newRollout } = watched
    const failsNow = newRollout?.State === 'failed' && service.Verdict?.State === 'failed'
    return this.#undone(watched, snapshot) ?? (failsNow ? undefined : newRollout) ?? service.Verdict
  }

  /** The failed rollout of a change that the service has rolled back. The verdict is then that on the old version. */
  #undone({ service, newRollout }: WatchedService, { isOneService }: Snapshot): RolloutOutcome | undefined {
    // Any change clears the state of the last update, so a rollback that a `service` command meets is its own.
    const rollout = isOneService && !this.#isRollback ? service.Rollout : newRollout
    return rollout?.State === 'failed' && service.UpdateStatus?.State?.startsWith('rollback') ? rollout : undefined
  }

  async #explain(outcome: RolloutOutcome, snapshot: Snapshot): Promise<Explanation> {
    const { Service: name = '', Cause: cause = 'other', TaskID: taskId } = outcome
    const jobs = cause === 'dependency' ? jobsRequiredBy(snapshot.services, [name]) : []
    const job = jobs.find(({ Spec, Verdict }) => Spec?.Name !== name && Verdict?.State === 'failed')
    if (job?.Verdict !== undefined) return this.#explain({ ...job.Verdict, Service: job.Spec?.Name }, snapshot)
    const given = { name, reason: outcome.Reason ?? '', taskId, remedy: outcome.Remedy }
    const service = snapshot.services.find(({ Spec }) => Spec?.Name === name)
    if (service === undefined || !CAUSES_IN_TASKS.includes(cause)) return given
    // After a rollback, the task's spec is no longer current.
    const tasks = snapshot.tasks.some(({ ID }) => ID === taskId)
      ? snapshot.tasks
      : await this.#context.api().get('/tasks', { filters: JSON.stringify({ service: [service.ID] }) })
    const task = tasks.find(({ ID }) => ID === taskId)
    const crashes = tasks.filter(
      each => each.ServiceID === service.ID && hasFailed(service, each) && !snapshot.ended.has(each.ID ?? ''),
    )
    const text = task && describe(service, cause, task, cause === 'crash-loop' ? crashes.length : 1)
    const stop = cause === 'task-ended' ? STOP_REASONS[service.UpdateStatus?.State ?? ''] : undefined
    return text === undefined ? given : { ...given, reason: stop === undefined ? text : `${stop}: ${text}` }
  }
}

function isUpdatePaused({ UpdateStatus }: Service): boolean {
  return UpdateStatus?.State?.endsWith('paused') === true
}

/** @returns undefined if the task no longer shows the cause */
function describe(service: Service, cause: FailureKind, task: Task, times: number): string | undefined {
  if (cause === 'no-node') return stateOf(task) === 'pending' ? unschedulableText(task) : undefined
  if (task.Status?.Initializing === false) return task.Status.Message
  const end = hasFailed(service, task) ? `${describeTaskEnd(service, task, times)}${ulimitAdvice(task)}` : undefined
  if (cause !== 'not-restarted') return end
  const stop = 'its task was stopped before it had finished, as happens when its node is drained or down'
  return `${end ?? stop}; ${restartAdvice(service)}`
}

function restartAdvice(service: Service): string {
  const { Spec, ServiceStatus } = service
  if (isJob(service)) return 'it is not restarted'
  const isIdle = Spec?.Mode?.Replicated != null && !ServiceStatus?.RunningTasks
  return isIdle && Spec.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined
    ? 'it is not restarted, and shoal up runs it again'
    : `it is not restarted until you run shoal service restart ${Spec?.Name}`
}
