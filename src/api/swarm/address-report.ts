/** What the requests along a stack's addresses mean for its deployment. */
import type { AddressReport, ObservedAddress } from '../generated/objects.ts'

/** How long a node waits for the answer of an application. */
export const ADDRESS_REQUEST_TIMEOUT_MS = 10_000
/** How long silent addresses are tried again, since a server may open its ports one after another. */
export const ADDRESS_PATIENCE_MS = 30_000
/** The note of an address that could have been checked. */
export const NO_NODE_RESPONDS = 'no node responds'

export interface AddressFault {
  /** The service that does not answer; empty if the ingress is at fault. */
  readonly service: string
  /** Follows the service's name. It has no host name, because viewers may read outcomes, but not labels. */
  readonly reason: string
}

export function portKey(port: number, protocol: string): string {
  return `${port}/${protocol}`
}

/** Why the stack is down: no proxy serves, or a route, a port that did answer or all ports of a service are silent. */
export function addressFault(report: Pick<AddressReport, 'addresses'> | undefined): AddressFault | undefined {
  const addresses = report?.addresses ?? []
  const isSilent = ({ seen }: ObservedAddress): boolean => seen?.state === 'silent'
  // Some silent ports are fine: Compose files often publish an unused one, such as 443 or a debugger's.
  const mayAnswer = new Set(addresses.filter(each => !isSilent(each)).map(({ service }) => service))
  const isNeeded = ({ isRoute, hasAnswered, service }: ObservedAddress): boolean =>
    isRoute || hasAnswered === true || !mayAnswer.has(service)
  const silent = addresses.find(each => isSilent(each) && isNeeded(each))
  if (silent !== undefined) {
    const { service, isRoute, key, seen } = silent
    const where = isRoute ? 'through the HTTP ingress' : `on port ${parseInt(key, 10)}`
    return { service, reason: `does not answer ${where}: ${seen?.note}` }
  }
  const isUnserved = addresses.some(({ seen }) => seen?.state === 'unserved')
  return isUnserved ? { service: '', reason: 'the HTTP ingress serves on no node' } : undefined
}
