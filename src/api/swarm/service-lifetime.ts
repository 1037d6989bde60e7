/** Which services are meant to keep running, and which may finish. */
import { restartPolicyOf } from './defaults.ts'
import { isRouted } from './http/read-http-routes.ts'
import type { Service } from '../generated/objects.ts'
import { isJobMode, serviceMode } from './task-state.ts'

/** Whether the service's tasks are meant to exit: it is a job, or is scheduled and does not always restart them. */
export function hasRuns(service: Service): boolean {
  if (isJobMode(serviceMode(service))) return true
  return service.schedule !== undefined && restartPolicyOf(service.spec?.task?.restart).condition !== 'any'
}

/**
 * Whether a task that exits with 0 has finished its work, as a migration does. The restart policy alone cannot tell,
 * because servers use `on-failure` too. A published port, an HTTP route or a health check marks a server.
 */
export function mayComplete(service: Service): boolean {
  if (hasRuns(service)) return true
  const { task, endpoint, annotations } = service.spec ?? {}
  if (restartPolicyOf(task?.restart).condition === 'any') return false
  const [check = 'NONE'] = task?.container?.healthcheck?.test ?? []
  return check === 'NONE' && (endpoint?.ports.length ?? 0) === 0 && !isRouted(annotations?.labels ?? {})
}
