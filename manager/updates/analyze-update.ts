import type { FailingTask, ResponseVerdict, Service, Task } from '../../src/api/generated/objects.ts'
import type { ResponseSecond } from '../../src/api/generated/updates.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { RESPONSES_KEPT_S, RESPONSES_MIN, sumOf } from '../../src/api/swarm/recent-responses.ts'
import { hasFailedByItself, isTaskDesired, isTaskServing } from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'

/** Seconds without an error after which a task is no longer suspected of failing. */
const SUSPICION_TTL_S = 10
/** Error rate at which the old version counts as failing too. */
const OLD_VERSION_ERROR_RATE = 0.2
/**
 * The longer warm-up for a service behind a proxy service such as nginx, whose errors look the same for a failing
 * backend and one that is not listening yet.
 */
const INDIRECT_WARM_UP_MS = 30_000
/** Error rate above which a new task is suspected. */
const ERROR_RATE_MAX = 0.5
/** The same behind a proxy service, whose responses include those that old tasks have served. */
const INDIRECT_ERROR_RATE_MAX = 0.25

/** State of a new task that is suspected of failing: since when its responses have mostly been errors of one kind. */
export interface Suspicion {
  readonly sinceMs: number
  /** Whether the task refuses connections. Starting to listen may take longer than the warm-up period. */
  readonly isRefusing: boolean
}

export interface AnalysisInput {
  readonly service: Service
  /** The new tasks of the service's current template. `old` has the tasks of the versions being replaced. */
  readonly fresh: readonly Task[]
  readonly old: readonly Task[]
  /** Recent HTTP response counts, by task name. */
  readonly responses: ReadonlyMap<string, readonly ResponseSecond[]>
  /** The suspected tasks of the previous analysis, by task id. */
  readonly suspicions: ReadonlyMap<string, Suspicion>
  /** The responses are those of a proxy in front of the service. */
  readonly isIndirect?: boolean
  readonly nowMs: number
}

/**
 * Decides which new tasks of an update are failing. A task is suspected (`doubted` in the verdict) as soon as its
 * recent responses are mostly errors. It fails if there are enough responses and the errors continue beyond its warm-up
 * period. Neither happens while the old version is failing too.
 */
export function analyzeUpdate(input: AnalysisInput): {
  readonly verdict: ResponseVerdict
  readonly suspicions: ReadonlyMap<string, Suspicion>
} {
  const { service, fresh, responses, nowMs } = input
  const { warmUpMs, listenTimeoutMs } = updateLabelsOf(service.spec?.annotations)
  const stored = service.updateStatus?.responses
  const isOldFailing = isOldVersionFailing(input) ?? stored?.isOldFailing ?? false
  const suspicions = new Map<string, Suspicion>()
  const rateMax = input.isIndirect ? INDIRECT_ERROR_RATE_MAX : ERROR_RATE_MAX
  const failing: FailingTask[] = []
  for (const task of isOldFailing ? [] : fresh.filter(serves)) {
    const seconds = responses.get(task.annotations?.name ?? '') ?? []
    const { total, errors, refused } = sumOf(seconds)
    const lastErrorS = seconds.find(second => second.errors > 0)?.ageS ?? Infinity
    if (errors <= total * rateMax || lastErrorS >= SUSPICION_TTL_S) continue
    const [known, isRefusing] = [input.suspicions.get(task.id), refused * 2 > errors]
    const suspicion = known?.isRefusing === isRefusing ? known : { sinceMs: nowMs, isRefusing }
    suspicions.set(task.id, suspicion)
    const startupGraceMs = isRefusing
      ? listenTimeoutMs
      : input.isIndirect
        ? Math.min(listenTimeoutMs, INDIRECT_WARM_UP_MS)
        : 0
    const warmUpEndMs = suspicion.sinceMs + Math.max(warmUpMs, startupGraceMs)
    // Keep the counts of the first verdict. Otherwise every report would cause a Raft write.
    const earlier = stored?.failing.find(({ taskId }) => taskId === task.id)
    if (earlier !== undefined) failing.push(earlier)
    else if (total >= RESPONSES_MIN && hasRecentErrorsAbove(seconds, (nowMs - warmUpEndMs) / 1000, rateMax))
      failing.push({ taskId: task.id, total, errors })
  }
  return {
    verdict: { failing, doubted: suspicions.size - failing.length, isOldFailing, isAccepted: false },
    suspicions,
  }
}

/** Whether the responses of the last `spanS` seconds have too many errors. */
function hasRecentErrorsAbove(seconds: readonly ResponseSecond[], spanS: number, rateMax: number): boolean {
  const { total, errors } = sumOf(seconds.filter(({ ageS }) => ageS <= spanS))
  return errors > total * rateMax
}

/**
 * Whether the old version is failing too; undefined without data. If there are several old versions, as after a paused
 * update, all must be failing.
 */
function isOldVersionFailing(input: AnalysisInput): boolean | undefined {
  const serving = input.old.filter(serves)
  // Prefer the responses of tasks that still serve to those of replaced tasks.
  for (const tasks of [serving, input.old]) {
    const known = [...groupBy(tasks, ({ specVersion }) => specVersion).values()]
      .map(version => sumOf(version.flatMap(task => input.responses.get(task.annotations?.name ?? '') ?? [])))
      .filter(({ total }) => total > 0)
    if (known.length > 0) return known.every(({ total, errors }) => errors >= total * OLD_VERSION_ERROR_RATE)
  }
  const sinceMs = input.nowMs - RESPONSES_KEPT_S * 1000
  return input.old.some(task => hasFailedByItself(task) && (task.status?.appliedAtMs ?? 0) > sinceMs) || undefined
}

function serves(task: Task): boolean {
  return isTaskServing(task) && isTaskDesired(task)
}
