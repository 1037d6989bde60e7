import type { FolderSource } from '../../../src/api/engine/build-request.ts'
import type { BuildArguments } from '../../dockerfile/build-arguments.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import type { StageConfig } from '../../dockerfile/metadata.ts'
import type { ImageConfigFile } from '../../engine/image/image-config.ts'
import type { Operation } from '../interpreter/operation.ts'
import { EMPTY_TREE, type Tree } from '../solver/tree.ts'
import type { HistoryEntry } from './image-history.ts'

/** A stage with all instructions interpreted, or an image. Its configuration is final before any step runs. */
export interface StagePlan {
  readonly stage: StageConfig
  readonly platform: Pick<ImageConfigFile, 'architecture' | 'variant'>
  /** The build arguments that stages based on this one inherit. */
  readonly args?: BuildArguments
  readonly files: StageFiles | StageSteps
}

/** The file system and history of an image or a finished stage. */
export interface StageFiles {
  readonly tree: Tree
  readonly history: readonly HistoryEntry[]
}

/** The base and the steps that produce a stage's files. */
export interface StageSteps {
  readonly base: StagePlan
  /** The stage's FROM line, as written. */
  readonly title: string
  /** The stage's name and a space, as progress output shows it in "[build 2/5]"; '' in a Dockerfile with one stage. */
  readonly label: string
  /** Whether the stage's steps bypass the cache (--no-cache). */
  readonly noCache: boolean
  /**
   * Whether a base stage bypasses the cache. If so, this stage's steps (except COPY --link) run again too, since they
   * may depend on the base's side effects outside its layers.
   */
  readonly isBaseRebuilt: boolean
  readonly steps: readonly (FileStep | { readonly history: string })[]
}

export interface FileStep {
  readonly instruction: Instruction
  readonly operation: Operation
  /** The operation's inputs, by their `from`. */
  readonly sources: ReadonlyMap<string | undefined, StagePlan | FolderSource>
}

export const SCRATCH: StagePlan = {
  stage: { config: { WorkingDir: '/' }, author: '', hasCmd: false },
  platform: {},
  files: { tree: EMPTY_TREE, history: [] },
}
