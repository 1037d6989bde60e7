import { createSocket } from 'node:dgram'
import { decode, encode } from 'dns-packet'
import type { NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import { afterRunning } from '../../../src/base/async/patient-timer.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { ContainerState } from '../container-attachments.ts'
import type { NetworkedContainer } from '../container-networks.ts'
import { RESOLVER_ADDRESS } from '../dns/dns-server.ts'
import type { OverlayNetwork } from '../overlay/overlay-network.ts'
import { isSameSet, RESTART_REMEDY } from './overlay-faults.ts'

/** Short, because the resolver runs in this process. */
const QUERY_TIMEOUT_MS = 1200
const USUAL_RESPONSE_MS = 100

/** Resolves a service's name as the container would, and compares the answer with the table. */
export async function nameFaults(
  { kernel, clock }: { readonly kernel: Pick<NetworkKernel, 'sockets'>; readonly clock: Clock },
  { table }: OverlayNetwork,
  container: NetworkedContainer,
  { netns, names, resolver }: ContainerState,
): Promise<readonly NetworkFault[]> {
  const addresses = (name: string): readonly string[] =>
    (names.addresses(name.toLowerCase()) ?? []).filter(ip => familyOf(ip) === 4)
  const name = [...table.services.map(service => service.name), container.name].find(each => addresses(each).length > 0)
  if (resolver === undefined || name === undefined) return []
  const wanted = addresses(name)
  const answer = await queryResolver(kernel, clock, netns, name)
  if (answer !== undefined && isSameSet(answer, wanted)) return []
  const why =
    answer === undefined
      ? `${RESOLVER_ADDRESS} does not answer`
      : `the answer for ${name} is ${answer.join(', ') || 'empty'} instead of ${wanted.join(', ')}`
  return [
    {
      Code: 'names-wrong',
      Network: table.name,
      Problem: `the container ${container.name} does not find others by name: ${why}`,
      Remedy:
        `${RESTART_REMEDY}. If it comes back, a program in the container takes port 53: ` +
        'see nft list ruleset there',
    },
  ]
}

/** IPv4 addresses of a name, as the container resolves it; undefined if the resolver does not answer. */
async function queryResolver(
  { sockets }: Pick<NetworkKernel, 'sockets'>,
  clock: Clock,
  netns: string,
  name: string,
): Promise<readonly string[] | undefined> {
  return new Promise(resolve => {
    const socket = createSocket('udp4')
    const done = (answer: readonly string[] | undefined): void => {
      timer.cancel()
      socket.close()
      resolve(answer)
    }
    // This timeout does not count time during which the process was stalled.
    const timer = afterRunning(clock, QUERY_TIMEOUT_MS, () => done(undefined), USUAL_RESPONSE_MS)
    socket.once('error', () => done(undefined))
    socket.once('message', bytes => done(addressesIn(bytes)))
    socket.bind({ fd: sockets.bind(netns, 'udp', '0.0.0.0', 0).fd }, () =>
      socket.send(encode({ type: 'query', id: 1, questions: [{ type: 'A', name }] }), 53, RESOLVER_ADDRESS),
    )
  })
}

function addressesIn(bytes: Buffer): readonly string[] {
  try {
    return (decode(bytes).answers ?? []).flatMap(answer => (answer.type === 'A' ? [answer.data] : []))
  } catch {
    return []
  }
}
