import {
  ACME_CHALLENGE,
  ACME_DIRECTORY,
  ACME_DNS_PROVIDER,
  ACME_DNS_RESOLVERS,
  ACME_DNS_SECRET,
  ACME_EAB_KID,
  ACME_EAB_SECRET,
  ACME_EMAIL,
  ACME_PROFILE,
} from '../../api/swarm/http/acme-settings.ts'
import { DASHBOARD_HOST, DASHBOARD_SECRET } from '../../api/swarm/http/dashboard-route.ts'
import { HTTP_INGRESS, HTTP_NODES, PROXY_PROTOCOL, TRUSTED_PROXIES } from '../../api/swarm/http/ingress-settings.ts'
import { LIMIT_LABELS } from '../../api/swarm/http/proxy-limits.ts'
import { EXPOSED_BY_DEFAULT } from '../../api/swarm/http/traefik/exposure.ts'
import { text, toggle, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'

/**
 * Short names that --acme-directory accepts for Let's Encrypt's ACME directories. The URLs are from its documentation.
 */
const ACME_DIRECTORIES: Readonly<Record<string, string>> = {
  letsencrypt: 'https://acme-v02.api.letsencrypt.org/directory',
  'letsencrypt-staging': 'https://acme-staging-v02.api.letsencrypt.org/directory',
}

/** Flags of both `swarm init` and `swarm update`. */
export const HTTP_FLAGS = {
  'http-ingress': toggle('Serve HTTP and HTTPS routes of services on ports 80 and 443 of all nodes: true or false', {
    takesWord: true,
  }),
  'acme-directory': text(
    'Certificate authority for HTTPS: letsencrypt, letsencrypt-staging or the URL of an ACME directory. You accept ' +
      'its terms of service. Turns on the HTTP ingress',
    { value: 'url' },
  ),
  'acme-email': text('Contact e-mail address, if the certificate authority requires one', { value: 'address' }),
  'acme-challenge': text(
    'ACME challenge: http-01 (port 80, the default), tls-alpn-01 (port 443) or dns-01. Wildcards always use dns-01',
    { value: 'type' },
  ),
  'acme-profile': text('Certificate profile of the authority, such as shortlived', { value: 'name' }),
  'acme-eab-kid': text('Key id for external account binding', { value: 'id' }),
  'acme-eab-secret': text('Secret with the HMAC key for external account binding', { value: 'name' }),
  'acme-dns-provider': text('DNS provider of lego that sets the records of dns-01; "": the ingress nodes serve them', {
    value: 'code',
  }),
  'acme-dns-secret': text("Secret with the DNS provider's credentials, as lines of NAME=VALUE", { value: 'name' }),
  'acme-dns-resolvers': text('Resolvers with which lego finds the zone and its name servers, separated by commas', {
    value: 'addresses',
  }),
  'http-nodes': text('Serve the HTTP ingress only on nodes with this label, NAME or NAME=VALUE; "" for all nodes', {
    value: 'label',
  }),
  'http-trusted-proxies': text('Load balancers whose X-Forwarded-For header is trusted, separated by commas', {
    value: 'subnets',
  }),
  'http-proxy-protocol': text('Load balancers that send a PROXY protocol header, separated by commas', {
    value: 'subnets',
  }),
  'http-keep-alive': text('How long idle client connections stay open (default 3m)', { value: 'duration' }),
  'http-header-timeout': text('Time for a client to send the headers of a request (default 1m)', { value: 'duration' }),
  'http-client-timeout': text('How long a client may stall in an upload or download (default 1h)', {
    value: 'duration',
  }),
  'http-connect-timeout': text('How long a request waits when no task accepts connections (default 30s)', {
    value: 'duration',
  }),
  'http-drain-timeout': text('How long WebSockets and streams outlive a reload of the proxy (default 24d)', {
    value: 'duration',
  }),
  'http-shutdown-delay': text('How long a node fails its health checks before its host shuts down (default 15s)', {
    value: 'duration',
  }),
  'http-header-size': text('Largest headers of a request or response, with the URL (default 64k)', { value: 'size' }),
}

/** Only `swarm update` has these flags, because they are validated against an existing cluster. */
export const DASHBOARD_FLAGS = {
  dashboard: text('Serve the dashboard to invited people under this name, through the HTTP ingress; "" turns it off', {
    value: 'host',
  }),
  'dashboard-secret': text("Secret with the dashboard's certificate and key, instead of one from the authority", {
    value: 'name',
  }),
}

/** Flags whose values are stored as they are; the managers check them. */
const PLAIN_LABELS = [
  ['acme-email', ACME_EMAIL],
  ['acme-challenge', ACME_CHALLENGE],
  ['acme-profile', ACME_PROFILE],
  ['acme-eab-kid', ACME_EAB_KID],
  ['acme-eab-secret', ACME_EAB_SECRET],
  ['acme-dns-provider', ACME_DNS_PROVIDER],
  ['acme-dns-secret', ACME_DNS_SECRET],
  ['acme-dns-resolvers', ACME_DNS_RESOLVERS],
  ['dashboard', DASHBOARD_HOST],
  ['dashboard-secret', DASHBOARD_SECRET],
  ['http-nodes', HTTP_NODES],
  ['http-trusted-proxies', TRUSTED_PROXIES],
  ['http-proxy-protocol', PROXY_PROTOCOL],
  ['http-keep-alive', LIMIT_LABELS.keepAliveMs],
  ['http-header-timeout', LIMIT_LABELS.headerTimeoutMs],
  ['http-client-timeout', LIMIT_LABELS.clientTimeoutMs],
  ['http-connect-timeout', LIMIT_LABELS.connectTimeoutMs],
  ['http-drain-timeout', LIMIT_LABELS.drainTimeoutMs],
  ['http-shutdown-delay', LIMIT_LABELS.shutdownDelayMs],
  ['http-header-size', LIMIT_LABELS.headerBytes],
] as const

/** Cluster labels for the flags that were given. */
export function httpLabels(
  flags: FlagValues<typeof HTTP_FLAGS> & Partial<FlagValues<typeof DASHBOARD_FLAGS>>,
  given: ReadonlySet<string>,
): readonly (readonly [string, string])[] {
  const directory = flags['acme-directory']
  const isIngressEnabled = given.has('http-ingress') ? flags['http-ingress'] : (directory ?? '') !== ''
  return [
    ...(given.has('http-ingress') || isIngressEnabled ? [[HTTP_INGRESS, String(isIngressEnabled)] as const] : []),
    ...(directory === undefined ? [] : [[ACME_DIRECTORY, directoryUrl(directory)] as const]),
    ...PLAIN_LABELS.flatMap(([flag, label]) => {
      const value = flags[flag]
      return value === undefined ? [] : [[label, value] as const]
    }),
  ]
}

/** Cluster labels that turn the ingress on with this certificate authority. @throws ShoalError `bad-usage` */
export function authorityLabels(directory: string): readonly (readonly [string, string])[] {
  if (directory === '') throw badUsage('--acme-directory is empty')
  return [
    [HTTP_INGRESS, 'true'],
    [ACME_DIRECTORY, directoryUrl(directory)],
  ]
}

/** Throws the managers' error with flags in place of the cluster labels that they set. */
export function rethrowWithFlags(error: unknown): never {
  const labels = [...PLAIN_LABELS, ['http-exposed-by-default', EXPOSED_BY_DEFAULT]]
  if (error instanceof Error)
    error.message = error.message.replaceAll(/(?:label )?(shoal\.http\.[\w-]+)/g, (whole, name: string) => {
      const flag = labels.find(([, label]) => label === name)?.[0]
      return flag === undefined ? whole : `--${flag}`
    })
  throw error
}

function directoryUrl(text: string): string {
  const url = ACME_DIRECTORIES[text] ?? text
  if (url !== '' && !(URL.canParse(url) && url.startsWith('https://')))
    throw badUsage(`--acme-directory: "${text}" is not ${Object.keys(ACME_DIRECTORIES).join(', ')} or an https:// URL`)
  return url
}
