import type { Task, Volume } from '../../src/api/swarm/objects.ts'
import type { StoreView, StoreWrite } from '../store/object-store.ts'
import { isSameUser, newVolume, userOf } from '../store/volume-records.ts'
import { VolumeHomes, type VolumeInventories } from './volume-homes.ts'

/** A task with its volumes, and the writes of their records. */
export interface Binding {
  readonly task: Task
  readonly writes: readonly StoreWrite[]
}

/**
 * Binds a task's slot to its sticky volumes on the task's node, and makes the records that are missing.
 * @param isRunning the task has written there already, so the slot leaves its earlier volumes
 * @returns undefined if the slot's data is on another node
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
  for (const [index, { name, homes }] of needs.entries()) {
    const isElsewhere = homes.some(({ volume }) => volume !== undefined) && !homes.some(home => home.nodeId === node.id)
    if (isElsewhere && !isRunning) return undefined
    const all = view.volumesNamed(name)
    for (const other of all) {
      const users = other.users.filter(each => !isSameUser(each, user))
      if (other.nodeId !== node.id && users.length < other.users.length) writes.push(update({ ...other, users }))
    }
    const known = all.find(({ nodeId }) => nodeId === node.id)
    if (known === undefined) {
      const hasData = isRunning || inventories.holdersOf(name).includes(node.id)
      // The version makes the id new when a task outlives its volume.
      const volume = newVolume(`${task.id}-${view.version}-${index}`, name, node, hasData)
      writes.push({ action: 'create', kind: 'volume', object: { ...volume, users: [user] } })
      ids.push(volume.id)
      continue
    }
    ids.push(known.id)
    if (known.users.some(each => isSameUser(each, user))) continue
    const users = known.users.filter(({ service }) => view.findByName('service', service) !== undefined)
    writes.push(update({ ...known, users: [...users, user] }))
  }
  return { task: { ...task, volumes: { note: '', ...task.volumes, ids } }, writes }
}

function update(object: Volume): StoreWrite {
  return { action: 'update', kind: 'volume', object }
}
