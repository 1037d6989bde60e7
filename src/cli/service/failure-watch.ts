import type { Service } from '../../api/engine/swarm-json.ts'
import type { CliContext } from '../cli-context.ts'
import {
  describeTaskEnd,
  hasFailed,
  lastUpdatedTask,
  type ServiceFailure,
  type ServiceProgress,
} from './service-progress.ts'

/** Tracks how long services have been failing: some failures are temporary, and count only after a while. */
export class FailureWatch {
  readonly #sinceMs = new Map<string, number>()

  /** @returns the service's failure, once it has lasted for its `afterMs` */
  check({ name, failure }: ServiceProgress, nowMs: number): ServiceFailure | undefined {
    if (failure === undefined) {
      this.#sinceMs.delete(name)
      return undefined
    }
    const sinceMs = this.#sinceMs.get(name) ?? nowMs
    this.#sinceMs.set(name, sinceMs)
    return nowMs - sinceMs >= failure.afterMs ? failure : undefined
  }
}

/** Adds the failed task that caused a rollback. It is fetched separately, because its spec is no longer current. */
export async function withCause(
  context: CliContext,
  service: Service | undefined,
  failure: ServiceFailure,
): Promise<ServiceFailure> {
  if (service?.UpdateStatus?.State !== 'rollback_completed' || failure.taskId !== undefined) return failure
  const filters = JSON.stringify({ service: [service.ID] })
  const tasks = await context.api().get('/tasks', { filters })
  const beganMs = Date.parse(service.UpdateStatus.StartedAt ?? '')
  const failed = tasks.filter(task => hasFailed(service, task) && Date.parse(task.CreatedAt ?? '') >= beganMs)
  const last = lastUpdatedTask(failed)
  if (last?.ID === undefined) return failure
  const [what] = failure.reason.split(':')
  return { ...failure, reason: `${what}: ${describeTaskEnd(service, last, failed.length)}`, taskId: last.ID }
}
