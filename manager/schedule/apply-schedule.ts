import type { ScheduleStatus, Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { lastGoodAfterRestart } from '../../src/api/swarm/last-good.ts'
import { missedRun, overlappedRun } from '../../src/api/swarm/status-messages.ts'
import { hasStopped, isJobMode, serviceMode } from '../../src/api/swarm/task-state.ts'
import { withNewestValues } from '../store/blob-versions.ts'
import type { StoreView } from '../store/object-store.ts'
import { nextSpecVersion } from '../store/spec-version.ts'
import { tryScheduleLabels, type ScheduleSettings } from './schedule-labels.ts'

/** Maximum clock skew between managers. A planning time further in the future came from a wrong clock. */
const CLOCK_ERROR_MS = 60_000
/** Image of swarm-cronjob, in any registry. */
const OTHER_SCHEDULER = /(?:^|\/)swarm-cronjob(?:[:@]|$)/
const INITIAL_STATUS: ScheduleStatus = {
  schedule: '',
  nextRunMs: 0,
  plannedAtMs: 0,
  lastRunMs: 0,
  runVersion: 0,
  message: '',
}

/** Whether the service has, or had, a schedule. */
export function isScheduled({ spec, schedule }: Service): boolean {
  return schedule !== undefined || spec?.annotations?.labels['swarm.cronjob.enable'] !== undefined
}

/** Whether the service is swarm-cronjob itself, which would start each run a second time. */
export function isSwarmCronjob({ spec }: Service): boolean {
  const hasReplicas = spec?.global !== undefined || replicasOf(spec) > 0
  return hasReplicas && OTHER_SCHEDULER.test(spec?.task?.container?.image ?? '')
}

/**
 * Applies the schedule to a service: plans the next run if the service is new or changed, and starts a run that is due.
 * Returns the same object if there is nothing to do. All state is in the service, and a run is started and recorded in
 * one write, so a new leader neither repeats nor skips one.
 */
export function applySchedule(view: StoreView, service: Service, nowMs: number): Service {
  const storedStatus = service.schedule
  const settings = tryScheduleLabels(service.spec?.annotations?.labels ?? {})
  if (settings === undefined) return withoutSchedule(service)
  if (typeof settings === 'string') return withScheduleSuspended(service, settings)
  const other = view.list('service').find(isSwarmCronjob)?.spec?.annotations?.name
  if (other !== undefined)
    return withScheduleSuspended(service, `left to the service ${other}, which reads the same labels`)
  if (storedStatus?.schedule !== settings.text || storedStatus.plannedAtMs > nowMs + CLOCK_ERROR_MS)
    return withStatus(service, planNext({ ...INITIAL_STATUS, ...storedStatus, message: '' }, settings, nowMs))
  if (storedStatus.nextRunMs === 0 || storedStatus.nextRunMs > nowMs) return service
  return runDue(view, service, storedStatus, settings, nowMs)
}

/**
 * Starts a scheduled service's run at once when a user forces an update (`docker service update --force`). Does nothing
 * for a long-running service.
 * @param service the service with the user's update
 */
export function runIfForced(service: Service, before: Service, nowMs: number): Service {
  const isForced = (service.spec?.task?.forceUpdate ?? 0) > (before.spec?.task?.forceUpdate ?? 0)
  const settings =
    isForced && isMeantToEnd(service.spec) ? tryScheduleLabels(service.spec?.annotations?.labels ?? {}) : undefined
  if (settings === undefined || typeof settings === 'string' || service.schedule?.schedule !== settings.text)
    return service
  const run = serviceMode(service) === 'replicated' ? startRun(service, settings.replicas, nowMs) : service
  return withStatus(run, noteRun(service.schedule, run, nowMs))
}

function runDue(
  view: StoreView,
  service: Service,
  status: ScheduleStatus,
  settings: ScheduleSettings,
  nowMs: number,
): Service {
  const next = planNext(status, settings, nowMs)
  const dueText = new Date(status.nextRunMs).toISOString()
  if (nowMs - status.nextRunMs > settings.catchUpMs)
    return withStatus(service, { ...next, message: missedRun(dueText) })
  if (settings.skipsRunning && view.tasksOfService(service.id).some(task => !hasStopped(task)))
    return withStatus(service, { ...next, message: overlappedRun(dueText) })
  // Restarting a long-running service would end the pause, and spread the paused version to more replicas.
  if (
    service.updateStatus?.state.endsWith('paused') === true &&
    !isMeantToEnd(service.spec) &&
    !isJobMode(serviceMode(service))
  )
    return withStatus(service, { ...next, message: `skipped the run of ${dueText}: an update is paused` })
  const started = startRun(service, settings.replicas, nowMs)
  const spec = started.spec && withNewestValues(view, started.spec)
  const run = spec === started.spec ? started : { ...started, spec, specVersion: nextSpecVersion(service) }
  return withStatus(run, noteRun(next, run, nowMs))
}

/**
 * Sets the time of the next run, which is always in the future, so several missed runs lead to at most one late run.
 */
function planNext(status: ScheduleStatus, settings: ScheduleSettings, nowMs: number): ScheduleStatus {
  const isSame = status.schedule === settings.text && status.nextRunMs <= nowMs
  const regular = isSame ? settings.nextAfter(status.nextRunMs) : undefined
  const nextRunMs = regular !== undefined && regular > nowMs ? regular : settings.nextAfter(nowMs)
  return { ...status, schedule: settings.text, nextRunMs: nextRunMs ?? 0, plannedAtMs: nowMs }
}

function withScheduleSuspended(service: Service, message: string): Service {
  const storedStatus = service.schedule
  if (storedStatus?.schedule === '' && storedStatus.message === message) return service
  return withStatus(service, { ...INITIAL_STATUS, lastRunMs: storedStatus?.lastRunMs ?? 0, message })
}

function withoutSchedule(service: Service): Service {
  if (service.schedule === undefined) return service
  const { schedule: _, ...rest } = service
  return rest
}

function withStatus(service: Service, schedule: ScheduleStatus): Service {
  return { ...service, schedule }
}

/**
 * The service with a new run, which equals a forced update: the next iteration of a job, else new tasks with the
 * configured number of replicas (D-890).
 */
function startRun(service: Service, replicas: number, nowMs: number): Service {
  const { spec, updateStatus: _, ...rest } = service
  if (spec?.task === undefined) return service
  if (isJobMode(serviceMode(service)))
    return {
      ...service,
      jobStatus: { iteration: (service.jobStatus?.iteration ?? 0) + 1, lastExecutionMs: nowMs },
    }
  return {
    ...rest,
    spec: {
      ...spec,
      task: { ...spec.task, forceUpdate: spec.task.forceUpdate + 1 },
      ...(spec.replicated !== undefined && { replicated: { replicas } }),
    },
    specVersion: nextSpecVersion(service),
    ...(!isMeantToEnd(spec) && { lastGood: lastGoodAfterRestart(service) }),
  }
}

/**
 * The schedule status after a run has started. `runVersion` names the spec version whose tasks replace older ones at
 * once, without a rolling update; it is 0 for a long-running service.
 */
export function noteRun(status: ScheduleStatus, service: Service, nowMs: number): ScheduleStatus {
  return {
    ...status,
    lastRunMs: nowMs,
    runVersion: isMeantToEnd(service.spec) ? service.specVersion : 0,
    message: '',
  }
}

/** Whether the restart policy leaves completed tasks alone. */
function isMeantToEnd(spec: ServiceSpec | undefined): boolean {
  return restartPolicyOf(spec?.task?.restart).condition !== 'any'
}
