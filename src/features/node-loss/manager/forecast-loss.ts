/** Works out what the loss of a node would cost. */
import { GRACE_PERIODS } from '../../../../manager/dispatcher/dispatcher.ts'
import { GRACE_PERIODS_UNKNOWN } from '../../../../manager/dispatcher/unknown-nodes.ts'
import { findObject } from '../../../../manager/store/find-object.ts'
import { liveTasksOf, volumesOfNode } from '../../../../manager/store/groups/volume-group.ts'
import type { StoreTx, StoreView } from '../../../../manager/store/object-store.ts'
import { nameOf } from '../../../../manager/store/stack-objects.ts'
import type { LossForecast, LossObstacle, ServiceLoss, VolumeLoss } from '../../../api/generated/node-loss.ts'
import type { Node, Service, Volume } from '../../../api/generated/objects.ts'
import { heartbeatPeriodMsOf } from '../../../api/swarm/defaults.ts'
import { isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { ServiceRoutes } from '../../../api/swarm/http/service-routes.ts'
import { hasRuns } from '../../../api/swarm/service-lifetime.ts'
import { isTaskDesired, isTaskServing } from '../../../api/swarm/task-state.ts'
import { volumeName } from '../../../api/swarm/volume/volume-labels.ts'
import { rehearseLoss, servingTasks, type Rehearsal } from './rehearse-loss.ts'

export interface Leader extends Pick<Rehearsal, 'inventories' | 'failovers'> {
  readonly nodeId: string
  readonly nowMs: number
}

/**
 * @param tx a dry-run transaction, which cannot be used for anything else afterwards
 * @throws ShoalError `object-not-found` (not-found)
 */
export function forecastLoss(tx: StoreTx, ref: string, leader: Leader): LossForecast {
  const node = findObject(tx, 'node', ref)
  const managers = tx.list('node').filter(({ role }) => role === 'manager')
  // The leader has just been confirmed by a majority, whatever the state of those managers' nodes.
  const others = managers.filter(
    ({ id, status }) => id !== node.id && (node.role !== 'manager' || status?.state !== 'down'),
  )
  const volumes = volumesOfNode(tx, node.id).filter(({ hasData, users }) => hasData && users.length > 0)
  const ingress = ingressOf(tx, node)
  const keepsMajority = 2 * others.length > managers.length
  const services = keepsMajority ? lossesWithLeader(tx, node, leader) : lossesWithoutLeader(tx, node)
  return {
    ...{ nodeId: node.id, hostname: node.description?.hostname || node.id, ...ingress },
    ...{ managers: managers.length, remainingManagers: others.length },
    services: services.toSorted((one, other) => one.name.localeCompare(other.name)),
    volumes: volumes.map(volume => volumeLoss(volume, tx.get('volume', volume.id))),
  }
}

function lossesWithLeader(tx: StoreTx, node: Node, { nodeId, nowMs, ...parts }: Leader): readonly ServiceLoss[] {
  const before = servicesOn(tx, [node.id]).map(service => ({ service, tasks: servingTasks(tx, service.id) }))
  const periods = node.id === nodeId ? GRACE_PERIODS_UNKNOWN : GRACE_PERIODS
  const downAtMs = nowMs + periods * heartbeatPeriodMsOf(tx.cluster())
  const servesAtMs = rehearseLoss(tx, { ...parts, node, downAtMs, serviceIds: before.map(({ service }) => service.id) })
  return before.flatMap(({ service, tasks }): ServiceLoss | [] => {
    const loss = { name: nameOf(service), replicas: tasks.length, remaining: servingTasks(tx, service.id).length }
    const atMs = tasks.every(task => task.nodeId === node.id) ? servesAtMs.get(service.id) : undefined
    // A global service has one task on each node, so it lacks none while another node has one.
    const isWhole = loss.remaining >= (service.spec?.global === undefined ? loss.replicas : 1)
    if (isWhole && atMs === undefined) return []
    const obstacle = isWhole ? 'none' : obstacleOf(tx, service, node)
    const hasVolumes = tasks.some(({ volumes }) => volumes !== undefined)
    return { ...loss, obstacle, hasVolumes, ...(atMs !== undefined && { downMs: atMs - nowMs }) }
  })
}

/** Nothing is replaced, and each node stops the tasks whose volumes could otherwise fail over. */
function lossesWithoutLeader(view: StoreView, node: Node): readonly ServiceLoss[] {
  const leased = view.list('volume').filter(({ leaseMs }) => leaseMs !== undefined)
  const fenced = new Set(leased.flatMap(volume => liveTasksOf(view, [volume])).map(({ id }) => id))
  return servicesOn(view, [node.id, ...leased.map(({ nodeId }) => nodeId)]).flatMap((service): ServiceLoss | [] => {
    const tasks = servingTasks(view, service.id)
    const remaining = tasks.filter(({ id, nodeId }) => nodeId !== node.id && !fenced.has(id)).length
    if (remaining >= (service.spec?.global === undefined ? tasks.length : 1)) return []
    const obstacle = tasks.some(({ nodeId }) => nodeId === node.id) ? 'majority' : 'lease'
    const hasVolumes = tasks.some(({ volumes }) => volumes !== undefined)
    return { name: nameOf(service), replicas: tasks.length, remaining, obstacle, hasVolumes }
  })
}

/** The services that serve on these nodes. Jobs do not count: they run again, or fail visibly. */
function servicesOn(view: StoreView, nodeIds: readonly string[]): readonly Service[] {
  const tasks = [...new Set(nodeIds)].flatMap(id => view.tasksOfNode(id))
  const ids = new Set(tasks.filter(task => isTaskDesired(task) && isTaskServing(task)).map(task => task.serviceId))
  return [...ids].flatMap(id => view.get('service', id) ?? []).filter(service => !hasRuns(service))
}

/** @param view as the cluster has come to rest without the node */
function obstacleOf(view: StoreView, service: Service, node: Node): LossObstacle {
  const waiting = view.tasksOfService(service.id).find(task => isTaskDesired(task) && !isTaskServing(task))
  if (waiting === undefined) return service.spec?.global === undefined ? 'policy' : 'placement'
  if (volumesOfNode(view, node.id).some(({ users }) => users.some(user => user.service === nameOf(service))))
    return 'data'
  return waiting.waitsFor === undefined ? 'placement' : 'dependency'
}

function volumeLoss(volume: Volume, after: Volume | undefined): VolumeLoss {
  const backup = volume.backups?.last
  return {
    name: volumeName(volume),
    copyAtMs: Math.max(0, ...volume.copies.map(({ atMs }) => atMs)),
    backupAtMs: backup === undefined || backup.isOnSameDisk === true ? 0 : backup.atMs,
    failsOver: after !== undefined && after.nodeId !== volume.nodeId,
  }
}

function ingressOf(view: StoreView, node: Node): Pick<LossForecast, 'hosts' | 'ingress'> {
  const cluster = view.cluster()
  if (!isIngressNode(cluster, node)) return { hosts: [], ingress: [] }
  const routes = new ServiceRoutes().allServed(view.list('service'), cluster)
  const ingress = view
    .list('node')
    .filter(each => each === node || (isIngressNode(cluster, each) && each.status?.state !== 'down'))
    .map(({ id, status, description }) => ({
      nodeId: id,
      addresses: [status?.addr ?? '', ...(description?.links?.addresses ?? [])],
    }))
  return { hosts: [...new Set(routes.map(({ host }) => host))].sort(), ingress }
}
