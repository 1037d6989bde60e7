import { isDeepStrictEqual } from 'node:util'
import { bindVolumes } from '../../../../manager/scheduler/bind-volumes.ts'
import type { StoreView, StoreWrite } from '../../../../manager/store/object-store.ts'
import { withHostnameOf } from '../../../../manager/store/replica-hostnames.ts'
import type { VolumeInventories } from '../../../../manager/store/volume-inventories.ts'
import { volumesOfTask } from '../../../../manager/store/volume-records.ts'
import type { Service, Volume, VolumeSpec } from '../../../api/generated/objects.ts'
import { hasUnfinishedUpdate } from '../../../api/swarm/update-state.ts'
import type { Labels } from '../../../api/swarm/labels/label-values.ts'
import { withLastGoodSpec } from '../../../api/swarm/last-good.ts'
import { isOneOff } from '../../../api/swarm/one-off.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { isTaskDesired, occupiesNode, stateOf } from '../../../api/swarm/task-state.ts'
import {
  BACKUP_LABELS,
  COPY_LABELS,
  HOOK_LABELS,
  SINGLE_WRITER_LABEL,
  storedVolumeSettings,
  volumeName,
} from '../../../api/swarm/volume/volume-labels.ts'
import { stickyMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { liveTasksOf, prospectiveTaskOfSlot, type VolumeGroup } from '../../../../manager/store/groups/volume-group.ts'

/**
 * Applies label changes to tasks already on the node: binds a task whose volumes became sticky, and releases a task
 * whose volumes no longer are. Handles one task per call, since the next depends on these writes.
 */
export function reconcileTaskBindings(
  view: StoreView,
  nodeId: string,
  inventories: VolumeInventories,
): readonly StoreWrite[] {
  for (const task of view.tasksOfNode(nodeId)) {
    if (!occupiesNode(task) || !isTaskDesired(task) || isOneOff(task)) continue
    const wanted = stickyMounts(view.get('service', task.serviceId), task)
    const bound = volumesOfTask(view, task)
    if (bound.some(volume => volume.nodeId !== nodeId || volume.move !== undefined)) continue
    if (wanted.length === 0 && task.volumes !== undefined) {
      const { volumes: _released, ...object } = task
      return [{ action: 'update', kind: 'task', object }]
    }
    if (wanted.length === bound.length) continue
    const binding = bindVolumes(view, task, inventories, stateOf(task) === 'running')
    if (binding !== undefined && !isDeepStrictEqual(binding.task.volumes, task.volumes))
      return [...binding.writes, { action: 'update', kind: 'task', object: binding.task }]
  }
  return []
}

/**
 * Updates the records' users (task slots) and settings from the current service specs. Removed services stay listed.
 */
export function withCurrentUsersAndSettings(view: StoreView, group: VolumeGroup): VolumeGroup {
  const [first, ...others] = group.map(volume => withServiceSettings(view, volume)) as [Volume, ...Volume[]]
  const shared = Object.fromEntries(
    [first, ...others].flatMap(volume => Object.entries(labelsOf(volume))).filter(([key]) => COPY_LABELS.includes(key)),
  )
  const finish = (volume: Volume, at: number): Volume => {
    const labels = { ...labelsOf(volume), ...shared }
    const { leaseMs, ...rest } = volume
    const next = {
      ...rest,
      spec: { hookService: '', otherHooks: [], ...volume.spec, annotations: { name: volumeName(volume), labels } },
      // Drop the lease if its duration changed: the node must confirm the new duration before a failover relies on it.
      ...(leaseMs !== undefined && leaseMs === storedVolumeSettings(labels).failoverMs && { leaseMs }),
    }
    const old = group[at] ?? volume
    return isDeepStrictEqual(next, old) ? old : next
  }
  return [finish(first, 0), ...others.map((volume, at) => finish(volume, at + 1))]
}

function withServiceSettings(view: StoreView, volume: Volume): Volume {
  const name = volumeName(volume)
  // Include live tasks, since a task with an older spec may still mount the volume.
  const live = new Map(liveTasksOf(view, [volume]).map(task => [`${task.serviceId}/${task.slot}`, task]))
  const labelsByService = new Map<Service, Labels>()
  const users = volume.users.filter(user => {
    const service = view.findByName('service', user.service)
    if (service === undefined) return true
    // Until an update has finished, the slot may restart with the last good spec, or roll back to it.
    const good = hasUnfinishedUpdate(service) ? withLastGoodSpec(service) : undefined
    const templates = [service, good ?? []].flat().map(each => prospectiveTaskOfSlot(each, user.slot))
    const tasks = [...templates, live.get(`${service.id}/${user.slot}`) ?? []].flat()
    const mount = tasks.flatMap(task => stickyMounts(service, task)).find(each => each.name === name)
    labelsByService.set(service, { ...mount?.labels, ...labelsByService.get(service) })
    return mount !== undefined
  })
  // Tasks from before host names were recorded keep the ones that they have.
  const named = [...live.values()].reduce(withHostnameOf, volume)
  return labelsByService.size === 0 ? volume : { ...named, users, spec: mergeSettings(name, [...labelsByService]) }
}

/**
 * Merges the volume labels of all services that mount a volume. Hooks and backups stay tied to the service that defines
 * them, since they use its container and its stack's secrets.
 */
function mergeSettings(name: string, labelsByService: readonly (readonly [Service, Labels])[]): VolumeSpec {
  const all = labelsByService.map(([{ spec }, labels]) => ({
    ...storedVolumeSettings(labels),
    labels,
    service: spec?.annotations?.name ?? '',
    stack: stackOf(spec?.annotations),
  }))
  const [hooked, ...otherHooks] = all.filter(({ before, after }) => before + after !== '')
  const backedUp = all.find(({ backup }) => backup.secret !== '')
  // The longest matching stack name wins: shop_eu_data belongs to the stack shop_eu, not to shop.
  const stack = all
    .flatMap(each => (name.startsWith(`${each.stack}_`) ? (each.stack ?? []) : []))
    .sort()
    .at(-1)
  const ownerOf = (key: string) => {
    if (HOOK_LABELS.includes(key)) return hooked
    if (BACKUP_LABELS.includes(key)) return backedUp
    const isStrict = key === SINGLE_WRITER_LABEL && all.find(({ hasSingleWriter }) => hasSingleWriter === true)
    return isStrict || all.find(({ labels }) => key in labels)
  }
  const labels = all.flatMap(each => Object.entries(each.labels).filter(([key]) => ownerOf(key) === each))
  return {
    annotations: { name, labels: Object.fromEntries(labels) },
    hookService: hooked?.service ?? '',
    otherHooks: otherHooks.map(({ service, before, after }) => ({ service, before, after })),
    ...(backedUp?.stack && { backupStack: backedUp.stack }),
    ...(stack !== undefined && { stack }),
  }
}

function labelsOf(volume: Volume): Labels {
  return volume.spec?.annotations?.labels ?? {}
}
