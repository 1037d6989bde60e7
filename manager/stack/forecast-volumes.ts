import type { Task } from '../../src/api/swarm/objects.ts'
import type { StackChange } from '../../src/api/swarm/stacks.ts'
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
  /** With the nodes that they would get; '' for one that has to wait. */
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

function isMountedByAny(view: StoreView, name: string): boolean {
  return view.list('service').some(({ spec }) => spec?.task?.container?.mounts.some(mount => isNamedBy(mount, name)))
}
