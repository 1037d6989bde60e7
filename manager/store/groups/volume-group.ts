import type { StoreView } from '../object-store.ts'
import { activeMembers, serviceGroupOfVolume } from './service-groups.ts'
import { activeSlots, isPrimary, volumesOfTask } from '../volume-records.ts'
import { make } from '../../../src/api/codec/codec.ts'
import type { Service, Task, Volume } from '../../../src/api/generated/objects.ts'
import { networksOf } from '../../../src/api/swarm/defaults.ts'
import { isTaskDesired, isTaskLive } from '../../../src/api/swarm/task-state.ts'
import { plainVolumeMounts } from '../../../src/api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../src/api/swarm/volume/volume-labels.ts'

/** Volumes on one node that are moved and copied together, because tasks mount several of them. Never empty. */
export type VolumeGroup = readonly [Volume, ...Volume[]]

export function volumesOfNode(view: StoreView, nodeId: string): readonly Volume[] {
  return view.list('volume').filter(volume => volume.nodeId === nodeId)
}

/** The nodes that own the volume, have a copy of it, or receive it. */
export function involvedNodeIds({ nodeId, copies, move, copying }: Volume): readonly string[] {
  return [nodeId, ...copies.map(copy => copy.nodeId), ...[move, copying].flatMap(each => each?.toNodeId ?? [])]
}

/**
 * Splits a node's volumes into groups. Two volumes are in one group, transitively, if the same slot of an existing
 * service uses both, if one service group does, or if they are part of the same move.
 */
export function groupsOf(view: StoreView, volumes: readonly Volume[]): readonly VolumeGroup[] {
  const linksOf = (volume: Volume): readonly string[] => [
    ...volume.users.flatMap(({ service, slot }) => (view.findByName('service', service) ? `${service}/${slot}` : [])),
    ...(serviceGroupOfVolume(view, volumeName(volume))
      ?.services.slice(0, 1)
      .map(({ id }) => id) ?? []),
    ...(volume.move === undefined ? [] : [volume.move.id]),
  ]
  const linked = new Map<string, Volume[]>()
  for (const volume of volumes)
    for (const link of linksOf(volume)) linked.set(link, [...(linked.get(link) ?? []), volume])
  const seen = new Set<Volume>()
  const groups: VolumeGroup[] = []
  for (const first of volumes) {
    if (seen.has(first)) continue
    const group = new Set([first])
    for (const member of group)
      for (const link of linksOf(member)) for (const other of linked.get(link) ?? []) group.add(other)
    for (const member of group) seen.add(member)
    groups.push([first, ...[...group].slice(1)])
  }
  return groups
}

export function groupOf(view: StoreView, volume: Volume): VolumeGroup {
  const groups = groupsOf(view, volumesOfNode(view, volume.nodeId))
  return groups.find(group => group.some(({ id }) => id === volume.id)) ?? [volume]
}

/** The tasks on the volumes' node that mount one of them and have not ended. */
export function liveTasksOf(view: StoreView, volumes: readonly Volume[]): readonly Task[] {
  const ids = new Set(volumes.map(({ id }) => id))
  return view
    .tasksOfNode(volumes[0]?.nodeId ?? '')
    .filter(task => isTaskLive(task) && task.volumes?.ids.some(id => ids.has(id)) === true)
}

/**
 * Returns, for each task slot that uses the volumes or follows them in a service group, the task that its service would
 * create now.
 */
export function prospectiveTasksOf(view: StoreView, volumes: readonly Volume[]): readonly Task[] {
  const tasks = new Map<string, Task>()
  for (const { service: name, slot } of volumes.flatMap(({ users }) => users)) {
    const service = view.findByName('service', name)
    if (service !== undefined) tasks.set(`${name}/${slot}`, prospectiveTaskOfSlot(service, slot))
  }
  for (const group of new Set(volumes.flatMap(volume => serviceGroupOfVolume(view, volumeName(volume)) ?? [])))
    for (const member of activeMembers(group))
      if (plainVolumeMounts(member, member.spec?.task).length === 0)
        tasks.set(member.id, prospectiveTaskOfSlot(member, 1))
  return [...tasks.values()]
}

/** Builds a hypothetical task for a slot, with the networks and log driver that the scheduler's filters check. */
export function prospectiveTaskOfSlot({ id, spec, specVersion, endpoint }: Service, slot: number): Task {
  const networks = networksOf(spec).map(({ target }) => ({ networkId: target }))
  return {
    ...make('Task', { id: `${id}-${slot}`, serviceId: id, slot, specVersion, desiredState: 'running', networks }),
    ...(spec?.task !== undefined && { spec: spec.task }),
    ...(spec?.task?.logDriver !== undefined && { logDriver: spec.task.logDriver }),
    ...(spec?.annotations !== undefined && { serviceAnnotations: spec.annotations }),
    ...(endpoint !== undefined && { endpoint }),
  }
}

/** Finds a different volume with the same name on the given node. */
export function sameNameVolumeOn(view: StoreView, volume: Volume, nodeId: string): Volume | undefined {
  return view.volumesNamed(volumeName(volume)).find(other => other.id !== volume.id && other.nodeId === nodeId)
}

/**
 * Whether this is a secondary volume whose replica no longer exists. The primary volume may replace such a volume, and
 * the node then sets the replaced data aside.
 */
export function isOrphanedSecondary(view: StoreView, volume: Volume): boolean {
  return (
    !isPrimary(volume) &&
    volume.move === undefined &&
    liveTasksOf(view, [volume]).length === 0 &&
    volume.users.every(({ service, slot }) => !activeSlots(view, service).has(slot))
  )
}

/** Finds a live task on the node that mounts the named volume without being bound to it, as global services do. */
export function unboundTaskOn(view: StoreView, nodeId: string, name: string): Task | undefined {
  const isBound = (task: Task): boolean => volumesOfTask(view, task).some(volume => volumeName(volume) === name)
  const mounts = ({ spec }: Task): boolean => spec?.container?.mounts.some(each => each.source === name) === true
  return view
    .tasksOfNode(nodeId)
    .find(task => isTaskDesired(task) && isTaskLive(task) && mounts(task) && !isBound(task))
}
