import type { MappedFolders } from '../files/mapped-folders.ts'

/**
 * Creates container root file systems from image layers. Implementations: OverlaySnapshotter, and CopySnapshotter for
 * tests (unprivileged, slow). Layers are immutable directories; a snapshot holds one container's writes.
 */
export interface Snapshotter {
  readonly driver: string
  /**
   * Creates a snapshot on top of these layer directories (bottom first); durable. No-op if it exists.
   * @param options.isVolatile it is mounted once, and its writes need not survive a power failure
   */
  prepare(id: string, layers: readonly string[], options?: { readonly isVolatile: boolean }): Promise<void>
  /**
   * Mounts the root file system and returns its path, with owners as `mapped` shows them. No-op if it is mounted.
   * @param options.isMappedAnew the last run had other owners: waits until its mount is no longer borrowed
   * @throws `too-many-layers`, `mount-failed`
   */
  mount(
    id: string,
    layers: readonly string[],
    mapped?: MappedFolders,
    options?: { readonly isMappedAnew?: boolean },
  ): Promise<string>
  /** Idempotent. A borrowed root file system stays mounted until it is disposed. */
  unmount(id: string): Promise<void>
  /**
   * Mounts the root file system for access from the host, whether the container runs or not, until it is disposed.
   * `mapped` must equal that of the container's run, since both share one mount.
   */
  borrow(id: string, layers: readonly string[], mapped?: MappedFolders): Promise<BorrowedSnapshot>
  /** Unmounts and deletes; idempotent. */
  remove(id: string): Promise<void>
  /** After a crash: deletes all other snapshots, and unmounts those that are not in `running`. */
  retain(ids: ReadonlySet<string>, running: ReadonlySet<string>): Promise<void>
  /** Paths of the snapshot's directories, for docker inspect. */
  directories(id: string, layers: readonly string[]): Readonly<Record<string, string>>
  /** Size of the container's writes. */
  sizeBytes(id: string): Promise<number>
  /** The directory with the container's writes, in the driver's format; undefined when the driver keeps none. */
  changesDirectory(id: string): string | undefined
}

export interface BorrowedSnapshot extends AsyncDisposable {
  readonly root: string
}
