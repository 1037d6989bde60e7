import { BUILDER_LABEL, type BuilderJson } from '../../../api/engine/pushed-image-json.ts'
import { normalizeArchitecture } from '../../../api/swarm/task-images.ts'
import { ShoalError } from '../../../base/errors.ts'

/** The platforms of all nodes. Down nodes are included, so that an image's digest does not depend on node health. */
export function platformsOfNodes(nodes: readonly BuilderJson[]): readonly string[] {
  const known = nodes.filter(({ Architecture }) => Architecture !== '')
  return [...new Set(known.map(({ Architecture }) => `linux/${Architecture}`))].sort()
}

/**
 * Chooses the node that builds for a platform. The choice is stable, to reuse that node's build cache. While a node
 * with the builder label is up, only such nodes are used. A matching architecture is preferred, to avoid emulation.
 * @throws ShoalError `no-builder` (unavailable)
 */
export function chooseBuilder(nodes: readonly BuilderJson[], platform: string): BuilderJson {
  const labelled = nodes.filter(({ Labelled, Available }) => Labelled && Available)
  // A drained manager runs no tasks, but still builds.
  const candidates = labelled.length > 0 ? labelled : nodes.filter(({ Self, Available }) => Self || Available)
  const rankOf = ({ Self, Manager }: BuilderJson): number => (labelled.length > 0 || Self ? 0 : Manager ? 1 : 2)
  const ordered = candidates.toSorted((a, b) => rankOf(a) - rankOf(b) || (a.ID < b.ID ? -1 : 1))
  const chosen = ordered.find(({ Architecture }) => Architecture === architectureOf(platform)) ?? ordered[0]
  if (chosen !== undefined) return chosen
  throw new ShoalError('unavailable', 'no-builder', 'no node is ready to build; "shoal node ls" shows their state')
}

export function architectureOf(platform: string): string {
  return normalizeArchitecture(platform.split('/').slice(0, 2).at(-1) ?? '')
}

/** Returns a warning if there are nodes with the builder label, but none of them is available. */
export function describeUnavailableBuilders(nodes: readonly BuilderJson[]): string | undefined {
  const labelled = nodes.filter(({ Labelled }) => Labelled)
  if (labelled.length === 0 || labelled.some(({ Available }) => Available)) return undefined
  const names = labelled.map(({ Hostname }) => Hostname).join(', ')
  return `the nodes with the label ${BUILDER_LABEL} are down, drained or too old (${names}); building without them`
}
