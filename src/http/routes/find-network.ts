import type { Network } from '../../api/engine/engine-json.ts'
import type { Network as SwarmNetwork } from '../../api/generated/objects.ts'
import type { ServiceSpec } from '../../api/generated/specs.ts'
import { isPredefinedNetwork } from '../../api/swarm/predefined-networks.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { bestMatch } from '../../base/find-by-reference.ts'
import { isPredefined } from '../convert/predefined-network.ts'
import type { ControlBackend } from './control-backend.ts'

export interface NetworkSources {
  /** @throws ShoalError not-found, `ambiguous-reference` */
  readonly host: (ref: string) => Promise<Network>
  /** Undefined: skip the swarm's networks. */
  readonly swarm: Pick<ControlBackend, 'get'> | undefined
}

/** A swarm network (`shared`) with this host's part of it (`own`), if any, or a network of this host alone. */
export type FoundNetwork =
  | { readonly shared: SwarmNetwork; readonly own: Network | undefined }
  | { readonly shared: undefined; readonly own: Network }

/**
 * Resolves a network among those of this host and of the swarm. For a name in both, the swarm's network wins. While no
 * manager is available, the host's information is used.
 * @throws ShoalError `no-such-network` (not-found), `ambiguous-reference` (invalid-argument)
 */
export async function findNetwork(sources: NetworkSources, ref: string, signal: AbortSignal): Promise<FoundNetwork> {
  const swarmLookup =
    sources.swarm === undefined ? SKIPPED_LOOKUP : await attempt(sources.swarm.get('network', ref, signal))
  const hostLookup = await attempt(sources.host(ref))
  const own = isRemoved(hostLookup.found, swarmLookup) ? undefined : hostLookup.found
  const chosen = bestMatch('network', ref, [
    ...(swarmLookup.found === undefined
      ? []
      : [
          {
            id: swarmLookup.found.id,
            name: swarmLookup.found.spec?.annotations?.name ?? '',
            shared: swarmLookup.found,
          },
        ]),
    ...(own === undefined ? [] : [{ id: own.Id ?? '', name: own.Name ?? '', shared: undefined }]),
  ])
  const isExact = chosen !== undefined && (chosen.id === ref || chosen.name === ref)
  const ambiguous = [swarmLookup, hostLookup].find(({ failure }) => failure?.code === 'ambiguous-reference')?.failure
  if (!isExact && ambiguous !== undefined) throw ambiguous
  if (chosen?.shared !== undefined)
    return { shared: chosen.shared, own: own?.Id === chosen.id ? own : (await attempt(sources.host(chosen.id))).found }
  if (own === undefined) throw new ShoalError('not-found', 'no-such-network', `network ${ref} not found`)
  return { shared: undefined, own }
}

interface Attempt<T> {
  readonly found?: T
  /** Why the lookup failed: not found, ambiguous, or no manager available. */
  readonly failure?: ShoalError
}
const SKIPPED_LOOKUP: Attempt<never> = {}

async function attempt<T>(call: Promise<T>): Promise<Attempt<T>> {
  try {
    return { found: await call }
  } catch (error) {
    if (error instanceof ShoalError && (error.code === 'ambiguous-reference' || EXPECTED.includes(error.kind)))
      return { failure: error }
    throw error
  }
}
const EXPECTED: readonly ShoalError['kind'][] = ['not-found', 'unavailable', 'deadline-exceeded']

/**
 * Whether `own` is left over from a removed swarm network. The host keeps it until its last container stops, but its
 * name is free at once.
 */
function isRemoved(own: Network | undefined, { failure }: Attempt<SwarmNetwork>): boolean {
  return failure?.kind === 'not-found' && own?.Scope === 'swarm'
}

/** Matches the full id of a swarm object. */
export const SWARM_ID = /^[0-9a-z]{25}$/

/**
 * Refuses services on a network of this host: the managers do not know it, and would read the name as an id prefix.
 * @param options `own` names the networks that are created together with the services, which are not checked
 * @throws ShoalError `network-of-host` (permission-denied)
 */
export async function checkServiceNetworks(
  specs: readonly ServiceSpec[],
  sources: NetworkSources,
  options: { readonly own?: ReadonlySet<string>; readonly signal: AbortSignal },
): Promise<void> {
  const targets = specs.flatMap(spec => [...spec.networks, ...(spec.task?.networks ?? [])]).map(({ target }) => target)
  for (const target of new Set(targets)) {
    if (SWARM_ID.test(target) || isPredefinedNetwork(target) || options.own?.has(target) === true) continue
    if (!(await mayBeOfHost(sources.host, target))) continue
    const found = await findNetwork(sources, target, options.signal).catch((error: unknown) => {
      if (hasCode(error, 'no-such-network')) return undefined
      throw error
    })
    if (found === undefined || found.shared !== undefined || isPredefined(found.own) || found.own.Scope === 'swarm')
      continue
    throw new ShoalError(
      'permission-denied',
      'network-of-host',
      `The network ${found.own.Name} cannot be used with services. Only networks scoped to the swarm can be used, ` +
        'such as those created with the overlay driver.',
    )
  }
}

/** Whether the reference may match a local network. Only then must the managers be asked about it. */
async function mayBeOfHost(host: NetworkSources['host'], ref: string): Promise<boolean> {
  try {
    return (await host(ref)).Scope !== 'swarm'
  } catch (error) {
    return !(error instanceof ShoalError && error.kind === 'not-found')
  }
}
