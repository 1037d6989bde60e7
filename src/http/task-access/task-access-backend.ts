import type { NodeConnection } from './output-error.ts'

/** A container reference, or a node id. */
export type Target = { readonly ref: string } | { readonly nodeId: string }

/** Access to containers of tasks on other nodes. */
export interface TaskAccessBackend {
  /** This host as a node; undefined when it is no manager. */
  self(): { readonly nodeId: string; readonly hostname: string } | undefined
  /** Whether a reference matches one or more containers of this host. Called before each request for a container. */
  isLocal(ref: string): boolean
  /** Whether a reference is the full id or name of a container on this host. */
  isExact(ref: string): boolean
  /**
   * Opens a connection to the Engine API of the target's node, for one request. Undefined when the target does not
   * exist, or this host is no manager.
   * @throws ShoalError `node-unreachable` (unavailable)
   */
  find(target: Target, signal: AbortSignal): Promise<TargetLocation | undefined>
}

export interface TargetLocation {
  readonly nodeId: string
  readonly hostname: string
  /** Empty when the target was a node. */
  readonly containerId: string
  /** Undefined: the target is on this host. */
  readonly connection: NodeConnection | undefined
}
