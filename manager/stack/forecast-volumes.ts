import type { Task } from '../../src/api/generated/objects.ts'
import type { NewVolume, StackChange } from '../../src/api/generated/stacks.ts'
import { isNamedBy, plainVolumeMounts } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import { VolumeHomes } from '../scheduler/volume-homes.ts'
import type { StoreView } from '../store/object-store.ts'
import type { VolumeInventories } from '../store/volume-inventories.ts'
import { hostOfVolume } from '../store/volume-records.ts'

/** What becomes of the tasks of one service. */
export interface TaskForecast {
  readonly ending: readonly Task[]
  readonly staying: readonly Task[]
  /** New tasks, each with the node that it would get, or with '' if it would have to wait. */
  readonly starting: readonly Task[]
}

/** What a change of a service does to the data of its sticky volumes, a sentence each. */
export function forecastVolumes(
  view: StoreView,
  inventories: VolumeInventories,
  { id, name: serviceName, action }: StackChange,
  { ending, staying, starting }: TaskForecast,
): readonly string[] {
  const homes = new VolumeHomes(view, inventories)
  const used = new Set(staying.flatMap(task => task.volumes?.ids ?? []))
  const starts = starting.flatMap(task =>
    homes.needsOf(task).flatMap(({ name, homes: [home] }) => {
      const nodeId = task.nodeId || (home?.nodeId ?? '')
      const record = view.volumesNamed(name).find(volume => volume.nodeId === nodeId)
      if (record !== undefined) used.add(record.id)
      if (task.nodeId === '') return []
      const host = hostOfVolume(view, { nodeId, hostname: nodeId })
      if (record?.hasData === true) return `volume ${name} keeps its data on node ${host}`
      const isFound = inventories.holdersOf(name).includes(nodeId) && !inventories.isEmpty(name, nodeId)
      return `volume ${name} starts ${isFound ? 'with the data found' : 'empty'} on node ${host}`
    }),
  )
  const service = view.get('service', id)
  const mounts = service?.spec?.task?.container?.mounts ?? []
  const plain = service === undefined ? [] : plainVolumeMounts(service, service.spec?.task)
  const ended = new Set(ending.flatMap(task => task.volumes?.ids ?? []))
  const left = (action === 'update' || action === 'remove' ? view.list('volume') : [])
    .filter(volume => volume.hasData && !used.has(volume.id) && volume.users.some(user => user.service === serviceName))
    .filter(volume => {
      const mount = mounts.find(each => isNamedBy(each, volumeName(volume)))
      if (action === 'remove' && isMountedByAny(view, volumeName(volume))) return false
      // A mount that is no longer sticky has a warning of its own.
      return mount === undefined || (ended.has(volume.id) && plain.includes(mount))
    })
    .map(
      volume => `volume ${volumeName(volume)} on node ${hostOfVolume(view, volume)} is left behind; its data is kept`,
    )
  return [...new Set([...starts, ...left])]
}

/**
 * The sticky volumes of these services that have neither a record nor files on any node.
 * @param starting new tasks, with the nodes that they would get
 */
export function newVolumes(
  view: StoreView,
  inventories: VolumeInventories,
  serviceIds: readonly string[],
  starting: readonly Task[],
): readonly NewVolume[] {
  const found = new Map<string, NewVolume>()
  for (const service of serviceIds.flatMap(id => view.get('service', id) ?? [])) {
    const nodeId = starting.find(task => task.serviceId === service.id && task.nodeId !== '')?.nodeId ?? ''
    const hostname = nodeId === '' ? '' : hostOfVolume(view, { nodeId, hostname: nodeId })
    for (const { source: name } of plainVolumeMounts(service, service.spec?.task)) {
      const holders = inventories.holdersOf(name)
      const hasData = view.volumesNamed(name).length > 0 || holders.some(id => !inventories.isEmpty(name, id))
      if (hasData || inventories.hasCustomDriver(name) || name.includes('{{') || found.get(name)?.nodeId) continue
      found.set(name, { name, nodeId, hostname, exists: holders.length > 0 })
    }
  }
  return [...found.values()]
}

function isMountedByAny(view: StoreView, name: string): boolean {
  return view.list('service').some(({ spec }) => spec?.task?.container?.mounts.some(mount => isNamedBy(mount, name)))
}
