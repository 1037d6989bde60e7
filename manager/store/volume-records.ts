import { make } from '../../src/api/codec/codec.ts'
import type { Node, Task, Volume, VolumeUser } from '../../src/api/swarm/objects.ts'
import type { StoreView } from './object-store.ts'
import { managersWithout } from './outdated-managers.ts'

/** Whether all managers know volumes: a manager with an older build stops when it gets one. */
export function areVolumesKept(view: StoreView): boolean {
  return managersWithout(view, 'keepsVolumes').length === 0
}

/** The record of a volume that the node has not marked yet. */
export function newVolume(id: string, name: string, node: Node, hasData: boolean): Volume {
  return make('Volume', {
    id,
    spec: { annotations: { name } },
    nodeId: node.id,
    hostname: node.description?.hostname ?? node.id,
    // An older agent does not report the start of a task.
    hasData: hasData || node.description?.keepsVolumes !== true,
  })
}

export function volumesOfTask(view: Pick<StoreView, 'get'>, task: Task): readonly Volume[] {
  return (task.volumes?.ids ?? []).flatMap(id => view.get('volume', id) ?? [])
}

export function userOf(task: Task): VolumeUser {
  return { service: task.serviceAnnotations?.name ?? '', slot: task.slot }
}

export function isSameUser(a: VolumeUser, b: VolumeUser): boolean {
  return a.service === b.service && a.slot === b.slot
}
