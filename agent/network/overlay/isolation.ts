import type { OverlayEndpoint, OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'

/** Network option that isolates stacks (`stack`) or services (`service`) from each other. */
const OPTION = 'shoal.isolation'
/**
 * The number (packet mark) given to containers without a service. They cannot open connections, but some services can
 * reach them.
 */
const NO_SERVICE = 1
const EVERYBODY = '*'

/** Allowed connections on a network with isolated services (D-949). Containers with equal rights share a number. */
export interface Isolation {
  /** Container address -> number. */
  readonly numbers: ReadonlyMap<string, number>
  /** `ADDRESS . NUMBER`: containers with this number may connect to the address, a container's or a virtual IP. */
  readonly reachable: ReadonlySet<string>
}

/**
 * Undefined for a network without isolation.
 * @param table one family's view of the table
 */
export function isolationOf(table: OverlayTable | undefined): Isolation | undefined {
  const kind = table?.options[OPTION]
  if (table === undefined || (kind !== 'stack' && kind !== 'service')) return undefined
  const services = new Map(table.services.map(service => [service.serviceId, service]))
  const groupOf = (serviceId: string): string => {
    const group = kind === 'stack' ? services.get(serviceId)?.group : undefined
    return group === undefined ? `service ${serviceId}` : `stack ${group}`
  }
  const targets = targetsOf(table, groupOf)
  const numbers = new Map<string, number>()
  const reachable = new Set<string>()
  const byRights = new Map<string, number>()
  const taken = new Set<number>()
  for (const { address, serviceId } of [...table.endpoints].sort(byService)) {
    if (serviceId === '') {
      numbers.set(address, NO_SERVICE)
      continue
    }
    const rights = [groupOf(serviceId), ...declaredTargetsOf(services.get(serviceId))]
    const key = JSON.stringify(rights)
    let number = byRights.get(key)
    if (number === undefined) {
      number = freeNumber(key, taken)
      taken.add(number)
      byRights.set(key, number)
      for (const right of rights) for (const target of targets.get(right) ?? []) reachable.add(`${target} . ${number}`)
    }
    numbers.set(address, number)
  }
  return { numbers, reachable }
}

/**
 * @param families rules of the network for each family; empty without isolation
 * @param clients addresses of the client container, on any network
 */
export function mayReach(families: readonly Isolation[], clients: readonly string[], address: string): boolean {
  const isReached = ({ numbers, reachable }: Isolation): boolean =>
    clients.some(client => reachable.has(`${address} . ${numbers.get(client) ?? 0}`))
  return families.length === 0 || families.some(isReached)
}

/** Addresses of containers and virtual IPs: by service, by group, and all. */
function targetsOf(
  table: OverlayTable,
  groupOf: (serviceId: string) => string,
): ReadonlyMap<string, readonly string[]> {
  const targets = new Map<string, string[]>()
  const add = (serviceId: string, address: string): void => {
    for (const key of new Set([EVERYBODY, `service ${serviceId}`, groupOf(serviceId)])) {
      const known = targets.get(key)
      if (known === undefined) targets.set(key, [address])
      else known.push(address)
    }
  }
  for (const { serviceId, address } of table.endpoints) add(serviceId, address)
  for (const { serviceId, virtualIp } of table.services) if (virtualIp !== '') add(serviceId, virtualIp)
  return targets
}

function declaredTargetsOf(service: OverlayService | undefined): readonly string[] {
  return [...(service?.reaches ?? [])].map(id => (id === EVERYBODY ? id : `service ${id}`)).sort()
}

/** Picks an unused number: the hash of the key, incremented on collision. */
function freeNumber(key: string, taken: ReadonlySet<number>): number {
  let hash = 0x811c9dc5
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key.charCodeAt(at), 0x01000193)
  let number = hash >>> 1
  while (number <= NO_SERVICE || taken.has(number)) number += 1
  return number
}

function byService(a: OverlayEndpoint, b: OverlayEndpoint): number {
  return a.serviceId < b.serviceId ? -1 : Number(a.serviceId > b.serviceId)
}
