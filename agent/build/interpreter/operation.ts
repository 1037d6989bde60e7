import type { BuildMessage, BuildRequest, KnownFiles } from '../../../src/api/engine/build-request.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import type { StageConfig } from '../../dockerfile/metadata.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import type { BuildSession } from '../build-session.ts'
import type { Dialect } from '../dialect.ts'

/** What an instruction is interpreted with. */
export interface Scope {
  readonly stage: StageConfig
  /** Later instructions change them, so an operation reads them only while it is made. */
  readonly args: BuildArguments
  /** The escape character: "\\" or "`". */
  readonly escape: string
  readonly dialect: Dialect
  readonly request: BuildRequest
  /** Of the stage's programs, such as "arm64". */
  readonly architecture: string
}

/** An instruction that may change files, with its variables expanded. Making one reads no file. */
export interface Operation {
  /** Its entry in the image's history, in BuildKit's words. */
  readonly history: string
  /** Everything that it reads beside its own stage. A client sends no other files. */
  readonly inputs: readonly Input[]
  /** Reads what the result depends on. @param sources has the files of `inputs` */
  prepare(session: BuildSession, sources: Sources): Promise<PreparedStep>
}

export interface Input {
  /** A stage by number or name, a named context or an image; undefined for the build context. */
  readonly from: string | undefined
  /** As written, also with wildcards. */
  readonly paths: readonly string[]
}

export type Sources = (from: string | undefined) => Promise<SourceFiles>

/** Files of a stage, an image or a folder. */
export interface SourceFiles {
  /** Layers, bottom first, or the one folder. */
  readonly directories: readonly string[]
  /** Cache key of the layers; undefined for a folder, where only the contents tell. */
  readonly key: string | undefined
  readonly index?: KnownFiles | undefined
}

/** An operation whose inputs are known. Dispose releases them. */
export interface PreparedStep extends AsyncDisposable {
  /** Everything that the result depends on, beside the files below and the dialect. It makes the cache key. */
  readonly facts: readonly unknown[]
  /** The step runs on an empty file system, and its layer fits on any other: `COPY --link`. */
  readonly isLinked: boolean
  /** Its entry in the image's history, in the classic builder's words. */
  readonly createdBy: string
  /** `createdBy` and the configuration tell all that matters, so the history of an image can serve as its cache. */
  readonly isToldByHistory: boolean
  /** @returns its layer; undefined when no file changed */
  run(below: FilesBelow, onMessage: OnMessage): Promise<Layer | undefined>
}

export interface FilesBelow {
  /** Ids, bottom first. */
  readonly layers: readonly string[]
  /** Image of these layers, when there is one; else ''. */
  readonly imageId: string
}

/** Takes a message of a step. Resolves when there is room for the next one. */
export type OnMessage = (message: BuildMessage) => Promise<void>
