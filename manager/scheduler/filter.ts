import type { StoreView } from '../store/object-store.ts'
import type { ClusterVolumeUsage } from './cluster-volume-usage.ts'
import type { Lack } from './missing-resources.ts'
import type { Neighbours } from './neighbours.ts'
import type { NodeLoad } from './node-load.ts'
import type { ServiceConstraints } from './service-constraints.ts'

/** A condition for nodes, with the text that says how many nodes fail it. */
export interface Filter {
  readonly name: string
  readonly isFit: (load: NodeLoad) => boolean
  /** @param loads the nodes for which this is the first filter that fails */
  readonly explain: (nodes: number, loads?: readonly NodeLoad[]) => string
  /** The missing resources and unmet conditions of a node that is not fit. */
  readonly lacks: (load: NodeLoad) => readonly Lack[]
}

/** The cluster state that filters need besides the node itself. */
export interface Surroundings {
  readonly view: StoreView
  readonly clusterVolumes: ClusterVolumeUsage
  readonly services: ServiceConstraints
  readonly neighbours: Neighbours
}

export function onNodes(text: string): (count: number) => string {
  return count => `${text} ${count === 1 ? '1 node' : `${count} nodes`}`
}
