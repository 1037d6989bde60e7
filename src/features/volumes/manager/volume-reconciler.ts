import { changesPlacement } from '../../../../manager/scheduler/plan-placements.ts'
import type { StoreChange, StoreView } from '../../../../manager/store/object-store.ts'
import { isOrBecomesManager } from '../../../../manager/store/outdated-managers.ts'
import type { Decision, Reconciler } from '../../../../manager/store/reconciler.ts'
import { activeSlots, isPrimary } from '../../../../manager/store/volume-records.ts'
import type { Node, Task, Volume } from '../../../api/generated/objects.ts'
import { supports } from '../../../api/swarm/capability.ts'
import { hasUnfinishedUpdate } from '../../../api/swarm/update-state.ts'
import { isTaskDesired, isTaskLive, stateOf } from '../../../api/swarm/task-state.ts'
import { plainVolumeMounts } from '../../../api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { chooseCopy, fencedAtMs, failoverWrites } from './failover.ts'
import type { NodeInventories } from './node-inventories.ts'
import { reassignToDataNode } from './node-requests.ts'
import { reconcileTaskBindings, withCurrentUsersAndSettings } from './reconcile-settings.ts'
import { reconcileCopies, reconcileDrain, reconcileMove, reconcilePause } from './reconcile-transfers.ts'
import {
  groupsOf,
  liveTasksOf,
  prospectiveTasksOf,
  involvedNodeIds,
  volumesOfNode,
  type VolumeGroup,
  groupOf,
} from '../../../../manager/store/groups/volume-group.ts'
import { VolumeReconcilePlan } from './volume-plan.ts'

interface VolumeReconcilerOptions {
  readonly createId: () => string
  readonly inventories: NodeInventories
  readonly leadsSinceMs: number
}

/** Drives the moves, copies and failovers of sticky volumes. Key: the id of their node, also a removed one. */
export class VolumeReconciler implements Reconciler {
  readonly name = 'volumes'
  readonly #options: VolumeReconcilerOptions

  constructor(options: VolumeReconcilerOptions) {
    this.#options = options
  }

  keys(view: StoreView): Iterable<string> {
    return new Set([...view.list('node').map(({ id }) => id), ...view.list('volume').map(({ nodeId }) => nodeId)])
  }

  keysOf(change: StoreChange, view: StoreView): Iterable<string> {
    switch (change.kind) {
      case 'volume':
        // When a volume is removed, another volume with the same name may become the primary.
        return [change.object, ...(change.action === 'remove' ? view.volumesNamed(volumeName(change.object)) : [])].map(
          ({ nodeId }) => nodeId,
        )
      case 'task':
        return change.action === 'remove' || hasTaskStartedOrStopped(change.object, change.old)
          ? nodeIdIfMountsVolumes(change.object)
          : []
      case 'node':
        // Once the last manager is upgraded, volume records must be created for tasks that are already running.
        if (
          change.old !== undefined &&
          supports(change.object, 'sticky-volumes') !== supports(change.old, 'sticky-volumes')
        )
          return isOrBecomesManager(change.object)
            ? this.keys(view)
            : [change.object.id, ...affectedOwnerNodes(view, change.object.id)]
        return change.action === 'remove' ||
          changesPlacement(change.object, change.old) ||
          change.object.hasUnknownVolumes !== change.old?.hasUnknownVolumes
          ? affectedOwnerNodes(view, change.object.id)
          : []
      case 'service': {
        const { object: service, old } = change
        const specs = [service.spec, old?.spec, old?.lastGood?.spec]
        const hasVolumes = specs.some(spec => plainVolumeMounts(service, spec?.task).length > 0)
        const hasUpdateEnded = old !== undefined && hasUnfinishedUpdate(old) && !hasUnfinishedUpdate(service)
        if (!hasVolumes || (service.spec === old?.spec && !hasUpdateEnded)) return []
        const name = service.spec?.annotations?.name
        const used = view.list('volume').filter(({ users }) => users.some(user => user.service === name))
        return new Set([...used, ...view.tasksOfService(service.id)].flatMap(({ nodeId }) => nodeId || []))
      }
      default:
        return []
    }
  }

