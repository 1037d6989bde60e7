/** Shoal's extension of the Engine API for troubles: `GET /shoal/troubles`. Times are RFC 3339. */

export interface TroubleJson {
  /** "KIND/KEY". It stays while the trouble lasts, and is the same when it comes back. */
  readonly ID: string
  /** docs/reference/monitoring.md lists them. */
  readonly Kind: string
  readonly Severity: 'warning' | 'critical'
  /** `Type`: cluster, node, service, stack, volume, secret, channel, container or host (name). `ID` may be empty. */
  readonly Subject: { readonly Type: string; readonly ID: string; readonly Name: string }
  readonly Since: string
  readonly Title: string
  readonly Cause: string
  readonly Remedy: string
  /** It reports what has happened, such as a rollback, and ends after some hours. */
  readonly IsEvent: boolean
  /** A task that shows the trouble. */
  readonly TaskID?: string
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
  /** Advice about the cluster's settings, which is no trouble. */
  readonly Note?: string
  /** Which data has no backup. */
  readonly BackupNote?: string
}

export interface TroublesJson {
  /** Of the host that answers. A worker and a host outside a cluster know only their own troubles. */
  readonly Role: 'manager' | 'worker' | 'standalone'
  /** Only from a manager. */
  readonly Cluster?: ClusterCountsJson
  /** Causes before their effects. */
  readonly Troubles: readonly TroubleJson[]
  /** Troubles beyond the limit of the list. */
  readonly Omitted: number
  /** A new leader is still checking the cluster, so the list may be incomplete. */
  readonly Incomplete?: boolean
}
