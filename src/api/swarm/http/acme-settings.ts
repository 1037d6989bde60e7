import { parseIp } from '../../../base/ip-address.ts'
import type { Labels } from '../labels/label-values.ts'
import type { Cluster } from '../../generated/objects.ts'
import { DNS_PROVIDERS } from './dns-providers.ts'
import { badLabelText, badValue, listOf } from './http-values.ts'

/** Cluster labels for the certificate authority, set by `shoal swarm update`. An empty one is absent. */
export const ACME_DIRECTORY = 'shoal.http.acme-directory'
export const ACME_EMAIL = 'shoal.http.acme-email'
/** One of CHALLENGES; `http-01` by default. */
export const ACME_CHALLENGE = 'shoal.http.acme-challenge'
export const ACME_PROFILE = 'shoal.http.acme-profile'
/** External account binding: the key's id, and the name of the secret with the key. */
export const ACME_EAB_KID = 'shoal.http.acme-eab-kid'
export const ACME_EAB_SECRET = 'shoal.http.acme-eab-secret'
/**
 * For DNS-01: a provider of the ACME client lego, the secret with its credentials, and the resolvers that lego uses.
 */
export const ACME_DNS_PROVIDER = 'shoal.http.acme-dns-provider'
export const ACME_DNS_SECRET = 'shoal.http.acme-dns-secret'
export const ACME_DNS_RESOLVERS = 'shoal.http.acme-dns-resolvers'

export const ACME_LABELS: readonly string[] = [
  ...[ACME_DIRECTORY, ACME_EMAIL, ACME_CHALLENGE, ACME_PROFILE, ACME_EAB_KID, ACME_EAB_SECRET],
  ...[ACME_DNS_PROVIDER, ACME_DNS_SECRET, ACME_DNS_RESOLVERS],
]
const CHALLENGES = ['http-01', 'tls-alpn-01', 'dns-01'] as const
/** Pairs of a setting and another setting that it requires. */
const NEEDS = [
  [ACME_EAB_KID, ACME_EAB_SECRET],
  [ACME_EAB_SECRET, ACME_EAB_KID],
  [ACME_DNS_PROVIDER, ACME_DNS_SECRET],
  [ACME_DNS_SECRET, ACME_DNS_PROVIDER],
  [ACME_DNS_RESOLVERS, ACME_DNS_PROVIDER],
] as const

/** Unset settings are empty, except `challenge`. */
export interface AcmeSettings {
  readonly directory: string
  readonly email: string
  readonly challenge: (typeof CHALLENGES)[number]
  readonly profile: string
  readonly eabKid: string
  readonly eabSecret: string
  readonly dnsProvider: string
  readonly dnsSecret: string
  readonly dnsResolvers: readonly string[]
}

export function acmeSettings(cluster: Cluster | undefined): AcmeSettings {
  const setting = (name: string): string => cluster?.spec?.annotations?.labels[name] ?? ''
  return {
    directory: setting(ACME_DIRECTORY),
    email: setting(ACME_EMAIL),
    challenge: CHALLENGES.find(known => known === setting(ACME_CHALLENGE)) ?? 'http-01',
    profile: setting(ACME_PROFILE),
    eabKid: setting(ACME_EAB_KID),
    eabSecret: setting(ACME_EAB_SECRET),
    dnsProvider: setting(ACME_DNS_PROVIDER),
    dnsSecret: setting(ACME_DNS_SECRET),
    dnsResolvers: listOf(setting(ACME_DNS_RESOLVERS)),
  }
}

/** @throws ShoalError `invalid-spec` */
export function validateAcmeLabels(labels: Labels): void {
  for (const [name, value] of Object.entries(labels)) {
    if (value === '') continue
    if (name === ACME_CHALLENGE && !CHALLENGES.some(known => known === value))
      throw badValue({ name, value }, 'http-01, tls-alpn-01 or dns-01')
    if (name === ACME_PROFILE && !/^\w[\w.-]*$/.test(value))
      throw badValue({ name, value }, 'a name such as shortlived')
    // The error does not quote the value, in case the user has given the key itself.
    if ((name === ACME_EAB_SECRET || name === ACME_DNS_SECRET) && !/^[a-z\d][\w.-]{0,63}$/i.test(value))
      throw badLabelText({ name }, 'it must be the name of a secret, not its content')
    if (name === ACME_DNS_PROVIDER && !DNS_PROVIDERS.includes(value))
      throw badValue({ name, value }, `one of the supported providers: ${DNS_PROVIDERS.join(', ')}`)
    if (name === ACME_DNS_RESOLVERS && !listOf(value).every(isNameServer))
      throw badValue({ name, value }, 'a list of addresses such as 192.0.2.53 or [2001:db8::53]:5353')
  }
  for (const [name, needed] of NEEDS)
    if (labels[name] && !labels[needed])
      throw badLabelText({ name }, `it needs --${needed.replace('shoal.http.', '')}; set or clear both`)
}

function isNameServer(text: string): boolean {
  const [, ipv4, ipv6] = /^(?:([\d.]+)|\[(.+)\]):\d{1,5}$/.exec(text) ?? []
  return parseIp(ipv4 ?? ipv6 ?? text) !== undefined
}
