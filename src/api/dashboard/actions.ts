/**
 * Bodies of narrow changes that need no spec, so that the role `operator` can be allowed to make them:
 *
 *     POST /shoal/services/{id}/scale
 *     POST /shoal/services/{id}/pause, /resume, /rollback, /restart
 *     POST /shoal/nodes/{id}/availability
 */
export interface ActionRequest {
  /** The object version that the user saw. The request fails if the spec has changed since. Absent: no check. */
  readonly Version?: number
}

export interface ScaleRequest extends ActionRequest {
  readonly Replicas: number
}

/** `last-good`: the last spec that ran well, with the present number of replicas. */
export type RollbackTarget = 'previous' | 'last-good'

export interface RollbackRequest extends ActionRequest {
  /** Absent: `previous`. */
  readonly To?: RollbackTarget
}

export interface AvailabilityRequest extends ActionRequest {
  readonly Availability: 'active' | 'pause' | 'drain'
}

/** Answer of `GET /shoal/stacks/{name}/file`: a Compose file made from the specs that run. */
export interface StackFile {
  readonly File: string
}

/** Body of `POST /shoal/stacks/{name}/file`. The answer is a `StackDeployed`; with `?plan=1` a `StackPlan`. */
export interface StackFileRequest {
  readonly File: string
  readonly Prune?: boolean
  readonly PlanID?: string
  readonly OnFailure?: 'rollback' | 'rollback-or-remove'
}
