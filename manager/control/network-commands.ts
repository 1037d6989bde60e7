import { make } from '../../src/api/codec/codec.ts'
import { MTU_OPTION } from '../../src/api/swarm/defaults.ts'
import type { Network, Task } from '../../src/api/generated/objects.ts'
import type { NetworkSpec, ServiceSpec } from '../../src/api/generated/specs.ts'
import { isAtMost, isTaskLive } from '../../src/api/swarm/task-state.ts'
import { validateIsolation } from '../../src/api/swarm/labels/network-labels.ts'
import { invalidSpec, validateDnsName } from '../../src/api/swarm/validate-annotations.ts'
import { ShoalError } from '../../src/base/errors.ts'
import {
  bitsOf,
  familyOf,
  parseIp,
  parseIpSubnet,
  subnetHas,
  subnetsOverlap,
  type IpSubnet,
} from '../../src/base/ip-address.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { checkEncryption, withEncryption } from './encrypt-network.ts'
import { findObject } from '../store/find-object.ts'

/** What Linux accepts for an interface. */
const MTU_MIN = 68
const MTU_MAX = 65_535

const PREDEFINED = /^(bridge|host|none|null|default)$/
/** Drivers whose networks each host creates by itself, for the tasks that it runs (D-925). */
const DRIVERS_OF_HOSTS = ['bridge', 'macvlan', 'ipvlan']
/** A smaller network has no room for a gateway, a node and a task. */
const HOST_BITS_MIN = 3

/**
 * Creates a network; the allocator then gives an overlay its subnet.
 * @throws ShoalError `invalid-spec`, `name-conflict`, `not-supported`
 */
export function createNetwork(tx: StoreTx, id: string, spec: NetworkSpec): void {
  const name = validateDnsName(spec.annotations)
  if (PREDEFINED.test(name))
    throw new ShoalError(
      'permission-denied',
      'predefined-network',
      `operation is not permitted on predefined ${name} network`,
    )
  validateShape(spec)
  if (tx.findByName('network', name) !== undefined)
    throw new ShoalError('already-exists', 'name-conflict', `network ${name} already exists`)
  const ingress = ingressOf(tx)
  if (spec.ingress && ingress !== undefined) {
    throw new ShoalError('already-exists', 'name-conflict', `ingress network (${ingress.id}) is already present`)
  }
  validateSubnets(tx, spec)
  const complete = withEncryption(tx, spec)
  checkEncryption(tx, complete)
  tx.create('network', make('Network', { id, spec: complete }))
}

/** @throws ShoalError `network-in-use` (failed-precondition) naming its users */
export function removeNetwork(tx: StoreTx, ref: string): void {
  const network = findObject(tx, 'network', ref)
  const service = tx
    .list('service')
    .find(candidate =>
      network.spec?.ingress === true ? publishesIngress(candidate.spec) : namesNetwork(candidate.spec, network.id),
    )
  if (service !== undefined && network.spec?.ingress === true) {
    throw inUse(`ingress network cannot be removed because service ${service.id} depends on it`)
  }
  if (service !== undefined) throw inUse(`network ${network.id} is in use by service ${service.id}`)
  // Tasks of a service that was removed a moment ago may not have their new desired state yet.
  const task = tx
    .list('task')
    .find(
      candidate =>
        (candidate.serviceId === '' || tx.get('service', candidate.serviceId) !== undefined) &&
        isAtMost(candidate.desiredState, 'running') &&
        isTaskLive(candidate) &&
        candidate.networks.some(attachment => attachment.networkId === network.id),
    )
  if (task?.oneOff !== undefined) {
    const name = task.annotations?.name ?? task.id
    throw inUse(`network ${network.id} is in use by the one-off task ${name}; \`shoal task rm ${name}\` ends it`)
  }
  if (task !== undefined) throw inUse(`network ${network.id} is in use by task ${task.id}${containerText(tx, task)}`)
  tx.remove('network', network.id)
}

/** Names the plain container that a task attaches, since no list of tasks shows it. */
function containerText(view: StoreView, { spec, nodeId }: Task): string {
  if (spec?.attachment === undefined) return ''
  const { names, containerId } = spec.attachment
  const node = view.get('node', nodeId)?.description?.hostname ?? nodeId
  return ` (the container ${names[0] ?? containerId} on node ${node})`
}

