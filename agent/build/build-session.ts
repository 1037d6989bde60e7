import type { BuildRequest } from '../../src/api/engine/build-request.ts'
import type { MappedFolders } from '../engine/files/mapped-folders.ts'
import type { BuilderParts } from '../engine/builder-parts.ts'
import type { ImageStore } from '../engine/image/image-store.ts'
import type { CacheMounts } from './run/cache-mounts.ts'
import { StepRoot } from './step-root.ts'
import type { KeptDownloads } from './copy/kept-downloads.ts'
import type { LayerChecksums } from './copy/layer-checksums.ts'

/** State shared by all steps of one build. */
export interface BuildSession {
  readonly parts: BuilderParts
  readonly request: BuildRequest
  readonly caches: CacheMounts
  readonly layerChecksums: LayerChecksums
  readonly downloads: KeptDownloads
  /** Scratch directory on the host; each step may create its own folder in it. */
  readonly scratch: string
  /** Prefix of the names of the build's containers and snapshots. */
  readonly token: string
  /** Aborts when the build is cancelled. */
  readonly signal: AbortSignal
  /** Returns a number that is unique within the build. */
  readonly next: () => number
}

/** Directories of layers. */
export function directoriesOf(store: ImageStore, layers: readonly string[]): readonly string[] {
  return layers.map(id => store.layers.directory(id))
}

/**
 * A writable root file system on top of layers (ids, bottom first), for steps that run no process. The caller disposes
 * it.
 */
export function openStep(session: BuildSession, layers: readonly string[]): Promise<StepRoot> {
  return openDirectories(session, directoriesOf(session.parts.store, layers))
}

/** The same on top of directories. @param mapped shows them with the owners that containers see */
export function openDirectories(
  { parts: { snapshotter, store }, token, next }: BuildSession,
  directories: readonly string[],
  mapped?: MappedFolders,
): Promise<StepRoot> {
  return StepRoot.open(`${token}-${next()}`, directories, { snapshotter, layers: store.layers }, mapped)
}
