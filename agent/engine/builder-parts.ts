import type { Clock } from '../../src/base/clock.ts'
import type { Random } from '../../src/base/random.ts'
import type { Kernel } from '../kernel/kernel.ts'
import type { Builder, Containers, Images } from './engine.ts'
import type { MappedFolders } from './files/mapped-folders.ts'
import type { ImageStore } from './image/image-store.ts'
import type { Repositories } from './registry/repositories.ts'
import type { Snapshotter } from './snapshot/snapshotter.ts'
import type { StepExecutor } from './step/step-executor.ts'
import type { StepLimits } from './step/step-limits.ts'

/**
 * An image builder on top of this engine. The engine does not remove images that running builds use, and calls
 * restore() after restoring its own state.
 */
export interface EngineBuilder extends Builder {
  /** Name of a running build that uses this image, if any. */
  userOf(imageId: string): string | undefined
  /** When the oldest running build began; undefined if none runs. */
  readonly busySinceMs: number | undefined
  /** Removes leftovers of builds that were interrupted by the daemon's end. */
  restore(): Promise<void>
}

export interface BuilderParts {
  readonly containers: Containers
  readonly steps: Pick<StepExecutor, 'run'>
  readonly stepLimits: Pick<StepLimits, 'admit'>
  /** Folders with CDI specifications. */
  readonly deviceFolders: readonly string[]
  readonly images: Images
  readonly registry: Repositories
  readonly store: ImageStore
  readonly snapshotter: Snapshotter
  readonly kernel: Pick<Kernel, 'mounts' | 'processes'>
  readonly clock: Clock
  readonly random: Random
  /** "amd64" or "arm64". */
  readonly architecture: string
  /** The builder's own data folder. */
  readonly root: string
  /** ID-mapped views of the engine's folders, as containers see them; undefined without userns-remap. */
  readonly mapped?: MappedFolders | undefined
}
