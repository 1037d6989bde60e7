import { restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import { lastGoodAfterRestart } from '../../src/api/swarm/last-good.ts'
import type { ScheduleStatus, Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { isJobMode, serviceMode } from '../../src/api/swarm/task-state.ts'
import { nextSpecVersion } from '../store/spec-version.ts'

/**
 * The service with a new run, which equals a forced update: the next iteration of a job, else new tasks with the
 * configured number of replicas (D-890).
 */
export function startRun(service: Service, replicas: number, nowMs: number): Service {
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

/** The schedule status after a run has started. The tasks of a service whose runs end are replaced at once. */
export function noteRun(status: ScheduleStatus, service: Service, nowMs: number): ScheduleStatus {
  return {
    ...status,
    lastRunMs: nowMs,
    runVersion: isMeantToEnd(service.spec) ? service.specVersion : 0,
    message: '',
  }
}

/** Whether the restart policy leaves completed tasks alone. */
export function isMeantToEnd(spec: ServiceSpec | undefined): boolean {
  return restartPolicyOf(spec?.task?.restart).condition !== 'any'
}
