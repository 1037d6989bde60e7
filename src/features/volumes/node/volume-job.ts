import type { Volume } from '../../../api/generated/objects.ts'

/**
 * Work that the state of the volumes asks of this node. It is started once for its id, aborted when the state no longer
 * asks for it, and started again after a restart of the daemon. It reports its own result to the leader.
 */
export interface VolumeJob {
  readonly id: string
  /** Ids of the trees that it builds, which are kept while it runs. */
  readonly trees?: readonly string[]
  run(signal: AbortSignal, latest: LatestVolumes): Promise<void>
}

/** The volumes of this node, as the leader last sent them. */
export interface LatestVolumes {
  /** Resolves with the first result of `find` that is not undefined, now or after a change. */
  until<T>(find: (volumes: readonly Volume[]) => T | undefined, signal: AbortSignal): Promise<T>
}

/** The jobs of one kind that these volumes ask for. Pure, and called after each change. */
export type FindJobs = (volumes: readonly Volume[]) => readonly VolumeJob[]

/** The data of volumes at one instant, in folders that nothing writes to. Disposal deletes them. */
export interface VolumeSnapshot extends AsyncDisposable {
  /** By volume id. */
  readonly paths: ReadonlyMap<string, string>
  readonly atMs: number
}

/** Runs the hooks of volumes that this node owns, and takes their snapshot while their containers are frozen. */
export type TakeSnapshot = (volumes: readonly Volume[], signal: AbortSignal) => Promise<VolumeSnapshot>

/** Folders beside the node's volumes in which transfers and restores build data. */
export interface TreeFolders {
  /** Creates the tree's folder if it is missing, and returns its path. */
  open(volumeId: string, treeId: string): Promise<string>
  /** Flushes the tree to disk and marks it as complete: only then can it become a volume's data. */
  complete(volumeId: string, treeId: string): Promise<void>
}
