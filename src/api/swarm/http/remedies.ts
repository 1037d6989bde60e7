/** Remedies for failed certificate orders, and for the ingress faults that nodes report. */
import type { RefusalCause } from '../../../base/certificate-authority.ts'
import type { HttpCertificate } from '../../generated/objects.ts'
import type { AcmeSettings } from './acme-settings.ts'
import { challengeRecordOf, nameServerOf } from './certificate-names.ts'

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

/**
 * Prefix of the fault that a node reports when it cannot switch to a newly installed HAProxy. Faults are plain text, so
 * they are recognised by prefix.
 */
export const UPDATE_FAULT = 'HAProxy was updated, but the earlier one serves on'

/** Why the order was refused. Undefined if the challenge failed, or if only a later version knows the cause. */
export function refusalCauseOf({ cause }: HttpCertificate): RefusalCause | undefined {
  return Object.keys(REMEDIES).find((known): known is RefusalCause => known === cause)
}

export function refusalRemedy(cause: RefusalCause | undefined, host: string, acme: AcmeSettings): string {
  if (cause !== undefined) return REMEDIES[cause](host, acme)
  const port = acme.challenge === 'tls-alpn-01' ? 443 : 80
  return `point ${host} at the ingress nodes, and open port ${port} to the internet`
}

export function faultRemedy(fault: string): string {
  if (fault.startsWith('cannot answer DNS-01 challenges'))
    return 'stop the name server on that address, point the NS record at other nodes, or use a DNS provider'
  if (fault.startsWith(UPDATE_FAULT)) return 'install a working HAProxy before that node reboots'
  return 'correct the label or the secret that it names'
}
