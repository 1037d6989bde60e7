import type { TaskPlacement } from '../../api/engine/placement-json.ts'
import type { ExplainPlacementResponse } from '../../api/generated/control.ts'

/** Converts the explanation of a task's placement. A node's `lacks` are the scheduler filters that reject it. */
export function placementToJson({ taskId, summary, nodes }: ExplainPlacementResponse): TaskPlacement {
  return {
    TaskID: taskId,
    Summary: summary,
    Nodes: nodes.map(({ nodeId, hostname, lacks }) => ({
      ID: nodeId,
      Hostname: hostname,
      Fits: lacks.length === 0,
      Lacks: lacks.map(({ filter, reason, wanted, free }) => ({
        Filter: filter,
        Reason: reason,
        ...(wanted !== undefined && { Wanted: wanted }),
        ...(free !== undefined && { Free: free }),
      })),
    })),
  }
}
