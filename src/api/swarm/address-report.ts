/** What the requests along a stack's addresses mean for its deployment. */
import type { AddressReport, Observation, ObservedAddress } from '../generated/objects.ts'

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
  /** The error with which it answers, although it did not before the deployment. */
  readonly status?: number
}

export function portKey(port: number, protocol: string): string {
  return `${port}/${protocol}`
}

/**
 * Why the stack is down: no proxy serves; a route, a port that did answer or all ports of a service are silent; or a
 * route that answered well before its service was changed now answers with an error.
 */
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
  const erring = addresses.find(({ seen, earlierStatus }) => earlierStatus !== undefined && isServerError(seen))
  if (erring !== undefined) {
    const { service, seen, earlierStatus } = erring
    const reason = `answers ${seen?.status} through the HTTP ingress, where it answered ${earlierStatus} before`
    return { service, reason, status: seen?.status }
  }
  const isUnserved = addresses.some(({ seen }) => seen?.state === 'unserved')
  return isUnserved ? { service: '', reason: 'the HTTP ingress serves on no node' } : undefined
}

/** A 503 with Retry-After is no error, but the way in which applications show a maintenance page. */
export function isServerError({ status = 0, asksToRetry }: Partial<Observation> = {}): boolean {
  return status >= 500 && !(status === 503 && asksToRetry === true)
}

/** Whether the status is one that servers, and the proxies inside their containers, send while they start. */
export function meansNotYet(status: number | undefined): boolean {
  return status === 502 || status === 503 || status === 504
}
