import { ShoalError } from '../../src/base/errors.ts'
import { bestMatch, isExact, matching } from '../../src/base/find-by-reference.ts'
import type { NetworkRecord } from './network-records.ts'
import type { NetworkRegistry } from './network-registry.ts'
import type { OverlayNetwork } from './overlay/overlay-network.ts'
import type { Overlays } from './overlay/overlays.ts'

/** A local network, or an overlay that is present on this host. */
export type KnownNetwork = { readonly id: string; readonly name: string; readonly type: string } & (
  | { readonly kind: 'local'; readonly record: NetworkRecord }
  | { readonly kind: 'overlay'; readonly network: OverlayNetwork }
)

/**
 * Looks up the networks on this host by name or id. If a local network and an overlay have the same name, the overlay
 * wins.
 */
export class KnownNetworks {
  readonly #registry: NetworkRegistry
  readonly #overlays: Overlays

  constructor(registry: NetworkRegistry, overlays: Overlays) {
    this.#registry = registry
    this.#overlays = overlays
  }

  all(): readonly KnownNetwork[] {
    return [...this.#overlays.named().map(fromOverlay), ...this.#registry.records().map(fromLocalRecord)]
  }

  /** @throws `no-such-network` (not-found), `ambiguous-reference` (invalid-argument) */
  get(ref: string): KnownNetwork {
    const found = this.find(ref)
    if (found === undefined) throw new ShoalError('not-found', 'no-such-network', `network ${ref} not found`)
    return found
  }

  /** @throws `ambiguous-reference` (invalid-argument) */
  find(ref: string): KnownNetwork | undefined {
    return bestMatch('network', ref, this.matching(ref))
  }

  /** Network with exactly this id or name. */
  exactly(ref: string): KnownNetwork | undefined {
    return bestMatch(
      'network',
      ref,
      this.matching(ref).filter(each => isExact(ref, each)),
    )
  }

  /** Networks whose name is the reference or whose id begins with it. */
  matching(ref: string): readonly KnownNetwork[] {
    // An overlay that was removed from the cluster can only be found by id (D-840).
    const overlay = this.#overlays.get(ref)
    return overlay === undefined ? matching(ref, this.all()) : [fromOverlay(overlay)]
  }
}

function fromLocalRecord(record: NetworkRecord): KnownNetwork {
  return { kind: 'local', id: record.id, name: record.name, type: record.driver, record }
}

function fromOverlay(network: OverlayNetwork): KnownNetwork {
  return { kind: 'overlay', id: network.id, name: network.name, type: 'overlay', network }
}
