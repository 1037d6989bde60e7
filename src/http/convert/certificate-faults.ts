/** The certificates of the cluster's authority, as `shoal ingress` shows them. */
import type { IngressCertificate } from '../../api/engine/ingress-json.ts'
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

type State = Pick<RouteState, 'authority' | 'challengePort' | 'certificates' | 'nowMs'>

const WAITS = 'waits for a rate limit of the authority'
const REMEDIES: Readonly<Record<RefusalCause, (host: string) => string>> = {
  limit: () => 'wait: the order is repeated then. Many names of one domain can share a wildcard certificate',
  unreachable: () => 'check that the managers reach the URL of --acme-directory, and trust its certificate',
  email: () =>
    'the authority refuses the e-mail address: give another with "shoal swarm update --acme-email ADDRESS", or none ' +
    'with --acme-email ""',
  binding: () =>
    'the authority needs a valid external account binding: put its HMAC key into a secret, and run ' +
    '"shoal swarm update --acme-eab-kid ID --acme-eab-secret NAME"',
  profile: () => 'choose another with "shoal swarm update --acme-profile NAME", or the default with --acme-profile ""',
  name: host => `use a name that the authority issues for, and let the CAA records of ${host} allow it`,
  delegation: host =>
    `add the DNS record "${challengeRecordOf(host)}. NS ${nameServerOf(host)}.", let ${nameServerOf(host)} point at ` +
    'the nodes by A or AAAA records (no CNAME), and open their port 53 for UDP and TCP; ' +
    `"dig TXT ${challengeRecordOf(host)}" must then answer. Or use a DNS provider (--acme-dns-provider)`,
  'dns-port': () => 'publish another port, or use a DNS provider: shoal swarm update --acme-dns-provider',
  provider: () =>
    'correct what the message names: lego on the managers, --acme-dns-provider, or the secret of --acme-dns-secret',
  propagation: host =>
    `the TXT record ${challengeRecordOf(host)} or its zone was not found. If the managers see another DNS than the ` +
    'authority (split DNS), set public name servers with "shoal swarm update --acme-dns-resolvers"; if the domain ' +
    'has a wildcard CNAME, keep any TXT record at that name; for a slow provider, raise its PROPAGATION_TIMEOUT',
}

/** Why a host with `tls=auto` has no certificate, or will not get its next one. */
export function certificateFault(host: string, state: State): RouteFault | undefined {
  const { authority, certificates, nowMs } = state
  const wildcard = certificates.get(wildcardOver(host))
  const own = certificates.get(host)
  // The wildcard's own route tells of its failures.
  if (wildcard !== own && coversNames(wildcard, nowMs)) return undefined
  const endMs = Math.max(own?.notAfterMs ?? 0, own?.notAfterMs ? 0 : (wildcard?.notAfterMs ?? 0))
  if (own !== undefined && own.failures > 0) return failureOf(own, endMs, state)
  if (endMs > nowMs) return undefined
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
      remedy: REMEDIES.limit(host),
    }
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

export function certificateToJson(certificate: HttpCertificate): IngressCertificate {
  const { host, notBeforeMs, notAfterMs, failures, error, nextTryMs, cause } = certificate
  return {
    Host: host,
    ...(notAfterMs === 0 ? {} : { NotBefore: timeText(notBeforeMs), NotAfter: timeText(notAfterMs) }),
    ...(notAfterMs === 0 || failures > 0 ? {} : { RenewAt: timeText(Math.round(renewalTimeMs(certificate))) }),
    Failures: failures,
    Error: error,
    ...(cause === undefined ? {} : { Cause: cause }),
    ...(nextTryMs === 0 ? {} : { NextTry: timeText(nextTryMs) }),
  }
}

/** @param endMs of the certificate that the host is served with */
function failureOf(status: HttpCertificate, endMs: number, { challengePort, nowMs }: State): RouteFault {
  const { host, error, nextTryMs, notAfterMs } = status
  const cause = Object.keys(REMEDIES).find((known): known is RefusalCause => known === status.cause)
  const isValid = endMs > nowMs
  const what =
    cause === 'limit'
      ? `${host} ${WAITS}`
      : cause === 'unreachable' || cause === 'dns-port' || cause === 'provider' || cause === 'propagation'
        ? `the order of a certificate for ${host} failed`
        : `the authority refused a certificate for ${host}`
  const remedy =
    cause === undefined
      ? `let ${host} and its port ${challengePort} lead from the internet to the nodes`
      : REMEDIES[cause](host)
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
