import type { BuildMessage, BuildRequest, KnownFiles } from '../../../src/api/engine/build-request.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import type { StageConfig } from '../../dockerfile/metadata.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { BuildSession } from '../build-session.ts'
import type { Dialect } from '../dialect.ts'

/** The context in which an instruction is interpreted. */
export interface Scope {
  readonly stage: StageConfig
  /** Later instructions mutate the arguments, so an operation may read them only while it is being created. */
  readonly args: BuildArguments
  /** The escape character: "\\" or "`". */
  readonly escape: string
  readonly dialect: Dialect
  readonly request: BuildRequest
  /** The stage's CPU architecture, such as "arm64". */
  readonly architecture: string
}

/** An instruction that may change files, with its variables expanded. Making one reads no file. */
export interface Operation {
  /** The image's history entry in BuildKit's format. */
  readonly history: string
  /** Everything that the operation reads outside its own stage. The client sends no other files. */
  readonly inputs: readonly Input[]
  /**
   * Reads what the step's cache key depends on, such as checksums of source files, without running the step.
   * @param sources opens the files of `inputs`
   */
  prepare(session: BuildSession, sources: Sources): Promise<PreparedStep>
}

export interface Input {
  /** A stage by number or name, a named context or an image; undefined for the build context. */
  readonly from: string | undefined
  /** The paths as written in the Dockerfile, possibly with wildcards. */
  readonly paths: readonly string[]
}

export type Sources = (from: string | undefined) => Promise<SourceFiles>

/** Files of a stage, an image or a folder. */
export interface SourceFiles {
  /** Layers, bottom first, or the one folder. */
  readonly directories: readonly string[]
  /** Cache key of the layers; undefined for a folder, which must be checksummed instead. */
  readonly key: string | undefined
  readonly index?: KnownFiles | undefined
}

/** An operation whose inputs are known. Dispose releases them. */
export interface PreparedStep extends AsyncDisposable {
  /** The cache key's inputs: everything that the result depends on, except the lower layers and the dialect. */
  readonly facts: readonly unknown[]
  /** The step runs on an empty file system, and its layer fits on any other: `COPY --link`. */
  readonly isLinked: boolean
  /** The image's history entry in the classic builder's format. */
  readonly createdBy: string
  /** Whether `createdBy` and the configuration fully identify the step, so that an image's history can be its cache. */
  readonly isToldByHistory: boolean
  /** @returns its layer; undefined when no file changed */
  run(below: FilesBelow, onMessage: OnMessage): Promise<Layer | undefined>
}

export interface FilesBelow {
  /** Layer ids, bottom first. */
  readonly layers: readonly string[]
  /** Image of these layers, when there is one; else ''. */
  readonly imageId: string
}

/** Receives a step's message. Resolves when it is ready for the next one (backpressure). */
export type OnMessage = (message: BuildMessage) => Promise<void>
