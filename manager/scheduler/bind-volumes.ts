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
 * Binds a task's slot to its sticky volumes on the task's node, and creates the missing volume records.
 * @param isRunning the task has already written on this node, so the slot is bound here even if its earlier volumes are
 * elsewhere
 * @returns undefined if the slot's data is on another node, or a user has to choose which data to use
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
    // When a slot joins a volume, drop removed services from the users of that volume name on all nodes, not just this
    // one. Otherwise a recreated service would be bound only to the leftover volumes on other nodes.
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
