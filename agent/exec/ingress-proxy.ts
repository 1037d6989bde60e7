import type { NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Secret } from '../../src/api/generated/objects.ts'

/** The HTTP ingress of this host. */
export interface IngressProxy {
  /** Serves the routes of the ingress network's table; resolves when requests go only to the tasks that it lists. */
  apply(table: NetworkTable, secrets: ReadonlyMap<string, Secret>): Promise<void>
  /** Called when the HTTP ingress has been turned off, or the given network is about to be removed. */
  stop(networkId?: string): Promise<void>
}
