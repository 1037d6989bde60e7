import type { Volume } from './engine-json.ts'

/** Shoal extension: sticky volumes under /shoal/volumes. Times are RFC 3339, nodes are host names. */

export interface VolumeCopyJson {
  readonly Node: string
  /** The point in time that the copy's data is from. */
  readonly Time: string
  readonly Bytes: number
}

export interface VolumeTransferJson {
  readonly ID: string
  readonly To: string
  /** `copying`: the volume's tasks still run. `stopping`: they are being stopped. `finishing`: they have stopped. */
  readonly Phase: 'copying' | 'stopping' | 'finishing'
  readonly StartedAt: string
  /** Absent until the target node has reported. `Bytes` counts only the current copy pass. */
  readonly Progress?: {
    readonly Pass: number
    readonly Bytes: number
    readonly TotalBytes: number
    readonly BytesPerSecond: number
  }
}

export interface StickyVolumeJson {
  readonly ID: string
  readonly Name: string
  readonly Node: string
  readonly NodeID: string
  /** here: on its node. away: that node is down. lost: the node was removed, or lacks the data. */
  readonly State: 'here' | 'moving' | 'away' | 'lost'
  /** The generation of the volume's data. It grows whenever other data takes over, as after a move. */
  readonly Epoch: number
  /** Made for a further replica; scaling down and new services prefer the primary volume of its name. */
  readonly Secondary?: boolean
  /** The volume's services that still exist. */
  readonly Services: readonly string[]
  readonly Labels: Readonly<Record<string, string>>
  readonly Copies: readonly VolumeCopyJson[]
  readonly Move?: VolumeTransferJson
  readonly Copying?: VolumeTransferJson
  /** Why the last move failed, leaving the volume on its original node. */
  readonly MoveFailure?: { readonly ID: string; readonly Message: string; readonly Time: string }
  /**
   * How the data of the current `Epoch` took over, and what was lost then. `PauseMs` is the time from stopping the
   * tasks to switching to that data.
   */
  readonly Origin?: { readonly Message: string; readonly Time: string; readonly PauseMs: number }
  /**
   * The last failover, in which the volume continued without its newest data. `CopyTime` is the time of the copy that
   * was used; absent if the volume started empty. Once node `From` is back, `Unused` lists the data left there under
   * the name `SetAsideAs`.
   */
  readonly Failover?: Readonly<{ Time: string; CopyTime?: string; From: string; SetAsideAs: string }>
  /** Why the data cannot be moved off its drained node. */
  readonly Stuck?: string
  /** The volume that a user has chosen as the data source. Set until the node has adopted it. */
  readonly Source?: string
  /** After a move or restore, until its node has put the data in place. Tasks wait for that. */
  readonly Installing?: boolean
  /** The volume has moved, and its tasks are not running yet. */
  readonly Restarting?: boolean
  /** What a user should know or do. */
  readonly Problem?: string
}

export interface StickyVolumeList {
  readonly Volumes: readonly StickyVolumeJson[]
  /** Untracked volumes of services from an older Shoal version, which would start empty on another node. */
  readonly Loose: readonly { readonly Service: string; readonly Name: string }[]
  /**
   * Data that no service uses. `Of` is its original volume. Data that was set aside has `Expires`: a time or `never`.
   */
  readonly Unused?: readonly Readonly<{ Name: string; Of: string; Node: string; Expires?: string }>[]
  /** Volumes whose tasks wait until a user chooses which data to use. */
  readonly Undecided?: readonly { readonly Name: string; readonly Problem: string }[]
}

export const MOVE_ACTIONS = ['live', 'from-copy', 'empty', 'cancel', 'forget'] as const

export interface MoveVolumeJson {
  /** The node that has the volume; needed if several have one of that name. */
  readonly From?: string | undefined
  /** Absent: the managers choose. */
  readonly To?: string | undefined
  /** Default: live. */
  readonly Action?: (typeof MOVE_ACTIONS)[number]
  /** Confirms that the volume's node, which is down, is really powered off. */
  readonly Force?: boolean
}

export interface UseVolumeJson {
  readonly Node: string
  /** The volume on that node that has the data. Default: the one of the same name. */
  readonly Source?: string | undefined
  /** Start without data. */
  readonly Empty?: boolean
  /** Confirms that the volume's current node, which is down, is really powered off. */
  readonly Force?: boolean
}

declare module './answers.ts' {
  interface Answers {
    'GET /shoal/volumes': StickyVolumeList
    'GET /shoal/volumes/{name}': Volume
    'PUT /shoal/volumes/{name}': void
    'DELETE /shoal/volumes/{name}': void
    'POST /shoal/volumes/{name}/move': StickyVolumeList
    'POST /shoal/volumes/{name}/use': StickyVolumeList
  }
}
