import type { FailingTask, ResponseVerdict, Service, Task } from '../../src/api/generated/objects.ts'
import type { ResponseSecond } from '../../src/api/generated/updates.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { RESPONSES_KEPT_S, RESPONSES_MIN, sumOf } from '../../src/api/swarm/recent-responses.ts'
import { hasFailedByItself, isTaskDesired, isTaskServing } from '../../src/api/swarm/task-state.ts'
import { groupBy } from '../../src/base/group-by.ts'

/** A task is no longer doubted when its last error is this old. */
const SUSPICION_TTL_S = 10
/** From this share of errors on, the old version counts as failing too. */
const OLD_VERSION_ERROR_RATE = 0.2

/** Since when a task's responses have been mostly errors of one kind. */
export interface Suspicion {
  readonly sinceMs: number
  /** It does not listen yet, which may take longer than a warm-up. */
  readonly isRefusing: boolean
}

export interface AnalysisInput {
  readonly service: Service
  /** The new tasks of the service's present template, and those of the versions that it replaces. */
  readonly fresh: readonly Task[]
  readonly old: readonly Task[]
  /** The last responses, by the name of the task. */
  readonly responses: ReadonlyMap<string, readonly ResponseSecond[]>
  /** Of the last judgement, by task id. */
  readonly suspicions: ReadonlyMap<string, Suspicion>
  readonly nowMs: number
}

/**
 * A new task is doubted as soon as its last responses are mostly errors, and fails if there are enough of them and
 * they go on beyond its warm-up. Neither happens while the old version fails too.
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
  const failing: FailingTask[] = []
  for (const task of isOldFailing ? [] : fresh.filter(serves)) {
    const seconds = responses.get(task.annotations?.name ?? '') ?? []
    const { total, errors, refused } = sumOf(seconds)
    const lastErrorS = seconds.find(second => second.errors > 0)?.ageS ?? Infinity
    if (errors * 2 <= total || lastErrorS >= SUSPICION_TTL_S) continue
    const [known, isRefusing] = [input.suspicions.get(task.id), refused * 2 > errors]
    const suspicion = known?.isRefusing === isRefusing ? known : { sinceMs: nowMs, isRefusing }
    suspicions.set(task.id, suspicion)
    const endMs = suspicion.sinceMs + (isRefusing ? Math.max(warmUpMs, listenTimeoutMs) : warmUpMs)
    // The first counts stay, or each report would be a write.
    const earlier = stored?.failing.find(({ taskId }) => taskId === task.id)
    if (earlier !== undefined) failing.push(earlier)
    else if (total >= RESPONSES_MIN && failsAfter(seconds, (nowMs - endMs) / 1000))
      failing.push({ taskId: task.id, total, errors })
  }
  return {
    verdict: { failing, doubted: suspicions.size - failing.length, isOldFailing, isAccepted: false },
    suspicions,
  }
}

/** Whether the responses of the last `spanS` seconds are mostly errors. */
function failsAfter(seconds: readonly ResponseSecond[], spanS: number): boolean {
  const { total, errors } = sumOf(seconds.filter(({ ageS }) => ageS <= spanS))
  return errors * 2 > total
}

/** Undefined if nothing tells. Of several old versions, as after a paused update, all must fail. */
function isOldVersionFailing(input: AnalysisInput): boolean | undefined {
  const serving = input.old.filter(serves)
  // Tasks that still serve know better than those that have been replaced.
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
