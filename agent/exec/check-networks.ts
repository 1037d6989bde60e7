import { isPredefinedNetwork } from '../../src/api/swarm/predefined-networks.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { messageOf, ShoalError } from '../../src/base/errors.ts'
import type { NetworkProgrammer } from './network-programmer.ts'

/**
 * @throws ShoalError `dependency-missing` (unavailable: retry) until the kernel has every network of the task; the
 * engine's error if it cannot create a network
 */
export function checkNetworks(task: Task, networks: Pick<NetworkProgrammer, 'isReady' | 'failureOf'>): void {
  for (const { networkId, addresses, address6 } of task.networks) {
    if (isPredefinedNetwork(networkId) || networks.isReady(networkId)) continue
    const failure = networks.failureOf(networkId)
    // A network with a local driver fails for a reason of this host; another host may be able to create it (D-925).
    const isFinal = (kind: ShoalError['kind']): boolean =>
      kind === 'not-implemented' || (addresses.length === 0 && address6 === undefined && kind !== 'conflict')
    if (failure instanceof ShoalError && isFinal(failure.kind)) throw failure
    throw new ShoalError(
      'unavailable',
      'dependency-missing',
      `network ${networkId} is not ready on this node: ` +
        `${failure === undefined ? 'its table has not arrived yet' : messageOf(failure)}`,
    )
  }
}
