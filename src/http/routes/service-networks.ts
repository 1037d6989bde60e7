import type { ServiceSpec } from '../../api/generated/specs.ts'
import { isPredefinedNetwork } from '../../api/swarm/predefined-networks.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { isPredefined } from '../convert/predefined-network.ts'
import { findNetwork, type NetworkSources } from './find-network.ts'

/** A whole id of an object of the swarm. */
export const SWARM_ID = /^[0-9a-z]{25}$/

/**
 * Refuses services on a network of this host: the managers do not know it, and would read the name as an id prefix.
 * @param own names of networks that are created together with the services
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
