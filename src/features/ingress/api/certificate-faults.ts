/** The certificates of the cluster's authority, as `shoal ingress` shows them. */
import type { IngressCertificate } from '../model/ingress-json.ts'
import { certificateSecretName, wildcardOver } from '../../../api/swarm/http/certificate-names.ts'
import { refusalCauseOf, refusalRemedy } from '../../../api/swarm/http/certificate-remedies.ts'
import { coversNames, newOrderLimit, renewalTimeMs } from '../../../api/swarm/http/certificate-status.ts'
import type { HttpCertificate } from '../../../api/generated/objects.ts'
import type { RefusalCause } from '../../../base/certificate-authority.ts'
import type { RouteFault, RouteState } from './ingress-faults.ts'
import { timeText } from '../../../http/convert/json-value.ts'

type State = Pick<RouteState, 'acme' | 'certificates' | 'own' | 'nowMs'>

const WAITS = 'waits for a rate limit of the authority'
/** Causes that are not the authority's decision. */
const FAILURES: readonly RefusalCause[] = ['unreachable', 'directory', 'dns-port', 'provider', 'propagation']

/** Why a host with `tls=auto` has no certificate, or will not get its next one. */
export function certificateFault(host: string, state: State): RouteFault | undefined {
  const { acme, certificates, nowMs } = state
  const authority = acme.directory
  const wildcard = certificates.get(wildcardOver(host))
  const own = certificates.get(host)
  // The wildcard's own route tells of its failures.
  if (wildcard !== own && coversNames(wildcard, nowMs)) return undefined
  const endMs = Math.max(own?.notAfterMs ?? 0, own?.notAfterMs ? 0 : (wildcard?.notAfterMs ?? 0))
  const failed = own !== undefined && own.failures > 0 ? own : undefined
  if (failed !== undefined && failed.nextTryMs > nowMs) return failureOf(failed, endMs, state)
  if (endMs > nowMs) return failed === undefined || authority === '' ? undefined : repeatedOrder(host, endMs, nowMs)
  if (authority === '')
    return {
      state: 'no certificate',
      message: `${host} has no certificate, and the cluster no authority to order one from`,
      remedy:
        'set one with "shoal swarm update --acme-directory letsencrypt", or give the service the label ' +
        'shoal.http.tls=off or shoal.http.tls=secret:NAME',
    }
  const limit = endMs === 0 ? newOrderLimit(certificates.values(), authority, nowMs) : undefined
  if (limit !== undefined)
    return {
      state: 'limited',
      message: `${host} ${WAITS}: ${limit.error}; next try at ${timeText(limit.untilMs)}`,
      remedy: refusalRemedy('limit', host, acme),
    }
  if (failed !== undefined) return repeatedOrder(host, endMs, nowMs)
  return {
    state: endMs === 0 ? 'ordering' : 'expired',
    message: `the certificate of ${host} ${endMs === 0 ? 'is being ordered' : 'has expired'}`,
    remedy: 'wait some seconds, and look again',
  }
}

export function certificateToJson(certificate: HttpCertificate, nowMs: number): IngressCertificate {
  const { host, notBeforeMs, notAfterMs, failures, error, nextTryMs, cause } = certificate
  return {
    Host: host,
    ...(notAfterMs === 0 ? {} : { NotBefore: timeText(notBeforeMs), NotAfter: timeText(notAfterMs) }),
    ...(notAfterMs === 0 || failures > 0 ? {} : { RenewAt: timeText(Math.round(renewalTimeMs(certificate))) }),
    Failures: failures,
    Error: error,
    ...(cause === undefined ? {} : { Cause: cause }),
    ...(nextTryMs <= nowMs ? {} : { NextTry: timeText(nextTryMs) }),
  }
}

/** The pause after a failure is over. Its message is left out, since the user may have corrected the cause. */
function repeatedOrder(host: string, endMs: number, nowMs: number): RouteFault {
  const isValid = endMs > nowMs
  return {
    state: endMs === 0 || isValid ? 'ordering' : 'expired',
    isHint: isValid,
    message:
      `a new order of a certificate for ${host} is under way, after one that failed` +
      (endMs === 0 ? '' : `; the present one ${isValid ? 'ends' : 'ended'} at ${timeText(endMs)}`),
    remedy: 'wait for its result; with a DNS provider, that can take minutes',
  }
}

/** @param endMs of the certificate that the host is served with */
function failureOf(status: HttpCertificate, endMs: number, state: State): RouteFault {
  const { host, nextTryMs, notAfterMs } = status
  const cause = refusalCauseOf(status)
  const isValid = endMs > state.nowMs
  const what =
    cause === 'limit'
      ? `${host} ${WAITS}`
      : cause !== undefined && FAILURES.includes(cause)
        ? `the order of a certificate for ${host} failed`
        : `the authority refused a certificate for ${host}`
  const { error, remedy } = explain(status, cause, state)
  const canRestart = notAfterMs === 0 && cause !== 'limit'
  return {
    state: cause === 'limit' ? 'limited' : 'refused',
    isHint: isValid,
    message:
      `${what}: ${error}; next try at ${timeText(nextTryMs)}` +
      (isValid ? `, the present one ends at ${timeText(endMs)}` : ''),
    remedy: remedy + (canRestart ? `; to try again at once: shoal secret rm ${certificateSecretName(host)}` : ''),
  }
}

function explain(
  { host, error }: HttpCertificate,
  cause: RefusalCause | undefined,
  { acme, own }: State,
): { readonly error: string; readonly remedy: string } {
  const { eabSecret } = acme
  const isNamed = (name: string): boolean => name.toLowerCase() === eabSecret.toLowerCase()
  if (cause === 'binding' && eabSecret !== '' && ![...own.keys()].some(isNamed))
    return {
      error: `the secret ${eabSecret} of --acme-eab-secret does not exist`,
      remedy: `create it from a file with the authority's HMAC key: shoal secret create ${eabSecret} FILE`,
    }
  return { error, remedy: refusalRemedy(cause, host, acme) }
}
