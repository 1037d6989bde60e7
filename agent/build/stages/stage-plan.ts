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
  /** Arguments that a stage on top of it inherits. */
  readonly args?: BuildArguments
  readonly files: StageFiles | StageSteps
}

/** The file system of an image or a finished stage, and how it came about. */
export interface StageFiles {
  readonly tree: Tree
  readonly history: readonly HistoryEntry[]
}

/** What makes the files of a stage. */
export interface StageSteps {
  readonly base: StagePlan
  /** Its FROM, as written. */
  readonly title: string
  /** Prefix of the names of steps: "build " or "". */
  readonly label: string
  /** Its steps run again: --no-cache. */
  readonly noCache: boolean
  /** So do those of its base. Later steps may depend on what these leave outside their layers. */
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
