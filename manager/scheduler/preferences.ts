import { compileConstraint, nodeReader } from '../../src/api/swarm/constraint.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { isAboutServices, isWish, readConstraint } from '../../src/api/swarm/parse-constraint.ts'
import type { Surroundings } from './filter.ts'
import type { NodeLoad } from './node-load.ts'
import type { TreeLevel } from './placement-tree.ts'
import { isNear } from './service-constraints.ts'
import { createServiceFilter } from './service-filters.ts'

const MET = 'met'

/**
 * The levels of the placement tree, outermost first. A descriptor is a label to spread over, or a soft constraint (a
 * "wish"); others are skipped.
 */
export function treeLevels(task: Task, surroundings: Surroundings): readonly TreeLevel[] {
  return (task.spec?.placement?.preferences ?? [])
    .map(({ spreadDescriptor }) =>
      isWish(spreadDescriptor)
        ? softConstraintLevel(spreadDescriptor, task, surroundings)
        : labelLevel(spreadDescriptor),
    )
    .filter(level => level !== undefined)
}

/** Spreads tasks over the values of a label; nodes without it have the value "". */
function labelLevel(descriptor: string): TreeLevel | undefined {
  const read = /^(node|engine)\.labels\./i.test(descriptor) ? nodeReader(descriptor) : undefined
  return read === undefined ? undefined : { branchOf: ({ node }) => read(node) ?? '' }
}

/** Prefers nodes that meet a constraint (D-872). */
function softConstraintLevel(text: string, task: Task, surroundings: Surroundings): TreeLevel | undefined {
  const constraint = readConstraint(text)
  if (constraint === undefined) return undefined
  const isNodeMet = compileConstraint(constraint)
  const isMet = isAboutServices(constraint)
    ? createServiceFilter(constraint, task, surroundings).isFit
    : ({ node }: NodeLoad) => isNodeMet(node)
  const level = { branchOf: (load: NodeLoad) => (isMet(load) ? MET : ''), preferred: MET }
  if (!isAboutServices(constraint)) return level
  // An anti-affinity is volatile: its preferred nodes change as other services move, which is no reason to move a task.
  return { ...level, isVolatile: !isNear(constraint), serviceIds: surroundings.services.idsOf(constraint, task) }
}
