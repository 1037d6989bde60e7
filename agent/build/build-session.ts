import type { BuildRequest, KnownFiles } from '../../src/api/engine/build-request.ts'
import type { BuilderParts } from '../engine/builder-parts.ts'
import type { ImageStore } from '../engine/image/image-store.ts'
import type { BuildArguments } from '../dockerfile/build-arguments.ts'
import type { BuildCache } from './classic/build-cache.ts'
import type { CacheMounts } from './run/cache-mounts.ts'
import { StepRoot } from './step-root.ts'
import type { LayerChecksums } from './copy/layer-checksums.ts'

/** State shared by all steps of one build. */
export interface BuildSession {
  readonly parts: BuilderParts
  readonly request: BuildRequest
  readonly caches: CacheMounts
  readonly cache: BuildCache
  readonly args: BuildArguments
  /** The escape character: "\\" or "`". */
  readonly escape: string
  /** Root of the unpacked build context. */
  readonly contextRoot: string
  readonly contextIndex: KnownFiles | undefined
  readonly layerChecksums: LayerChecksums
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
export async function openStep({ parts, token, next }: BuildSession, layers: readonly string[]): Promise<StepRoot> {
  const { snapshotter, store } = parts
  return await StepRoot.open(`${token}-${next()}`, directoriesOf(store, layers), {
    snapshotter,
    layers: store.layers,
  })
}
