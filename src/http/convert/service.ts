import type { RolloutOutcome, Service as ServiceJson } from '../../api/engine/swarm-json.ts'
import type { ServiceStatus } from '../../api/generated/control.ts'
import type { Endpoint, JobStatus, Outcome, Service, UpdateState, UpdateStatus } from '../../api/generated/objects.ts'
import { make } from '../../api/codec/codec.ts'
import { restartPolicyOf } from '../../api/swarm/defaults.ts'
import { isJobMode, serviceMode } from '../../api/swarm/task-state.ts'
import { shownMessage, waitOf } from '../../api/swarm/update-messages.ts'
import { metaToJson } from './common.ts'
import { some, timeText } from './json-value.ts'
import { insertDefaults } from './service-defaults.ts'
import { endpointSpecToJson, portToJson, serviceSpecToJson } from './service-spec.ts'

type UpdateStatusJson = NonNullable<ServiceJson['UpdateStatus']>

const UPDATE_STATES: Readonly<Record<Exclude<UpdateState, 'none'>, NonNullable<UpdateStatusJson['State']>>> = {
  updating: 'updating',
  paused: 'paused',
  completed: 'completed',
  'rollback-started': 'rollback_started',
  'rollback-paused': 'rollback_paused',
  'rollback-completed': 'rollback_completed',
}

export interface ServiceView {
  readonly withDefaults?: boolean
  readonly status?: ServiceStatus
  readonly withRollout?: boolean
}

export function serviceToJson(service: Service, view: ServiceView = {}): ServiceJson {
  const show = (spec: Service['spec']): ReturnType<typeof serviceSpecToJson> | undefined =>
    spec === undefined ? undefined : serviceSpecToJson(view.withDefaults === true ? insertDefaults(spec) : spec)
  return {
    ID: service.id,
    ...metaToJson(service.meta),
    Spec: show(service.spec) ?? {},
    PreviousSpec: show(service.previousSpec),
    Endpoint: endpointToJson(service.endpoint),
    UpdateStatus: updateStatusToJson(shownStatus(service)),
    ServiceStatus:
      view.status === undefined
        ? undefined
        : {
            RunningTasks: view.status.runningTasks,
            DesiredTasks: view.status.desiredTasks,
            CompletedTasks: view.status.completedTasks,
            ...(view.withRollout === true && { VacantNodes: view.status.vacantNodeIds }),
          },
    JobStatus: jobStatusToJson(service.jobStatus),
    ...(view.withRollout === true && {
      Rollout: outcomeToJson(service.rollout),
      Verdict: verdictToJson(service, view.status),
    }),
  }
}

export function outcomeToJson(outcome: Outcome | undefined): RolloutOutcome | undefined {
  if (outcome === undefined || outcome.isProvisional) return undefined
  const { state, startedAtMs, endedAtMs, reason, service, taskId, cause, remedy } = outcome
  const end = { EndedAt: timeText(endedAtMs), Reason: some(reason), Service: some(service), TaskID: some(taskId) }
  const blame = state === 'failed' && { Cause: cause, Remedy: remedy }
  return { State: state, StartedAt: timeText(startedAtMs), ...(state !== 'running' && end), ...blame }
}

function verdictToJson({ updateStatus }: Service, status: ServiceStatus | undefined): ServiceJson['Verdict'] {
  const verdict = outcomeToJson(status?.verdict)
  return verdict && { ...verdict, Wait: waitOf(updateStatus) }
}

/** The update state in Docker's words; undefined without an update. */
export function updateStateText(state: UpdateState | undefined): string | undefined {
  return state === undefined || state === 'none' ? undefined : UPDATE_STATES[state]
}

function endpointToJson(endpoint: Endpoint | undefined): NonNullable<ServiceJson['Endpoint']> {
  return {
    Spec: endpointSpecToJson(endpoint?.spec) ?? {},
    Ports: some((endpoint?.ports ?? []).map(portToJson)),
    VirtualIPs: some(
      (endpoint?.virtualIps ?? []).flatMap(({ networkId, address, address6 }) =>
        [address, ...(address6 === undefined ? [] : [address6])]
          // An address that is not allocated yet is shown by its network alone.
          .filter((each, _at, all) => each !== '' || all.length === 1)
          .map(each => ({ NetworkID: networkId, Addr: some(each) })),
      ),
    ),
  }
}

function updateStatusToJson(status: UpdateStatus | undefined): UpdateStatusJson | undefined {
  if (status === undefined || status.state === 'none') return undefined
  return {
    State: UPDATE_STATES[status.state],
    StartedAt: optionalTime(status.startedAtMs),
    CompletedAt: optionalTime(status.completedAtMs),
    Message: some(shownMessage(status)),
  }
}

/**
 * Schedules and autoscaling report through UpdateStatus, which the docker CLI prints, if they are newer than the last
 * update.
 */
function shownStatus(service: Service): UpdateStatus | undefined {
  const { updateStatus: status, autoscale } = service
  const isOver = status === undefined || status.state === 'completed' || status.state === 'rollback-completed'
  const changedAtMs = autoscale?.changedAtMs ?? 0
  const message = [autoscale?.message ?? '', autoscale?.problem ?? ''].filter(text => text !== '').join('; ')
  if (isOver && message !== '' && changedAtMs >= (status?.completedAtMs ?? 0))
    return make('UpdateStatus', { state: 'completed', startedAtMs: changedAtMs, completedAtMs: changedAtMs, message })
  return status ?? scheduleAsUpdate(service)
}

/**
 * Reports the next run of a scheduled service as its update status. This also ends the CLI's wait for tasks that may
 * have completed before it looked.
 */
function scheduleAsUpdate(service: Service): UpdateStatus | undefined {
  const { spec, schedule } = service
  const isAwaited = restartPolicyOf(spec?.task?.restart).condition === 'any' || isJobMode(serviceMode(service))
  if (schedule === undefined || isAwaited) return undefined
  const next = schedule.nextRunMs === 0 ? [] : [`next run at ${timeText(schedule.nextRunMs)}`]
  const message = [schedule.message, ...next].filter(text => text !== '').join('; ')
  const { lastRunMs } = schedule
  return make('UpdateStatus', { state: 'completed', startedAtMs: lastRunMs, completedAtMs: lastRunMs, message })
}

function jobStatusToJson(status: JobStatus | undefined): ServiceJson['JobStatus'] {
  return status === undefined
    ? undefined
    : { JobIteration: { Index: status.iteration }, LastExecution: timeText(status.lastExecutionMs) }
}

function optionalTime(atMs: number): string | undefined {
  return atMs === 0 ? undefined : timeText(atMs)
}
