import type { Task } from '../../src/api/generated/objects.ts'
import { clusterMountsOf, type ClusterVolumeUsage, type VolumeObstacle } from './cluster-volume-usage.ts'
import { onNodes, type Filter } from './filter.ts'
import type { NodeLoad } from './node-load.ts'

export const CLUSTER_VOLUME_FILTER = 'cluster-volumes'
/** Limits the reasons shown, because a volume name template can give each node a different one. */
const REASONS_MAX = 3

/** Admits the nodes on which each cluster mount of the task can get a volume. Undefined without such mounts. */
export function clusterVolumeFilter(task: Task, usage: ClusterVolumeUsage): Filter | undefined {
  if (clusterMountsOf(task).length === 0) return undefined
  const obstaclesOf = ({ node }: NodeLoad): readonly VolumeObstacle[] => {
    const chosen = usage.choose(task, node)
    return 'reason' in chosen ? [chosen] : []
  }
  return {
    name: CLUSTER_VOLUME_FILTER,
    isFit: load => obstaclesOf(load).length === 0,
    explain: (_count, loads = []) => summarize(loads.flatMap(obstaclesOf)),
    lacks: load => obstaclesOf(load).map(({ reason }) => ({ reason })),
  }
}

/**
 * Whether a cluster mount's source is a template. Each task may then need other volumes, so it is placed separately.
 */
export function hasOwnClusterVolumes(task: Task): boolean {
  return task.spec?.container?.mounts.some(({ type, source }) => type === 'cluster' && source.includes('{{')) ?? false
}

function summarize(obstacles: readonly VolumeObstacle[]): string {
  const counts = new Map<string, number>()
  for (const { reason, isOfNode } of obstacles) counts.set(reason, (counts.get(reason) ?? 0) + Number(isOfNode))
  return [...counts]
    .slice(0, REASONS_MAX)
    .map(([reason, nodes]) => (nodes === 0 ? reason : onNodes(`${reason} on`)(nodes)))
    .join('; ')
}
