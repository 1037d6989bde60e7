import type { Node } from './swarm-json.ts'
/** Shoal extension: body of GET /shoal/tasks/{id}/placement. */
export interface TaskPlacement {
  readonly TaskID: string
  /** What the task waits for, or its node. */
  readonly Summary: string
  readonly Nodes: readonly NodePlacement[]
}

export interface NodePlacement {
  readonly ID: string
  readonly Hostname: string
  /** Whether the task could be placed on the node now. */
  readonly Fits: boolean
  /** The scheduler's filters that reject the node. */
  readonly Lacks: readonly {
    readonly Filter: string
    readonly Reason: string
    /** Nanocpus, bytes or a count; only for resources. */
    readonly Wanted?: number
    readonly Free?: number
  }[]
}

/** Shoal extension: body of POST /shoal/nodes/plan, with the specs that nodes are to get. */
export interface NodesPlanRequest {
  readonly Nodes: readonly Pick<Node, 'ID' | 'Spec'>[]
}

export interface NodesPlan {
  /** The services with tasks that would have to leave those nodes, and fit on no other. */
  readonly Stranded: readonly {
    readonly Name: string
    /** The current node of each stranded task. */
    readonly NodeIDs: readonly string[]
    /** The number of the service's tasks that are not stranded. */
    readonly Remaining: number
    readonly Reason: string
  }[]
}
