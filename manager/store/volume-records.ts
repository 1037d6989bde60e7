import { make } from '../../src/api/codec/codec.ts'
import { supports } from '../../src/api/swarm/capability.ts'
import type { Node, Task, Volume, VolumeUser } from '../../src/api/generated/objects.ts'
import { isTaskDesired, isTaskLive } from '../../src/api/swarm/task-state.ts'
import type { StoreView } from './object-store.ts'
import { managersWithout } from './outdated-managers.ts'

/** Whether all managers support volume objects. An older manager stops when it receives one. */
export function areVolumesSupported(view: StoreView): boolean {
  return managersWithout(view, 'sticky-volumes').length === 0
}

/**
 * A new record of a sticky volume. Its epoch, the generation number of its data, is 0 until the node has marked the
 * data with one.
 */
export function newVolume(id: string, name: string, node: Node, hasData: boolean): Volume {
  return make('Volume', {
    id,
    spec: { annotations: { name } },
    nodeId: node.id,
    hostname: node.description?.hostname ?? node.id,
    // Assume data on an older node, whose agent does not report when a task starts on the volume.
    hasData: hasData || !supports(node, 'sticky-volumes'),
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

export function isPrimary(volume: Pick<Volume, 'isSecondary'>): boolean {
  return volume.isSecondary !== true
}

/** Orders volumes by their claim to be the real data: the primary one, then the oldest. */
export function compareClaims(
  a: Pick<Volume, 'isSecondary' | 'meta'>,
  b: Pick<Volume, 'isSecondary' | 'meta'>,
): number {
  // A record that is not committed yet has no time.
  const [aMs = 0, bMs = 0] = [a, b].map(({ meta }) => meta?.createdAtMs || Number.MAX_SAFE_INTEGER)
  return Number(isPrimary(b)) - Number(isPrimary(a)) || aMs - bMs
}

/** The slots of a service whose task should run and has not ended, even if it has not started yet. */
export function activeSlots(view: StoreView, serviceName: string): ReadonlySet<number> {
  const tasks = view.tasksOfService(view.findByName('service', serviceName)?.id ?? '')
  return new Set(tasks.filter(task => isTaskDesired(task) && isTaskLive(task)).map(({ slot }) => slot))
}

export function hostOfVolume(view: Pick<StoreView, 'get'>, volume: Pick<Volume, 'nodeId' | 'hostname'>): string {
  return view.get('node', volume.nodeId)?.description?.hostname ?? volume.hostname
}

/** Resolves a backup label to a secret name. A secret in the service's stack takes precedence. */
export function backupSecretName(view: StoreView, label: string, stack: string | undefined): string {
  return label !== '' && stack && view.findByName('secret', `${stack}_${label}`) ? `${stack}_${label}` : label
}

/** Whether this cluster's state has been through the restore with this number (its incarnation). Always true for 0. */
export function descendsFrom(view: StoreView, incarnation = 0): boolean {
  return incarnation === 0 || view.cluster()?.incarnations.includes(incarnation) === true
}

/** Whether a node is down, removed, or has not been seen since the cluster was restored. */
export function isNodeAway(node: Node | undefined): boolean {
  const state = node?.status?.state ?? 'down'
  return state === 'down' || (node?.hasUnknownVolumes === true && state !== 'ready')
}

/** Drops the copies on unavailable nodes, so that advice to the user does not suggest them. */
export function withReachableCopies(view: StoreView, volume: Volume): Volume {
  return { ...volume, copies: volume.copies.filter(({ nodeId }) => !isNodeAway(view.get('node', nodeId))) }
}
