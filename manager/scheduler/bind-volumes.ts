import type { Task, Volume, VolumeUser } from '../../src/api/generated/objects.ts'
import type { StoreView, StoreWrite } from '../store/object-store.ts'
import { withHostnameOf, withRecordedHostname } from '../store/replica-hostnames.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { isSameUser, newVolume, userOf } from '../store/volume-records.ts'
import { VolumeHomes } from './volume-homes.ts'

/** A task with its volumes, and the writes of their records. */
export interface Binding {
  readonly task: Task
  readonly writes: readonly StoreWrite[]
}

/**
 * Binds a task's slot to its sticky volumes on the task's node, and makes the records that are missing.
 * @param isRunning the task has written there already, so the slot leaves its earlier volumes
 * @returns undefined if the slot's data is on another node, or a user has to choose it
 */
export function bindVolumes(
  view: StoreView,
  task: Task,
  inventories: VolumeInventories,
  isRunning = false,
): Binding | undefined {
  const needs = new VolumeHomes(view, inventories).needsOf(task)
  const node = view.get('node', task.nodeId)
  if (needs.length === 0 || node === undefined) return { task, writes: [] }
  const user = userOf(task)
  const writes: StoreWrite[] = []
  const ids: string[] = []
  const present = needs.flatMap(({ name }) => view.volumesNamed(name).filter(({ nodeId }) => nodeId === node.id))
  const taskWithHostname = withRecordedHostname(view, task, present)
  for (const [index, { name, homes, doubt }] of needs.entries()) {
    const isElsewhere = homes.length > 0 && !homes.some(home => home.nodeId === node.id)
    if ((isElsewhere || doubt !== undefined) && !isRunning) return undefined
    const all = view.volumesNamed(name)
    const volumeOnNode = all.find(({ nodeId }) => nodeId === node.id)
    const isJoining = volumeOnNode?.users.some(each => isSameUser(each, user)) !== true
    // Drop a removed service's claims on all nodes at once. Otherwise, if recreated, it would find only leftovers.
    const stays = (each: VolumeUser): boolean =>
      !isSameUser(each, user) && (!isJoining || view.findByName('service', each.service) !== undefined)
    for (const other of all)
      if (other !== volumeOnNode && !other.users.every(stays))
        writes.push(update({ ...other, users: other.users.filter(stays) }))
    if (volumeOnNode === undefined) {
      const hasData = isRunning || inventories.holdersOf(name).includes(node.id)
      // The store version keeps the id unique if the same task needs a new record after its volume was removed.
      const volume = newVolume(`${task.id}-${view.version}-${index}`, name, node, hasData)
      writes.push({
        action: 'create',
        kind: 'volume',
        object: {
          ...withHostnameOf(volume, taskWithHostname),
          users: [user],
          ...(all.length > 0 && { isSecondary: true }),
        },
      })
      ids.push(volume.id)
      continue
    }
    ids.push(volumeOnNode.id)
    const next = withHostnameOf(
      isJoining ? { ...volumeOnNode, users: [...volumeOnNode.users.filter(stays), user] } : volumeOnNode,
      taskWithHostname,
    )
    if (next !== volumeOnNode) writes.push(update(next))
  }
  return { task: { ...taskWithHostname, volumes: { note: '', ...task.volumes, ids } }, writes }
}

function update(object: Volume): StoreWrite {
  return { action: 'update', kind: 'volume', object }
}