function validateShape(spec: NetworkSpec): void {
  validateIsolation(spec)
  const driver = spec.driver?.name ?? ''
  if (spec.configOnly)
    throw invalidSpec(
      'configuration network can only contain network specific fields. Network operator fields like [ ingress | ' +
        'internal | attachable | scope ] are not supported.',
    )
  if (DRIVERS_OF_HOSTS.includes(driver)) return validateOfHosts(spec, driver)
  if (driver !== '' && driver !== 'overlay')
    throw notSupported(
      `network driver "${driver}" is not supported in the cluster; use overlay, ${DRIVERS_OF_HOSTS.join(', ')}`,
    )
  if (spec.configFrom !== '')
    throw notSupported(
      `overlay networks have no configuration on hosts; leave --config-from out, or use ${DRIVERS_OF_HOSTS.join(', ')}`,
    )
  validateMtu(spec.driver?.options[MTU_OPTION])
  if (spec.ingress && spec.attachable) throw invalidSpec('ingress network cannot be attachable')
  if (spec.ipv4Disabled === true && !spec.ipv6Enabled) throw invalidSpec('IPv4 or IPv6 must be enabled')
  for (const family of [4, 6] as const)
    if ((spec.ipam?.configs ?? []).filter(config => familyOf(config.subnet) === family).length > 1)
      throw notSupported(`an overlay network has one subnet of each family; give one --subnet of IPv${family}`)
}

function validateMtu(text = '0'): void {
  const mtu = /^\d+$/.test(text) ? Number(text) : -1
  if (mtu !== 0 && (mtu < MTU_MIN || mtu > MTU_MAX))
    throw invalidSpec(`option ${MTU_OPTION}: "${text}" is not a number from ${MTU_MIN} to ${MTU_MAX}`)
}

/** Refuses settings that only one host can know: the cluster does not store them. */
function validateOfHosts(spec: NetworkSpec, driver: string): void {
  if (spec.ingress) throw notSupported('only overlay driver is currently supported for ingress network')
  const hasOptions = Object.keys(spec.driver?.options ?? {}).length > 0
  if (spec.configFrom !== '' && (hasOptions || spec.ipv6Enabled || (spec.ipam?.configs.length ?? 0) > 0))
    throw invalidSpec(
      'user specified configurations are not supported if the network depends on a configuration network',
    )
  if (spec.ipv6Enabled || (spec.ipam?.configs.length ?? 0) > 0)
    throw notSupported(
      `each host has its own addresses on a ${driver} network: give them to "docker network create --config-only" ` +
        'there, and the name of that network to --config-from here',
    )
}

function validateSubnets(view: StoreView, spec: NetworkSpec): void {
  for (const config of spec.ipam?.configs ?? []) {
    if (config.subnet === '') continue
    const subnet = subnetOf(config.subnet)
    if (subnet === undefined) throw invalidSpec(`invalid CIDR address: ${config.subnet}`)
    const { family, prefix } = subnet
    if (family === 6 ? !spec.ipv6Enabled : spec.ipv4Disabled === true)
      throw invalidSpec(
        `the network has no IPv${family}, but a subnet of it: ${config.subnet}; give --ipv${family} too`,
      )
    const prefixMax = bitsOf(family) - HOST_BITS_MIN
    if (prefix > prefixMax) throw invalidSpec(`invalid subnet ${config.subnet}: the mask may be at most /${prefixMax}`)
    const gateway = config.gateway === '' ? undefined : parseIp(config.gateway)
    if (config.gateway !== '' && (gateway === undefined || !subnetHas(subnet, gateway))) {
      throw invalidSpec(`invalid gateway ${config.gateway}: it is not in subnet ${config.subnet}`)
    }
    const range = config.range === '' ? subnet : subnetOf(config.range)
    if (range === undefined || range.prefix < prefix || !subnetHas(subnet, { family: range.family, value: range.base }))
      throw invalidSpec(`invalid range ${config.range}: it is not in subnet ${config.subnet}`)
    if (takenSubnets(view).some(other => subnetsOverlap(other, subnet)))
      throw invalidSpec('invalid pool request: Pool overlaps with other one on this address space')
  }
}

export function takenSubnets(view: StoreView): readonly IpSubnet[] {
  return view.list('network').flatMap(({ spec, state }) => {
    const configs = state === undefined ? spec?.ipam?.configs : [...(state.ipam?.configs ?? []), state.ipv6]
    return (configs ?? []).flatMap(config => subnetOf(config?.subnet ?? '') ?? [])
  })
}

function subnetOf(cidr: string): IpSubnet | undefined {
  try {
    return parseIpSubnet(cidr)
  } catch {
    return undefined
  }
}

export function ingressOf(view: StoreView): Network | undefined {
  return view.list('network').find(network => network.spec?.ingress === true)
}

function publishesIngress(spec: ServiceSpec | undefined): boolean {
  return spec?.endpoint?.ports.some(port => port.publishMode === 'ingress') ?? false
}

function namesNetwork(spec: ServiceSpec | undefined, networkId: string): boolean {
  return [...(spec?.task?.networks ?? []), ...(spec?.networks ?? [])].some(config => config.target === networkId)
}

function inUse(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'network-in-use', message)
}
function notSupported(message: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', message)
}