  decide(view: StoreView, nodeId: string, nowMs: number): Decision {
    // Do not bind tasks on a down or removed node: its empty volumes are dropped below, so rebinding would loop.
    const writes = isDownOrRemoved(view.get('node', nodeId))
      ? []
      : reconcileTaskBindings(view, nodeId, this.#options.inventories)
    if (writes.length > 0) return { writes, wakeAtMs: nowMs }
    const plan = new VolumeReconcilePlan(view, nodeId, nowMs, this.#options.createId)
    for (const group of groupsOf(view, volumesOfNode(view, nodeId))) this.#reconcileGroup(plan, group)
    return plan.decision()
  }

  #reconcileGroup(plan: VolumeReconcilePlan, group: VolumeGroup): void {
    const { view } = plan
    const current = withCurrentUsersAndSettings(view, group).filter(volume => !group.includes(volume))
    if (current.length > 0) return plan.update(current, volume => volume)
    const corrected = group.flatMap(volume => this.#correctRecords(plan, volume))
    if (corrected.length > 0) return plan.update(corrected, volume => volume)
    const move = group.find(volume => volume.move !== undefined)?.move
    if (move !== undefined) return reconcileMove(plan, group, move)
    if (reconcilePause(plan, group)) return
    // Drop volumes that no task ever started with, so that a task is not pinned to a node that rejects it.
    const unused = group.filter(
      volume =>
        !volume.hasData &&
        volume.epoch === 0 &&
        (isDownOrRemoved(plan.node) || liveTasksOf(view, [volume]).length === 0),
    )
    for (const { id } of unused) plan.writes.push({ action: 'remove', kind: 'volume', id })
    if (unused.length > 0) return
    const isUsed = prospectiveTasksOf(view, group).length > 0
    if (isUsed && (this.#failOver(plan, group) || reconcileDrain(plan, group))) return
    if (isUsed || group.some(({ copying }) => copying !== undefined))
      reconcileCopies(plan, group, this.#options.inventories)
  }

  /** Returns corrected records if the data is on a different node than recorded, or the wrong volume is primary. */
  #correctRecords({ view, nowMs }: VolumeReconcilePlan, volume: Volume): readonly Volume[] {
    const held = this.#options.inventories.dataOf(volume.id)
    const [reclaimed] = held.flatMap(data => reassignToDataNode(view, volume, data, nowMs) ?? [])
    return reclaimed === undefined ? reconcilePrimary(view, volume) : [reclaimed]
  }

  /** Fails over to a standby copy once the lease of the down node has certainly expired. */
  #failOver(plan: VolumeReconcilePlan, group: VolumeGroup): boolean {
    const atMs = fencedAtMs(group, plan.node, this.#options.leadsSinceMs)
    if (atMs === undefined || plan.waitsUntil(atMs)) return false
    const chosen = chooseCopy(plan.view, plan.targets, group)
    if (typeof chosen === 'string') return false
    plan.writes.push(...failoverWrites(plan.view, group, chosen, plan.nowMs))
    return true
  }
}

/**
 * Returns the nodes to reconcile after a node changed: the owners of volumes that involve that node, or that are
 * waiting for an eligible target.
 */
function affectedOwnerNodes(view: StoreView, nodeId: string): ReadonlySet<string> {
  const isWaiting = ({ stuck, copyFailure }: Volume): boolean => stuck !== undefined || copyFailure !== undefined
  const concerned = view.list('volume').filter(volume => isWaiting(volume) || involvedNodeIds(volume).includes(nodeId))
  return new Set(concerned.map(volume => volume.nodeId))
}

function isDownOrRemoved(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === 'down'
}

function hasTaskStartedOrStopped(task: Task, old: Task | undefined): boolean {
  return old !== undefined && (isTaskLive(old) !== isTaskLive(task) || isRunning(old) !== isRunning(task))
}

function isRunning(task: Task): boolean {
  return stateOf(task) === 'running'
}

function nodeIdIfMountsVolumes({ nodeId, volumes, spec }: Task): readonly string[] {
  const mayBeSticky = volumes !== undefined || spec?.container?.mounts.some(({ type }) => type === 'volume') === true
  return nodeId !== '' && mayBeSticky ? [nodeId] : []
}

/**
 * Keeps exactly one primary among volumes of the same name. A volume with a running task is promoted if the primary was
 * removed, and other primaries are demoted once their task slots are gone.
 * @returns the changed records
 */
function reconcilePrimary(view: StoreView, volume: Volume): readonly Volume[] {
  const otherPrimaries = view
    .volumesNamed(volumeName(volume))
    .filter(other => other.id !== volume.id && isPrimary(other))
  if (isPrimary(volume) === (otherPrimaries.length === 0)) return []
  if (!liveTasksOf(view, [volume]).some(task => isTaskDesired(task) && stateOf(task) === 'running')) return []
  const { isSecondary: _promoted, ...promoted } = volume
  if (otherPrimaries.length === 0) return hasBetterPrimaryCandidate(view, volume) ? [] : [promoted]
  const services = new Set(volume.users.map(({ service }) => service))
  return otherPrimaries
    .filter(({ users }) =>
      users.every(user => services.has(user.service) && !activeSlots(view, user.service).has(user.slot)),
    )
    .map(rival => ({ ...rival, isSecondary: true }))
}

/**
 * Whether another replica has a volume of this name beside primary volumes, and this one's replica has none. The
 * primaries of a service must stay with one replica, or scaling down would leave some of them behind.
 */
function hasBetterPrimaryCandidate(view: StoreView, volume: Volume): boolean {
  const isBesidePrimary = (each: Volume): boolean => groupOf(view, each).some(isPrimary)
  return !isBesidePrimary(volume) && view.volumesNamed(volumeName(volume)).some(isBesidePrimary)
}
