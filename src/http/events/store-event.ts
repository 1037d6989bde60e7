import { isDeepStrictEqual } from 'node:util'
import type { EventMessage } from '../../api/engine/engine-json.ts'
import type { StoreEvent } from '../../api/generated/control.ts'
import type { Network, Node, Service } from '../../api/generated/objects.ts'
import { isSameData } from '../../base/same-data.ts'
import { updateStateText } from '../convert/service.ts'
import { volumeEvent } from '../convert/sticky-volume.ts'

type Attributes = Readonly<Record<string, string>>
interface Subject {
  readonly type: NonNullable<EventMessage['Type']>
  readonly id: string
  readonly attributes: Attributes
  /** Absent: that of the store. */
  readonly action?: string
}

/**
 * Converts a change of the store to a swarm event. Undefined for tasks, the cluster, old versions of secrets and
 * configs, and networks that only assigned an address to a task.
 */
export function storeEventToJson(event: StoreEvent): EventMessage | undefined {
  const subject = subjectOf(event)
  if (subject === undefined) return undefined
  return {
    Type: subject.type,
    Action: subject.action ?? event.action,
    Actor: { ID: subject.id, Attributes: subject.attributes },
    scope: 'swarm',
    time: Math.floor(event.atMs / 1000),
    timeNano: event.atMs * 1_000_000,
  }
}

function subjectOf({ action, object = {}, oldObject: old = {} }: StoreEvent): Subject | undefined {
  const { service, node, network, secret, config } = object
  if ((secret ?? config)?.earlierVersionOf) return undefined
  if (action === 'update' && network !== undefined && old.network !== undefined && isSameNetwork(network, old.network))
    return undefined
  if (object.volume !== undefined) {
    const event = old.volume === undefined ? undefined : volumeEvent(object.volume, old.volume)
    return event && { type: 'volume', id: event.attributes['name'] ?? '', ...event }
  }
  if (service !== undefined && old.service !== undefined && isOnlyJudged(service, old.service)) return undefined
  if (service !== undefined)
    return {
      type: 'service',
      id: service.id,
      attributes: { name: service.spec?.annotations?.name ?? '', ...serviceChanges(service, old.service) },
    }
  if (node !== undefined)
    return {
      type: 'node',
      id: node.id,
      attributes: { name: node.description?.hostname ?? '', ...nodeChanges(node, old.node) },
    }
  if (network !== undefined)
    return {
      type: 'network',
      id: network.id,
      attributes: { name: network.spec?.annotations?.name ?? '', type: network.spec?.driver?.name || 'overlay' },
    }
  if (secret !== undefined)
    return { type: 'secret', id: secret.id, attributes: { name: secret.spec?.annotations?.name ?? '' } }
  if (config !== undefined)
    return { type: 'config', id: config.id, attributes: { name: config.spec?.annotations?.name ?? '' } }
  return undefined
}

/** Whether the leader has only stored a verdict, which Docker has no event for. */
function isOnlyJudged(service: Service, old: Service): boolean {
  const verdict = ({ rollout, lastGood }: Service): unknown => [rollout, lastGood]
  const rest = (each: Service): unknown => ({ ...each, meta: undefined, rollout: undefined, lastGood: undefined })
  return !isSameData(verdict(service), verdict(old)) && isSameData(rest(service), rest(old))
}

/** Ignores the position of the address allocator. */
function isSameNetwork(network: Network, old: Network): boolean {
  const lasting = ({ spec, state }: Network): unknown => [spec, { ...state, lastOffset: 0, lastOffset6: 0 }]
  return isDeepStrictEqual(lasting(network), lasting(old))
}

function serviceChanges(service: Service, old: Service | undefined): Attributes {
  if (old === undefined) return {}
  return {
    ...changed('image', old.spec?.task?.container?.image, service.spec?.task?.container?.image),
    ...changed('replicas', countText(old.spec?.replicated?.replicas), countText(service.spec?.replicated?.replicas)),
    ...changed('updatestate', updateStateText(old.updateStatus?.state), updateStateText(service.updateStatus?.state)),
    ...reasonOf(service, old),
  }
}

/** Why the managers changed a service: its schedule or autoscaling. */
function reasonOf({ schedule, autoscale }: Service, old: Service): Attributes {
  const reasons = [
    (schedule?.lastRunMs ?? 0) === (old.schedule?.lastRunMs ?? 0) ? undefined : 'run of its schedule',
    schedule?.message === old.schedule?.message ? undefined : schedule?.message,
    autoscale?.changedAtMs === old.autoscale?.changedAtMs ? undefined : autoscale?.message,
    autoscale?.problem === old.autoscale?.problem ? undefined : autoscale?.problem,
  ].filter(reason => reason !== undefined && reason !== '')
  return reasons.length === 0 ? {} : { reason: reasons.join('; ') }
}

function nodeChanges(node: Node, old: Node | undefined): Attributes {
  if (old === undefined) return {}
  return {
    ...changed('availability', old.spec?.availability, node.spec?.availability),
    ...changed('role', old.role, node.role),
    ...changed('state', old.status?.state, node.status?.state),
    ...changed('leader', flagText(old.managerStatus?.leader), flagText(node.managerStatus?.leader)),
    ...changed('reachability', old.managerStatus?.reachability, node.managerStatus?.reachability),
  }
}

function changed(name: string, old: string | undefined, now: string | undefined): Attributes {
  if (old === now) return {}
  return {
    ...(old === undefined ? {} : { [`${name}.old`]: old }),
    ...(now === undefined ? {} : { [`${name}.new`]: now }),
  }
}

function countText(count: number | undefined): string | undefined {
  return count === undefined ? undefined : String(count)
}
function flagText(flag: boolean | undefined): string | undefined {
  return flag === undefined ? undefined : String(flag)
}
