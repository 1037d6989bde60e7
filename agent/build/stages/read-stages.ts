import { unknownTarget } from '../../dockerfile/dockerfile-error.ts'
import { readStages as readDockerfile } from '../../dockerfile/dockerfile-stages.ts'
import type { Instruction } from '../../dockerfile/instruction.ts'
import type { ParsedDockerfile } from '../../dockerfile/parse-dockerfile.ts'

export type FromInstruction = Extract<Instruction, { readonly kind: 'from' }>
export type ArgInstruction = Extract<Instruction, { readonly kind: 'arg' }>

/** A FROM instruction and what follows it. */
export interface DockerfileStage {
  readonly index: number
  /** In lower case. */
  readonly name: string | undefined
  readonly from: FromInstruction
  readonly instructions: readonly Instruction[]
}

export interface DockerfileStages {
  readonly escape: string
  /** ARG instructions before the first FROM. */
  readonly globals: readonly ArgInstruction[]
  readonly stages: readonly DockerfileStage[]
}

/** @throws `bad-dockerfile` (invalid-argument) */
export function readStages(dockerfile: ParsedDockerfile): DockerfileStages {
  const { globals, stages } = readDockerfile(dockerfile)
  return {
    escape: dockerfile.escape,
    globals: globals.map(({ instruction }) => instruction),
    stages: stages.map(({ from, instructions }, index) => ({
      index,
      name: from.instruction.name,
      from: from.instruction,
      instructions: instructions.map(({ instruction }) => instruction),
    })),
  }
}

/** The stage of --target, by name or number; the last one for ''. @throws `unknown-target` (invalid-argument) */
export function targetStage(stages: readonly DockerfileStage[], target: string): DockerfileStage {
  const found =
    target === '' ? stages.at(-1) : (stageNamed(stages, target) ?? stages.find(({ index }) => String(index) === target))
  if (found === undefined)
    throw unknownTarget(
      target,
      stages.flatMap(({ name }) => name ?? []),
    )
  return found
}

/** Finds a stage by name. If two share the name, the later one wins. */
export function stageNamed(stages: readonly DockerfileStage[], name: string): DockerfileStage | undefined {
  const wanted = name.toLowerCase()
  return stages.findLast(stage => stage.name === wanted)
}
