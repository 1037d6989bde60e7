import type { StoreView } from '../store/object-store.ts'
import { ClusterVolumeUsage } from './cluster-volume-usage.ts'
import type { Surroundings } from './filter.ts'
import { Neighbours } from './neighbours.ts'
import type { NodeLoad } from './node-load.ts'
import { ServiceConstraints } from './service-constraints.ts'

/** Builds the cluster state that filters need. @param loads loads of all nodes, with the tasks to be counted */
export function surroundingsOf(view: StoreView, loads: ReadonlyMap<string, NodeLoad>): Surroundings {
  return {
    view,
    clusterVolumes: new ClusterVolumeUsage(view),
    services: new ServiceConstraints(view),
    neighbours: new Neighbours(loads),
  }
}
