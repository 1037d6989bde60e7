import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Secret, Task, TaskStatus } from '../../src/api/generated/objects.ts'
import type { Labels } from '../../src/api/swarm/labels/label-values.ts'

/** The HTTP ingress of this host. */
export interface IngressProxy {
  /** Serves the routes of the ingress network's table; resolves when requests go only to the tasks that it lists. */
  apply(table: NetworkTable, secrets: ReadonlyMap<string, Secret>): Promise<void>
  /** Called when the HTTP ingress has been turned off, or the given network is about to be removed. */
  stop(networkId?: string): Promise<void>
}

/** For a task's status: the id of its assets, if it has any, and what is wrong with its label. */
export type AssetReport = Pick<TaskStatus, 'assets' | 'warning'>

/** The scripts, styles and images of tasks, which the HTTP ingress keeps across deployments. */
export interface TaskAssets {
  /**
   * Takes a table of the ingress network, before the proxy does. Resolves when the proxy has the assets of starting
   * tasks, or after some seconds. Never rejects.
   */
  follow(table: NetworkTable): Promise<void>
  /** Collects the assets of a task that is about to serve beside others. @returns their id, for the task's status */
  beforeServing(task: Task, container: ContainerInspectResponse, signal: AbortSignal): Promise<string | undefined>
  /** Reports a running task's assets, and again when its labels change them. Ends only by the signal. */
  whileRunning(
    task: Task,
    container: ContainerInspectResponse,
    report: (outcome: AssetReport) => Promise<void>,
    signal: AbortSignal,
  ): Promise<void>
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
