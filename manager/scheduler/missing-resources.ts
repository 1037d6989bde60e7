import { nodeMeetsConstraints, nodeReader } from '../../src/api/swarm/constraint.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import { parseConstraint } from '../../src/api/swarm/parse-constraint.ts'
import type { Resources } from '../../src/api/generated/specs.ts'
import type { NodeLoad } from './node-load.ts'

/** A resource or condition that a node lacks for a task. */
export interface Lack {
  /** Text for users, short enough for a line of a table. */
  readonly reason: string
  /** For amounts: nanocpus, bytes or a count. */
  readonly wanted?: number
  readonly free?: number
}

/** Reservations that do not fit, with the free amounts. */
export function lackingResources(wanted: Resources, load: NodeLoad): readonly Lack[] {
  const lacks: Lack[] = []
  if (wanted.nanoCpus > load.nanoCpusFree)
    lacks.push(amount('processors', wanted.nanoCpus, load.nanoCpusFree, nano => String(Math.floor(nano / 1e7) / 100)))
  if (wanted.memoryBytes > Math.max(0, load.memoryBytesFree))
    lacks.push(amount('memory', wanted.memoryBytes, load.memoryBytesFree, sizeText))
  for (const { kind, discrete = 0 } of load.withoutGpus(wanted.generic)) {
    const free = load.generic.count(kind)
    if (free < discrete) lacks.push(amount(kind, discrete, free, String))
  }
  return lacks
}

function amount(what: string, wanted: number, free: number, text: (amount: number) => string): Lack {
  const rest = Math.max(0, free)
  return { reason: `${what}: ${text(wanted)} wanted, ${text(rest)} free`, wanted, free: rest }
}

function sizeText(bytes: number): string {
  const power = Math.min(5, Math.max(0, Math.floor(Math.log2(Math.max(1, bytes)) / 10)))
  return `${Math.floor((bytes / 1024 ** power) * 100) / 100}${['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'][power]}`
}

/** Constraints on nodes that are not met, with the node's value. */
export function unmetConstraints(constraints: readonly string[], node: Node): readonly Lack[] {
  return constraints
    .filter(constraint => !nodeMeetsConstraints([constraint], node))
    .map(constraint => ({ reason: `${constraint.trim()}: ${actualValue(constraint, node)}` }))
}

function actualValue(text: string, node: Node): string {
  const { key } = parseConstraint(text)
  const read = nodeReader(key)
  if (read === undefined) return `there is nothing called ${key}`
  const value = read(node)
  return value === undefined ? 'the node has none' : `the node has '${value}'`
}
