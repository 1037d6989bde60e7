import type { EndpointSettings } from '../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { bestMatch, isExact, stableReference, type Identified } from '../../src/base/find-by-reference.ts'
import type { NetworkedContainer } from './container-networks.ts'
import type { KnownNetworks } from './known-networks.ts'
import { modeNetwork, networkRefs } from './overlay/attachable-endpoints.ts'
import type { OverlayAttachments } from './overlay/overlay-attachments.ts'

/** Length of short ids, as in `docker ps`, which are assumed to be unique. */
const UNIQUE_LENGTH = 12

/** Resolves containers' network references, among the networks of this host and the cluster. */
export class WantedNetworks {
  readonly #known: KnownNetworks
  readonly #cluster: Pick<OverlayAttachments, 'find'> | undefined

  constructor(known: KnownNetworks, cluster: Pick<OverlayAttachments, 'find'> | undefined) {
    this.#known = known
    this.#cluster = cluster
  }

  /**
   * Chooses the networks of a new container: those in the request, or that of its NetworkMode if the request names
   * none, as in Docker. `hasLeftMode` means that it does not join the latter.
   * @throws as find()
   */
  async choose(container: NetworkedContainer): Promise<NetworkedContainer> {
    const named = await this.named(container)
    const joinsModeNetwork =
      Object.keys(named.endpoints).length === 0 || Object.hasOwn(named.endpoints, modeNetwork(named))
    return { ...named, hasLeftMode: networkRefs(named).length > 0 && !joinsModeNetwork }
  }

  /**
   * Replaces abbreviated network ids by full ones, so that networks created later do not change their meaning.
   * @throws as find()
   */
  async named(container: NetworkedContainer): Promise<NetworkedContainer> {
    const modeRef = networkRefs({ ...container, endpoints: {} })[0]
    if (modeRef === undefined && container.hasLeftMode !== true) return container
    const networkOfMode = modeRef === undefined ? undefined : await this.find(modeRef)
    const mode =
      networkOfMode === undefined || isExact(modeNetwork(container), networkOfMode) ? container.mode : networkOfMode.id
    const endpoints: Record<string, EndpointSettings> = {}
    for (const [ref, settings] of Object.entries(container.endpoints)) {
      const found = await this.find(ref)
      const name = found.id === networkOfMode?.id ? modeNetwork({ mode }) : stableReference(ref, found)
      endpoints[name] = { ...endpoints[name], ...settings }
    }
    return { ...container, mode, endpoints }
  }

  /**
   * Resolves a reference, including overlays that are not on this host yet.
   * @throws `no-such-network` (not-found), `ambiguous-reference` (invalid-argument), `network-not-attachable`
   * (permission-denied)
   */
  async find(ref: string): Promise<Identified> {
    const localMatches = this.#known.matching(ref)
    const isUnambiguous =
      localMatches.some(each => isExact(ref, each)) || (localMatches.length > 0 && ref.length >= UNIQUE_LENGTH)
    const clusterMatch = isUnambiguous ? undefined : await this.#askCluster(ref, localMatches.length > 0)
    const found = bestMatch<Identified>(
      'network',
      ref,
      clusterMatch === undefined ? localMatches : [...localMatches, clusterMatch],
    )
    if (found === undefined) throw new ShoalError('not-found', 'no-such-network', `network ${ref} not found`)
    return found
  }

  /** If the managers are unreachable, references to local networks still resolve. */
  async #askCluster(ref: string, hasLocalMatch: boolean): Promise<Identified | undefined> {
    try {
      return await this.#cluster?.find(ref)
    } catch (error) {
      const isUnreachable = error instanceof ShoalError && ['unavailable', 'deadline-exceeded'].includes(error.kind)
      if (hasLocalMatch && isUnreachable) return undefined
      throw error
    }
  }
}
