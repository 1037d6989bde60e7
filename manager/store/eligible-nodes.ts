import type { Service, Task } from '../../src/api/generated/objects.ts'
import { compileConstraints } from '../../src/api/swarm/constraint.ts'
import type { StoreView } from './object-store.ts'

/** The tasks of a global service whose nodes should still run it. */
export function onEligibleNodes(view: StoreView, { spec }: Service, tasks: readonly Task[]): readonly Task[] {
  if (tasks.length === 0) return tasks
  const isMet = compileConstraints(spec?.task?.placement?.constraints)
  return tasks.filter(({ nodeId }) => {
    const node = view.get('node', nodeId)
    return node !== undefined && node.status?.state !== 'down' && node.spec?.availability === 'active' && isMet(node)
  })
}
