import { unknownTarget } from './dockerfile-error.ts'
import { mountValues, sourcesOf, type ParsedStage } from './dockerfile-stages.ts'
import { nodeOf } from './parse-dockerfile.ts'

/** Positions of stages by their names. Of two with one name, the later one counts. */
function byName(stages: readonly ParsedStage[]): ReadonlyMap<string | undefined, number> {
  return new Map(stages.map(({ from }, index) => [from.instruction.name, index]))
}

/** The position of a target, by name or number; the last stage for ''. @throws `unknown-target` (invalid-argument) */
export function targetIndex(stages: readonly ParsedStage[], target: string): number {
  const index = target === '' ? stages.length - 1 : indexIn(byName(stages), target)
  if (index === undefined || index >= stages.length)
    throw unknownTarget(
      target,
      stages.flatMap(({ from }) => from.instruction.name ?? []),
    )
  return index
}

/** For each stage, the index of the earlier stage that it is based on, if any. @param names the expanded FROM names */
export function baseIndexes(stages: readonly ParsedStage[], names: readonly string[]): readonly (number | undefined)[] {
  const earlier = new Map<string | undefined, number>()
  return stages.map(({ from }, index) => {
    const base = earlier.get((names[index] ?? '').toLowerCase())
    earlier.set(from.instruction.name, index)
    return base
  })
}

/** The indexes of `wanted` and of all stages that it is based on or copies from, directly or indirectly. */
export function reachableStages(
  stages: readonly ParsedStage[],
  wanted: number,
  bases: readonly (number | undefined)[],
): ReadonlySet<number> {
  const names = byName(stages)
  const found = new Set([wanted])
  const visitedBases = new Set<number>()
  const add = (sources: readonly string[]): void => {
    for (const source of sources) found.add(indexIn(names, source) ?? wanted)
  }
  // Iterating a Set also visits the entries that the loop adds.
  for (const index of found) {
    for (const { instruction } of stages[index]?.instructions ?? []) add(sourcesOf(instruction))
    const base = bases[index]
    if (base === undefined || visitedBases.has(base)) continue
    visitedBases.add(base)
    found.add(base)
    for (const { instruction } of stages[base]?.instructions ?? [])
      if (instruction.kind === 'onbuild') add(sourcesOfTrigger(instruction.trigger))
  }
  return found
}

/** The sources of an ONBUILD trigger. Errors in it are left for the stage that runs it. */
function sourcesOfTrigger(trigger: string): readonly string[] {
  return nodeOf(trigger, 0).flags.flatMap(flag => mountValues(flag.replace(/^--(mount=)?/, '')).get('from') ?? [])
}

function indexIn(names: ReadonlyMap<string | undefined, number>, name: string): number | undefined {
  return /^\d+$/.test(name) ? Number(name) : names.get(name.toLowerCase())
}
