import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Secret, Task } from '../../src/api/generated/objects.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'

/** The HTTP ingress of this host. */
export interface IngressProxy {
  /** Serves the routes of the ingress network's table; resolves when requests go only to the tasks that it lists. */
  apply(table: NetworkTable, secrets: ReadonlyMap<string, Secret>): Promise<void>
  /** Called when the HTTP ingress has been turned off, or the given network is about to be removed. */
  stop(networkId?: string): Promise<void>
}

/**
 * Guards the sticky volumes of tasks; see src/features/volumes/node. Both methods throw `volume-not-ready` while the
 * task must wait, and other errors if it cannot run here.
 */
export interface VolumeGate {
  /** Populates the task's volumes with their data. @param labelsOf labels for a volume that does not exist yet */
  prepare(task: Task, labelsOf: (name: string) => Labels, signal: AbortSignal): Promise<void>
  /** Resolves if the container may start now, with a warning if there is one. */
  admit(task: Task, containerId: string, signal: AbortSignal): Promise<string | undefined>
}
