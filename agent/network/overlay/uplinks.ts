import type { Logger } from '../../../src/base/logger.ts'
import type { LinkOperation } from '../../kernel/links.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import { endpointOperations } from '../bridge/endpoint-links.ts'
import type { SandboxRecord } from '../network-records.ts'
import { GATEWAY_BRIDGE, type NetworkRegistry } from '../network-registry.ts'
import type { Sandboxes } from '../sandboxes.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import type { OverlayNetwork } from './overlay-network.ts'
import type { Overlays } from './overlays.ts'
import { boundEntries, lastingEntries } from './uplink-links.ts'
import { routerRules, uplinkRules, type PublishingUplink } from './uplink-rules.ts'

/**
 * An uplink answers ARP only for its own address. The sandbox has no route back to the host, so reverse path filtering,
 * which a namespace inherits from the host, would drop the host's ARP requests.
 */
const SYSCTLS = {
  'ipv4/conf/all/arp_ignore': '1',
  'ipv4/conf/all/rp_filter': '0',
  'ipv4/conf/default/rp_filter': '0',
}

export interface UplinksDeps {
  readonly kernel: NetworkKernel
  readonly registry: NetworkRegistry
  readonly overlays: Overlays
  readonly sandboxes: Sandboxes
  readonly logger: Logger
}

/** What an overlay's sandbox should have for one container's way out, for comparison with the kernel. */
export interface UplinkState {
  readonly networkId: string
  readonly links: readonly LinkOperation[]
  readonly rules: string
}

/** Routes and translates between containers' overlay addresses and their addresses on the gateway bridge (D-943). */
export class Uplinks {
  readonly #deps: UplinksDeps
  /** The rules that were last sent to each sandbox. Most containers publish no port there, and change nothing. */
  readonly #written = new WeakMap<OverlayNetwork, { readonly rules: string; readonly done: Promise<unknown> }>()

  constructor(deps: UplinksDeps) {
    this.#deps = deps
  }

  /** Makes the sandbox's rules match the containers' records. Call it before an uplink is plugged, too. */
  async guard(network: OverlayNetwork): Promise<void> {
    const { kernel, registry, sandboxes } = this.#deps
    const bridge = registry.byName(GATEWAY_BRIDGE)?.bridge
    if (bridge === undefined) return
    const uplinks = sandboxes.all().flatMap(record => (record.ports.length === 0 ? [] : (uplinkOf(record) ?? [])))
    const here = uplinks.filter(({ inner }) => inner.networkId === network.id)
    const rules = uplinkRules(network.table, bridge, here)
    let written = this.#written.get(network)
    if (written === undefined)
      for (const [key, value] of Object.entries(SYSCTLS)) kernel.netns.writeSysctl(network.sandboxPath, key, value)
    if (written?.rules !== rules)
      this.#written.set(network, (written = { rules, done: kernel.nft.run(network.sandboxPath, rules) }))
    try {
      await written.done
    } catch (error) {
      if (this.#written.get(network) === written) this.#written.delete(network)
      throw error
    }
  }

  /** Opens or repairs the container's way out, if it has an uplink; idempotent. */
  async open(record: SandboxRecord): Promise<void> {
    const { kernel, logger } = this.#deps
    const found = this.#find(record)
    if (found === undefined) return
    kernel.links.apply(found.network.sandboxPath, operationsOf(found))
    await this.guard(found.network)
    if (record.container.composeLinks?.mayRoute !== true) return
    for (const rules of routerRules(found.network.table, found.inner))
      await kernel.nft.run(record.netnsPath, rules).catch((err: unknown) => {
        logger.warn('a container that changes eth0 may lose its way out', { container: record.container.id, err })
      })
  }

  /** Removes what does not go with the container's interfaces. Its record must be gone, or have lost the uplink. */
  async close(record: SandboxRecord): Promise<void> {
    const { kernel, logger } = this.#deps
    const found = this.#find(record)
    if (found === undefined) return
    const { network, inner, ports } = found
    try {
      kernel.links.apply(network.sandboxPath, lastingEntries('delete', inner))
      if (ports.length === 0) return
      await this.guard(network)
      // A client that keeps sending would otherwise never reach the next container with the uplink's address.
      const addresses = new Set(addressesIn(inner))
      await kernel.conntrack.deleteByReplySource(network.sandboxPath, { tcp: addresses, udp: addresses })
    } catch (err) {
      logger.warn('failed to remove the way out of a container', { container: record.container.id, err })
    }
  }

  state(record: SandboxRecord): UplinkState | undefined {
    const found = this.#find(record)
    if (found === undefined) return undefined
    const { network } = found
    return { networkId: network.id, links: operationsOf(found), rules: this.#written.get(network)?.rules ?? '' }
  }

  #find(record: SandboxRecord): (PublishingUplink & { readonly network: OverlayNetwork }) | undefined {
    const uplink = uplinkOf(record)
    const network = uplink && this.#deps.overlays.get(uplink.inner.networkId)
    return uplink && network && { ...uplink, network }
  }
}

function uplinkOf({ endpoints, ports }: SandboxRecord): PublishingUplink | undefined {
  const outer = endpoints.find(endpoint => endpoint.uplinkOf !== undefined)
  const inner = endpoints.find(({ networkId }) => networkId === outer?.uplinkOf)
  return inner && outer && { inner, outer, ports }
}

function operationsOf(uplink: PublishingUplink): readonly LinkOperation[] {
  return [...endpointOperations(uplink.outer), ...boundEntries(uplink), ...lastingEntries('add', uplink.inner)]
}
