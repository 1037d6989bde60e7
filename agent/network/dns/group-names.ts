import type { OverlayEndpoint, OverlayService, OverlayTable } from '../../../src/api/engine/overlay.ts'
import { addressesIn, backendsOf, frontOf, servedBy } from './all-addresses.ts'

const SLOT = /^(.+)-(\d+)\.(.+)$/
const ALL_TASKS = 'tasks.'

/**
 * Resolves DNS names that depend on the client's group (its stack), and names of slots. Stacks on one network may each
 * have a service `db`: clients in a stack resolve it to their own (D-945).
 */
export class GroupNames {
  readonly #table: OverlayTable
  readonly #groups = new Map<string, OverlayService[]>()
  /** Services of this host's containers, by address. */
  readonly #clients = new Map<string, OverlayService>()
  readonly #endpointsByHostname = new Map<string, OverlayEndpoint[]>()

  constructor(table: OverlayTable, localAddresses: ReadonlySet<string>) {
    this.#table = table
    const byId = new Map(table.services.map(service => [service.serviceId, service]))
    for (const service of table.services) {
      if (service.group === undefined) continue
      const known = this.#groups.get(service.group)
      if (known === undefined) this.#groups.set(service.group, [service])
      else known.push(service)
    }
    for (const endpoint of table.endpoints) {
      const hostname = lower(endpoint.hostname)
      const namesakes = this.#endpointsByHostname.get(hostname ?? '')
      if (namesakes !== undefined) namesakes.push(endpoint)
      else if (hostname !== undefined) this.#endpointsByHostname.set(hostname, [endpoint])
      const local = addressesIn(endpoint).filter(address => localAddresses.has(address))
      const service = local.length === 0 ? undefined : byId.get(endpoint.serviceId)
      if (service?.group !== undefined) for (const address of local) this.#clients.set(address, service)
    }
  }

  /** Service of a container on this host, if the service belongs to a group. */
  clientAt(address: string): OverlayService | undefined {
    return this.#clients.get(address)
  }

  /**
   * Resolves a name for a client in a group; undefined if the group makes no difference. If the name is the short name
   * of a service in that group, only that group's services count. If it is an alias there, other groups' aliases count
   * too, but their services with that short name do not. Those are also hidden from a still-running task of a removed
   * service.
   * @param withoutGroup addresses that the name has without a group
   */
  own(client: OverlayService, name: string, withoutGroup: readonly string[]): readonly string[] | undefined {
    const bare = name.startsWith(ALL_TASKS) ? name.slice(ALL_TASKS.length) : name
    const own = (this.#groups.get(client.group ?? '') ?? []).filter(service => hasNameOrAlias(service, bare))
    if (own.some(service => lower(service.nameInGroup) === bare)) return addressesOf(own, name !== bare)
    // A client without names belongs to a removed service.
    if (own.length === 0 && client.names.length > 0) return undefined
    const inOtherGroups = this.#table.services.filter(
      service => service.group !== client.group && lower(service.nameInGroup) === bare && lower(service.name) !== bare,
    )
    const hidden = new Set(addressesOf(inOtherGroups, name !== bare))
    return hidden.size === 0 ? undefined : withoutGroup.filter(address => !hidden.has(address))
  }

  /** Containers of the client's group with this hostname: each stack may have a `rabbit-1`. */
  host(client: OverlayService, name: string): readonly string[] | undefined {
    if (!this.#endpointsByHostname.has(name)) return undefined
    const ids = new Set((this.#groups.get(client.group ?? '') ?? []).map(service => service.serviceId))
    const matched = (this.#endpointsByHostname.get(name) ?? []).filter(endpoint => ids.has(endpoint.serviceId))
    return matched.length === 0 ? undefined : matched.flatMap(servedBy)
  }

  /**
   * `web-1.web`: the current task in slot 1 of the service web. Within a group the short service name works too. The
   * name resolves to nothing while the slot has no task.
   */
  slot(client: OverlayService | undefined, name: string): readonly string[] | undefined {
    const [, first, slot, service] = SLOT.exec(name) ?? []
    if (service === undefined || first !== service) return undefined
    const own = client === undefined ? [] : (this.#groups.get(client.group ?? '') ?? [])
    const matched =
      own.find(each => lower(each.nameInGroup) === service) ??
      this.#table.services.find(each => each.names.length > 0 && lower(each.name) === service)
    if (matched === undefined) return undefined
    const isInSlot = (endpoint: OverlayEndpoint): boolean =>
      endpoint.serviceId === matched.serviceId && endpoint.slot === Number(slot) && endpoint.ready
    return this.#table.endpoints.filter(isInSlot).flatMap(addressesIn)
  }
}

function hasNameOrAlias(service: OverlayService, name: string): boolean {
  return lower(service.nameInGroup) === name || service.names.some(each => lower(each) === name)
}

function addressesOf(services: readonly OverlayService[], wantsTaskAddresses: boolean): readonly string[] {
  return services.flatMap(wantsTaskAddresses ? backendsOf : frontOf)
}

function lower(name: string | undefined): string | undefined {
  return name?.toLowerCase()
}
