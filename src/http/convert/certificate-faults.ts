/** The certificates of the cluster's authority, as `shoal ingress` shows them. */
import type { IngressCertificate } from '../../api/engine/ingress-json.ts'
import type { AcmeSettings } from '../../api/swarm/http/acme-settings.ts'
import {
  certificateSecretName,
  challengeRecordOf,
  nameServerOf,
  wildcardOver,
} from '../../api/swarm/http/certificate-names.ts'
import { coversNames, newOrderLimit, renewalTimeMs } from '../../api/swarm/http/certificate-status.ts'
import type { HttpCertificate } from '../../api/swarm/objects.ts'
import type { RefusalCause } from '../../base/certificate-authority.ts'
import type { RouteFault, RouteState } from './ingress-faults.ts'
import { timeText } from './json-value.ts'

type State = Pick<RouteState, 'acme' | 'certificates' | 'own' | 'nowMs'>

const WAITS = 'waits for a rate limit of the authority'
/** Causes that are not the authority's decision. */
const FAILURES: readonly RefusalCause[] = ['unreachable', 'directory', 'dns-port', 'provider', 'propagation']
const REMEDIES: Readonly<Record<RefusalCause, (host: string, acme: AcmeSettings) => string>> = {
  limit: () => 'wait: the order is repeated then. Many names of one domain can share a wildcard certificate',
  unreachable: () => 'check that the managers reach the URL of --acme-directory, and trust its certificate',
  directory: () => 'correct the URL with "shoal swarm update --acme-directory URL"; it usually ends in /directory',
  email: () =>
    'the authority refuses the e-mail address: give another with "shoal swarm update --acme-email ADDRESS", or none ' +
    'with --acme-email ""',
  binding: (_host, { eabSecret }) =>
    eabSecret === ''
      ? 'the authority needs an external account binding: put its HMAC key into a secret, and run ' +
        '"shoal swarm update --acme-eab-kid ID --acme-eab-secret NAME"'
      : `compare --acme-eab-kid and the HMAC key in the secret ${eabSecret} with those from the authority`,
  profile: () => 'choose another with "shoal swarm update --acme-profile NAME", or the default with --acme-profile ""',
  name: host => `use a name that the authority issues for, and let the CAA records of ${host} allow it`,
  delegation: host =>
    `add the DNS record "${challengeRecordOf(host)}. NS ${nameServerOf(host)}.", let ${nameServerOf(host)} point at ` +
    'the nodes by A or AAAA records (no CNAME), and open their port 53 for UDP and TCP; ' +
    `"dig TXT ${challengeRecordOf(host)}" must then answer. Or use a DNS provider (--acme-dns-provider)`,
  'dns-port': () => 'publish another port, or use a DNS provider: shoal swarm update --acme-dns-provider',
  provider: () =>
    'correct what the message names: lego on the managers, --acme-dns-provider, or the secret of --acme-dns-secret',
  propagation: (host, { dnsResolvers }) =>
    `the TXT record ${challengeRecordOf(host)} or its zone was not found. ` +
    (dnsResolvers.length === 0
      ? 'If the managers see another DNS than the authority (split DNS), set public resolvers with ' +
        '"shoal swarm update --acme-dns-resolvers". '
      : `Check that ${dnsResolvers.join(', ')} can resolve the zone. `) +
    "The managers' own resolver must find the addresses of the zone's name servers. If the domain has a wildcard " +
    'CNAME, keep any TXT record at that name; for a slow provider, raise its PROPAGATION_TIMEOUT',
}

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
      remedy: REMEDIES.limit(host, acme),
    }
  if (failed !== undefined) return repeatedOrder(host, endMs, nowMs)
  return {
    state: endMs === 0 ? 'ordering' : 'expired',
    message: `the certificate of ${host} ${endMs === 0 ? 'is being ordered' : 'has expired'}`,
    remedy: 'wait some seconds, and look again',
  }
}

/** For a fault of a node; undefined unless it is one of its name server for DNS-01. */
export function dnsFaultRemedy(fault: string): string | undefined {
  return fault.startsWith('cannot answer DNS-01 challenges')
    ? 'stop the name server on that address, point the NS record at other nodes, or use a DNS provider'
    : undefined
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
  const cause = Object.keys(REMEDIES).find((known): known is RefusalCause => known === status.cause)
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
  const { eabSecret, challenge } = acme
  if (cause === undefined) {
    const port = challenge === 'tls-alpn-01' ? 443 : 80
    return { error, remedy: `point ${host} at the ingress nodes, and open port ${port} to the internet` }
  }
  const isNamed = (name: string): boolean => name.toLowerCase() === eabSecret.toLowerCase()
  if (cause === 'binding' && eabSecret !== '' && ![...own.keys()].some(isNamed))
    return {
      error: `the secret ${eabSecret} of --acme-eab-secret does not exist`,
      remedy: `create it from a file with the authority's HMAC key: shoal secret create ${eabSecret} FILE`,
    }
  return { error, remedy: REMEDIES[cause](host, acme) }
}
