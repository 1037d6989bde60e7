import { csvFields } from '../../src/base/text/csv-fields.ts'
import { dockerfileError } from './dockerfile-error.ts'
import type { Instruction } from './instruction.ts'
import type { ParsedDockerfile } from './parse-dockerfile.ts'
import { readInstruction, type ReadNode } from './read-instruction.ts'

export type FromNode = ReadNode<Extract<Instruction, { readonly kind: 'from' }>>
export type ArgNode = ReadNode<Extract<Instruction, { readonly kind: 'arg' }>>

export interface ParsedStage {
  readonly from: FromNode
  readonly instructions: readonly ReadNode[]
}

export interface ReadDockerfile {
  /** ARG instructions before the first FROM. */
  readonly globals: readonly ArgNode[]
  readonly stages: readonly ParsedStage[]
}

/**
 * Reads all instructions and groups them into stages.
 * @param onNode is called with each instruction before the next one is read, since that may fail
 * @throws `bad-dockerfile`
 */
export function readStages(
  { nodes, escape }: ParsedDockerfile,
  onNode: (read: ReadNode) => void = () => undefined,
): ReadDockerfile {
  const globals: ArgNode[] = []
  const stages: { readonly from: FromNode; readonly instructions: ReadNode[] }[] = []
  for (const node of nodes) {
    const instruction = readInstruction(node, escape)
    onNode({ node, instruction })
    if (instruction.kind === 'from') stages.push({ from: { node, instruction }, instructions: [] })
    else if (stages.length > 0) stages.at(-1)?.instructions.push({ node, instruction })
    else if (instruction.kind === 'arg') globals.push({ node, instruction })
    else throw dockerfileError('no build stage in current context', node.line)
  }
  if (stages.length === 0) throw dockerfileError('dockerfile contains no stages to build')
  return { globals, stages }
}

/** Stages and images that an instruction reads files of. */
export function sourcesOf(instruction: Instruction): readonly string[] {
  if (instruction.kind === 'copy' && instruction.from !== undefined) return [instruction.from]
  if (instruction.kind !== 'run') return []
  return instruction.mounts.flatMap(mount => mountValues(mount).get('from') || [])
}

/** The fields of a RUN --mount as written, with keys in lower case; a key alone is "true". The builder checks them. */
export function mountValues(option: string): ReadonlyMap<string, string> {
  return new Map(
    (csvFields(option) ?? []).map(field => {
      const at = field.indexOf('=')
      return at < 0 ? [field.toLowerCase(), 'true'] : [field.slice(0, at).toLowerCase(), field.slice(at + 1)]
    }),
  )
}
