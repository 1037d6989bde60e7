/** What the generator knows of a place in a Dockerfile: enough for most instructions to succeed, and no more. */
import type { Entry } from './build.ts'
import type { Dice } from './dice.ts'

export interface Instruction {
  readonly text: string
  /** A path that it leaves in the stage, which later stages may name. */
  readonly makes?: string
}

/** A stage or an image, as `--from` names it. */
export interface Source {
  readonly name: string
  readonly paths: readonly string[]
}

export interface Scope {
  readonly dice: Dice
  readonly escape: string
  /** False on scratch, where there are neither programs nor names of users. */
  readonly hasShell: boolean
  /** What the ignore file leaves of the context, by paths within it. */
  readonly context: readonly Entry[]
  readonly named: readonly Entry[]
  readonly sources: readonly Source[]
  /** Whether to use flags that dockerd 28 does not know. */
  readonly isNewer: boolean
}
