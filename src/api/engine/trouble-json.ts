/** Shoal's extension of the Engine API for troubles: `GET /shoal/troubles`. Times are RFC 3339. */
import { AWAITING_RESTART } from '../swarm/status-messages.ts'

export interface TroubleJson {
  /** "KIND/KEY". Stable while the trouble lasts, and the same if it recurs. */
  readonly ID: string
  /** The kinds are listed in docs/reference/monitoring.md. */
  readonly Kind: string
  readonly Severity: 'warning' | 'critical'
  /** `Type`: cluster, node, service, stack, volume, secret, channel, container or host (name). `ID` may be empty. */
  readonly Subject: { readonly Type: string; readonly ID: string; readonly Name: string }
  readonly Since: string
  readonly Title: string
  readonly Cause: string
  readonly Remedy: string
  /** The trouble reports a past event, such as a rollback, and expires after some hours. */
  readonly IsEvent: boolean
  /** A task that shows the trouble. */
  readonly TaskID?: string
}

/** What may explain a slow service, but is no trouble: a throttled service, or a node whose CPUs stay busy. */
export interface TroubleNoteJson {
  readonly Subject: TroubleJson['Subject']
  readonly Text: string
}

export interface ClusterCountsJson {
  readonly Nodes: number
  readonly ReadyNodes: number
  readonly Managers: number
  readonly ReachableManagers: number
  readonly Services: number
  readonly RunningTasks: number
  /** The leader's host name; empty if there is none. */
  readonly Leader: string
  /** Advice about the cluster's settings that does not count as a trouble. */
  readonly Note?: string
  /** Which data has no backup. */
  readonly BackupNote?: string
}

export interface TroublesJson {
  /**
   * The responding host's role. Workers and standalone hosts know only their own troubles. It is unknown while the
   * daemon waits for the disk of its data root.
   */
  readonly Role: 'manager' | 'worker' | 'standalone' | 'unknown'
  /** Only from a manager, and not for deployers. */
  readonly Cluster?: ClusterCountsJson
  /** Only for a deployer: its stacks, to which the answer is limited. */
  readonly Stacks?: readonly string[]
  /** Absent if there are none. */
  readonly Notes?: readonly TroubleNoteJson[]
  /** Sorted so that causes come before their effects. */
  readonly Troubles: readonly TroubleJson[]
  /** What is detected, but has not lasted long enough to be among `Troubles`. Absent if there is nothing. */
  readonly Pending?: readonly TroubleJson[]
  /** The number of troubles left out because of the list's size limit. */
  readonly Omitted: number
  /** A new leader is still checking the cluster, so the list may be incomplete. */
  readonly Incomplete?: boolean
}

/** Whether the answer shows that all is well, which an empty list of troubles alone does not. */
export function isAllClear({ Troubles, Pending = [], Incomplete, Cluster }: TroublesJson): boolean {
  if (Troubles.length + Pending.length > 0 || Incomplete === true) return false
  if (Cluster === undefined) return true
  // A node without its daemon still counts as ready, but reports nothing.
  const isRestarting = Cluster.Note?.startsWith(AWAITING_RESTART) === true
  return !isRestarting && Cluster.ReadyNodes === Cluster.Nodes && Cluster.ReachableManagers === Cluster.Managers
}
