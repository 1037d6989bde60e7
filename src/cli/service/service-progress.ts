/** Counts the replicas of a service, and says what the others are doing. A judge says whether that is a success. */
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import {
  abandonedTasks,
  hasCompletedAsIntended,
  hasFailed,
  isLive,
  isMeantToEnd,
  isOfThisRun,
  lastUpdatedTask,
  stateOf,
} from './service-tasks.ts'

/** The states of a task in the words that Compose has for a container. Any earlier state is "creating". */
const STATE_WORDS: Readonly<Record<string, string>> = { ready: 'created', starting: 'starting' }

/** The note of replicas that run, and whose monitor period is not over. */
export const MONITOR_NOTE = 'checking that it stays up'

export interface ServiceProgress {
  readonly name: string
  /** The replicas of the current spec that run, or have completed as intended. */
  readonly done: number
  readonly wanted: number
  /** The replicas of earlier specs that still run. */
  readonly old: number
  /** What a replica that does not run yet is doing. */
  readonly note: string
  /** The note is only a state that every start passes through. */
  readonly isRoutine: boolean
  /** All of the service's tasks have run to completion. */
  readonly isCompleted: boolean
  /** The service is global, and no node has a task of it to run. */
  readonly hasNoTask: boolean
}

export interface ProgressHints {
  /** Other services wait for this service to complete, so a running task does not count as done. */
  readonly isAwaited?: boolean
  /** The ids of the tasks that ended before the last change of their service. */
  readonly ended?: ReadonlySet<string>
  /** The ids of the tasks whose start has taken long. */
  readonly slow?: ReadonlySet<string>
  /** The dependencies that are starting. */
  readonly startingDependencies?: readonly string[]
}

/** @param tasks the tasks of the service's current spec */
export function progressOf(service: Service, tasks: readonly Task[], hints: ProgressHints = {}): ServiceProgress {
  const ofRun = tasks.filter(task => isOfThisRun(service, task))
  const wanted = wantedOf(service, ofRun, abandonedTasks(service, ofRun).length)
  const live = ofRun.filter(isLive)
  const running = live.filter(task => stateOf(task) === 'running')
  const mustEnd = mustComplete(service) || (hints.isAwaited === true && isMeantToEnd(service))
  const done = (mustEnd ? 0 : running.length) + ofRun.filter(task => hasCompletedAsIntended(service, task)).length
  const failed = lastUpdatedTask(ofRun.filter(task => hasFailed(service, task) && !hints.ended?.has(task.ID ?? '')))
  const waiting = live.find(task => stateOf(task) !== 'running')
  const state = waiting === undefined ? (mustEnd && running.length > 0 ? 'running' : '') : stateWord(waiting)
  const news = newsOf(waiting, failed, hints)
  const isUpdating = ['updating', 'rollback_started'].includes(service.UpdateStatus?.State ?? '')
  const runningOfSpec = tasks.filter(task => stateOf(task) === 'running').length
  return {
    name: service.Spec?.Name ?? '',
    done,
    wanted,
    old: isUpdating && !mustEnd ? Math.max(0, (service.ServiceStatus?.RunningTasks ?? 0) - runningOfSpec) : 0,
    note: news || state,
    isRoutine: news === '',
    isCompleted: done > 0 && done >= wanted && live.length === 0,
    hasNoTask: wanted === 0 && done === 0 && needsNodes(service),
  }
}

function stateWord(task: Task): string {
  return STATE_WORDS[stateOf(task)] ?? 'creating'
}

/** What keeps a replica from running; empty while it starts as usual. */
function newsOf(waiting: Task | undefined, failed: Task | undefined, hints: ProgressHints): string {
  const { State, Message = '', Err, Initializing } = waiting?.Status ?? {}
  if (Err) return Err
  const isSlow = Initializing === true && hints.slow?.has(waiting?.ID ?? '') === true
  const start = isSlow ? Message.replace(/^starting(?!,)/, 'starting, and may be initialising its data') : Message
  if (State === 'starting' && start !== '' && start !== State) return start
  if (failed === undefined) return ''
  const end = failed.Status?.Err || 'exited with status 0'
  if (waiting === undefined) return failed.Status?.Err ? `last exit: ${end}` : end
  const awaited = hints.startingDependencies?.join(', ')
  return awaited ? `restarting, waits for ${awaited} to start: ${end}` : `restarting: ${end}`
}

function wantedOf(service: Service, tasks: readonly Task[], abandoned: number): number {
  const { Replicated, ReplicatedJob, GlobalJob } = service.Spec?.Mode ?? {}
  if (Replicated != null) return Replicated.Replicas ?? 1
  if (ReplicatedJob != null) {
    const completions = ReplicatedJob.TotalCompletions ?? ReplicatedJob.MaxConcurrent ?? 1
    // For a job on a cron schedule, wait only for the first `MaxConcurrent` tasks: the next run may replace this one
    // before its last task starts.
    return mustComplete(service) ? completions : Math.min(completions, ReplicatedJob.MaxConcurrent ?? 1)
  }
  // Count nodes, because the managers' `DesiredTasks` includes only the remaining tasks.
  if (GlobalJob != null) return new Set(tasks.map(({ NodeID }) => NodeID)).size
  // As in Docker, `DesiredTasks` leaves out a node whose task has failed for good.
  return Math.max(service.ServiceStatus?.DesiredTasks ?? 0, tasks.filter(isLive).length) + abandoned
}

/**
 * Whether a task counts as done only once it has completed. True in Swarm's job modes, where a running task can still
 * fail, unless the job has a cron schedule.
 */
function mustComplete({ Spec }: Service): boolean {
  const { ReplicatedJob, GlobalJob } = Spec?.Mode ?? {}
  return (ReplicatedJob != null || GlobalJob != null) && Spec?.Labels?.['swarm.cronjob.enable'] === undefined
}

/** Whether the service is global, and is meant to have tasks now. A scheduled one has none between its runs. */
function needsNodes({ Spec }: Service): boolean {
  return (Spec?.Mode?.Global ?? Spec?.Mode?.GlobalJob) != null && Spec?.Labels?.['swarm.cronjob.enable'] === undefined
}
