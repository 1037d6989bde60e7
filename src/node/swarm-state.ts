import type { ClusterSpec, NodeAvailability, NodeRole } from '../api/generated/specs.ts'

/** This host's stored membership: swarm/state.json. */
export interface SwarmState {
  readonly nodeId: string
  readonly clusterId: string
  readonly role: NodeRole
  /** host:port on which a manager on this host listens. */
  readonly listenAddress: string
  /** host:port at which others reach this host's manager. */
  readonly advertiseAddress: string
  /**
   * The last interface of the advertised address, used to follow address changes. Absent: it was never local, as behind
   * a router.
   */
  readonly advertiseInterface?: string
  /** IP of this host for container traffic. */
  readonly dataAddress: string
  readonly availability: NodeAvailability
  /** Last known addresses of managers. */
  readonly managers: readonly { readonly nodeId: string; readonly addr: string }[]
  /** True until the first manager has committed the initial state. Before that, the cluster does not exist. */
  readonly isFounding?: boolean
}

/** Whether a value from disk is a valid membership. */
export function isSwarmState(value: unknown): value is SwarmState {
  if (typeof value !== 'object' || value === null) return false
  const state = value as Partial<Record<keyof SwarmState, unknown>>
  const texts: readonly (keyof SwarmState)[] = [
    'nodeId',
    'clusterId',
    'listenAddress',
    'advertiseAddress',
    'dataAddress',
    'availability',
  ]
  return (
    texts.every(name => typeof state[name] === 'string') &&
    (state.role === 'manager' || state.role === 'worker') &&
    Array.isArray(state.managers) &&
    state.managers.every((peer: { readonly addr?: unknown } | null) => typeof peer?.addr === 'string')
  )
}

/** Limit for additional contacts, the largest number of managers. */
const CONTACTS_MAX = 16

/**
 * Puts the addresses of managers that responded or may exist first, and drops outdated ones of those that responded.
 */
export function withContacts(
  state: SwarmState,
  contacts: readonly { readonly nodeId: string; readonly addr: string }[],
): SwarmState {
  const isNew = ({ nodeId, addr }: { readonly nodeId: string; readonly addr: string }): boolean =>
    !contacts.some(contact => contact.addr === addr || (nodeId !== '' && contact.nodeId === nodeId))
  return {
    ...state,
    managers: [...contacts.map(({ nodeId, addr }) => ({ nodeId, addr })), ...state.managers.filter(isNew)].slice(
      0,
      CONTACTS_MAX,
    ),
  }
}

export interface ClusterBootstrap {
  readonly rootCertPem: string
  readonly rootKeyPem: string
  readonly workerToken: string
  readonly managerToken: string
  /** Empty without autolock. */
  readonly unlockKey: string
  readonly addressPool: readonly string[]
  readonly subnetSize: number
  readonly dataPathPort: number
  /** The first manager advertises an IPv6 address. */
  readonly hasIpv6?: boolean
  readonly spec: ClusterSpec
  readonly availability: NodeAvailability
}
