import type { HttpRoute } from './http/http-route.ts'
import { middlewareNames } from './http/route-parts.ts'
import type { Service } from '../generated/objects.ts'
import { updateLabelsOf } from './labels/update-labels.ts'
import { waitOf } from './update-messages.ts'

/** Whether an update or a rollback of the service is running or paused. */
export function hasUnfinishedUpdate({ updateStatus }: Service): boolean {
  return ['updating', 'paused', 'rollback-started', 'rollback-paused'].includes(updateStatus?.state ?? 'none')
}

/** Whether an update or a rollback is running, and not paused. */
export function isRolling({ updateStatus }: Service): boolean {
  return updateStatus?.state === 'updating' || updateStatus?.state === 'rollback-started'
}

/** Whether an update or a rollback is paused because it has failed, rather than on request. */
export function hasFailedUpdate({ updateStatus }: Service): boolean {
  return updateStatus?.state.endsWith('paused') === true && updateStatus.pausedByUser !== true
}

/** Whether the service is being updated to a new version: not rolled back, neither alone nor with its stack. */
export function isMovingForward({ updateStatus, specVersion, restoredSpecVersion }: Service): boolean {
  return updateStatus?.state === 'updating' && restoredSpecVersion !== specVersion
}

/** Whether the update is paused by the label `shoal.update.pause-after`, so nobody has approved its version yet. */
export function awaitsApproval({ updateStatus }: Service): boolean {
  return updateStatus?.state === 'paused' && waitOf(updateStatus) === 'approval'
}

/**
 * Whether the running update is judged by the responses of the service's tasks through the HTTP ingress.
 * @param routes the routes that the ingress serves for the service
 */
export function checksResponses(service: Service, routes: readonly HttpRoute[]): boolean {
  return (
    routes.length > 0 &&
    isMovingForward(service) &&
    // `isAccepted`: a user has resumed the update despite its failing tasks.
    service.updateStatus?.responses?.isAccepted !== true &&
    updateLabelsOf(service.spec?.annotations).checksResponses &&
    !routes.some(route => middlewareNames(route).includes('maintenance'))
  )
}
