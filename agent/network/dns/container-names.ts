import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { addressesIn } from './all-addresses.ts'
import type { LocalNames } from './dns-answer.ts'
import { bridgeNames, findAddresses, findName, overlayNames, type NameTable } from './name-table.ts'
import type { EndpointRecord } from '../network-records.ts'
import type { Sandboxes } from '../sandboxes.ts'

/**
 * Names that a container can resolve: those of its networks, in the order it joined them. Tables are built on first
 * use.
 */
export class ContainerNames {
  readonly #sandboxes: Pick<Sandboxes, 'get' | 'members'>
  readonly #overlayTable: (networkId: string) => OverlayTable | undefined
  readonly #tables = new Map<string, NameTable>()

  constructor(options: {
    readonly sandboxes: Pick<Sandboxes, 'get' | 'members'>
    readonly overlayTable: (networkId: string) => OverlayTable | undefined
  }) {
    this.#sandboxes = options.sandboxes
    this.#overlayTable = options.overlayTable
  }

  /** To be called when members or the table of a network changed. */
  invalidate(networkId: string): void {
    this.#tables.delete(networkId)
  }

  of(containerId: string): LocalNames {
    return {
      addresses: name => {
        const endpoints = this.#endpoints(containerId)
        const tables = endpoints.map(endpoint => this.#table(endpoint))
        const own = endpoints.flatMap(addressesIn)
        return findAddresses(tables, linkTarget(endpoints, name) ?? name, own)
      },
      reverse: address =>
        findName(
          this.#endpoints(containerId).map(endpoint => this.#table(endpoint)),
          address,
        ),
    }
  }

  #endpoints(containerId: string): readonly EndpointRecord[] {
    return (this.#sandboxes.get(containerId)?.endpoints ?? []).filter(endpoint => !this.#isNameless(endpoint))
  }

  /** Networks without names: the default bridge, the gateway bridge and the ingress network. */
  #isNameless({ isHidden, networkName, networkId }: EndpointRecord): boolean {
    return isHidden || networkName === 'bridge' || this.#overlayTable(networkId)?.ingress === true
  }

  #table(endpoint: EndpointRecord): NameTable {
    const known = this.#tables.get(endpoint.networkId)
    if (known !== undefined) return known
    const members = this.#sandboxes.members(endpoint.networkId)
    const overlay = this.#overlayTable(endpoint.networkId)
    const table = overlay === undefined ? bridgeNames(endpoint.networkName, members) : overlayNames(overlay, members)
    this.#tables.set(endpoint.networkId, table)
    return table
  }
}

/** Target of a `--link target:alias`, which only this container resolves. */
function linkTarget(endpoints: readonly EndpointRecord[], name: string): string | undefined {
  for (const link of endpoints.flatMap(endpoint => endpoint.links)) {
    const [target = '', alias = target] = link.split(':')
    if (alias.toLowerCase() === name) return target.replace(/^\//, '').toLowerCase()
  }
  return undefined
}
