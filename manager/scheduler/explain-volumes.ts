import type { Filter } from './filter.ts'
import type { NodeLoad } from './node-load.ts'
import { whereIs, type VolumeHomes, type VolumeNeed } from './volume-homes.ts'

/** Why a task that is bound to its data finds no node: the data is unavailable, or its node fails another filter. */
export function explainVolumes(
  homes: VolumeHomes,
  needs: readonly VolumeNeed[],
  filters: readonly Filter[],
  loads: ReadonlyMap<string, NodeLoad>,
): string {
  const doubt = needs.find(need => need.doubt !== undefined)?.doubt
  if (doubt !== undefined) return doubt
  const bound = needs.filter(need => need.homes.length > 0)
  for (const { homes: own } of bound) {
    const reasons = own.map(home => homes.whyClosed(home))
    if (reasons[0] !== undefined && !reasons.includes(undefined)) return reasons[0]
  }
  const [first] = bound
  if (first === undefined) return ''
  const common = first.homes.find(({ nodeId }) => bound.every(need => need.homes.some(home => home.nodeId === nodeId)))
  if (common === undefined) {
    const to = first.homes[0]?.hostname
    const moves = bound
      .filter(need => !need.homes.some(({ hostname }) => hostname === to))
      .map(({ name }) => `\`shoal volume move ${name} --to ${to}\``)
    return `${bound.map(whereIs).join(', ')}; ${moves.join(' and ') || '`shoal volume move`'} brings them together`
  }
  const load = loads.get(common.nodeId)
  const lacks = load === undefined ? [] : (filters.find(filter => !filter.isFit(load))?.lacks(load) ?? [])
  return (
    `${whereIs({ ...first, homes: [common] })}, which cannot take the task: ` +
    `${lacks.map(({ reason }) => reason).join(', ')}; \`shoal volume move ${first.name}\` moves the data`
  )
}
