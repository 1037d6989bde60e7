/** Shoal extension: programs of the hosts that listen on ports which Shoal has taken, or is about to take. */
import type { ServiceSpec } from './swarm-json.ts'

/** A port that Shoal's rules forward. */
export interface TakenPort {
  readonly protocol: string
  readonly port: number
  /** An address of the host. 0.0.0.0 and :: mean all of that family. */
  readonly address: string
  /** Who gets the connections, for messages. */
  readonly owner: string
}

export interface PortConflict extends Omit<TakenPort, 'address'> {
  /** The name of the process that listens; empty if it was not found. */
  readonly program: string
}

export const INGRESS_OWNER = 'the HTTP ingress'

export function serviceOwner(name: string): string {
  return name === '' ? 'the service' : `service ${name}`
}

/** Body of POST /shoal/ports/check: a change of the cluster that may take ports. */
export interface PortCheckRequest {
  readonly Services?: readonly ServiceSpec[] | null
  /** `To` is `previous` or `last-good`. */
  readonly Rollback?: { readonly Service?: string; readonly To?: string } | null
  /** All labels of the swarm after the change. */
  readonly SwarmLabels?: Readonly<Record<string, string>> | null
  /** A node, with all its labels after the change. */
  readonly Node?: { readonly ID?: string; readonly Labels?: Readonly<Record<string, string>> | null } | null
}

/** Body of POST /shoal/ports/check-host: the swarm that this host is about to join, or else to found. */
export interface HostPortCheckRequest {
  readonly RemoteAddr?: string
  readonly JoinToken?: string
  /** The labels of the swarm to found. */
  readonly SwarmLabels?: Readonly<Record<string, string>> | null
}

export interface PortCheckJson {
  readonly Conflicts: readonly PortConflictJson[]
  /** Host names of the nodes that would take ports, but are down, too old or silent. */
  readonly Unchecked: readonly string[]
}

export interface PortConflictJson {
  readonly Protocol: string
  readonly Port: number
  readonly Owner: string
  readonly Program: string
  /** Host names. */
  readonly Nodes: readonly string[]
}
