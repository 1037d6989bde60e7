import type { Cors, HeaderValues, HttpStep } from '../http-step.ts'
import { readHeaderName, readHeaderValue } from '../http-values.ts'
import { readCount, readFlag, readPatterns, readPlainHeaderName, readWords } from '../step-values.ts'
import type { TraefikOptions, UnreadOptions } from './options.ts'

const REMOVED = 'no effect, as in Traefik 3'

export const UNREAD_HEADER_OPTIONS: UnreadOptions = {
  noted: { sslforcehost: REMOVED, sslhost: REMOVED, ssltemporaryredirect: REMOVED },
  unsupported: {
    accesscontrolalloworigin: 'Traefik 3 does not have it; write accesscontrolalloworiginlist',
    sslproxyheaders: 'write sslproxyheaders.NAME with the value of that header',
  },
}

/** Options that set a header to their value. */
const PLAIN = [
  ['contentsecuritypolicy', 'Content-Security-Policy'],
  ['contentsecuritypolicyreportonly', 'Content-Security-Policy-Report-Only'],
  ['featurepolicy', 'Feature-Policy'],
  ['permissionspolicy', 'Permissions-Policy'],
  ['referrerpolicy', 'Referrer-Policy'],
] as const

/** Each row has a boolean option, the header and value that it sets, and the option that overrides that value. */
const SWITCHES = [
  ['framedeny', 'X-Frame-Options', 'DENY', 'customframeoptionsvalue'],
  ['browserxssfilter', 'X-XSS-Protection', '1; mode=block', 'custombrowserxssvalue'],
  ['contenttypenosniff', 'X-Content-Type-Options', 'nosniff', undefined],
] as const

/**
 * The steps of Traefik's middleware `headers`. In a response, CORS headers override custom ones, which override the
 * security headers.
 */
export function readTraefikHeaders(options: TraefikOptions): readonly HttpStep[] {
  const cors = readCors(options)
  const isDevelopment = options.flag('isdevelopment')
  const steps: readonly HttpStep[] = [
    ...(cors === undefined ? [] : [{ kind: 'cors', ...cors } as const]),
    { kind: 'responseHeaders', headers: customHeaders(options, 'customresponseheaders') },
    { kind: 'requestHeaders', headers: customHeaders(options, 'customrequestheaders') },
    ...readAllowedHosts(options).filter(() => !isDevelopment),
    // As in Traefik 2.
    ...(options.flag('sslredirect') ? [{ kind: 'redirectScheme', permanent: true } as const] : []),
    { kind: 'responseHeaders', headers: securityHeaders(options) },
    ...readTransportSecurity(options).filter(() => !isDevelopment),
  ]
  return steps.filter(
    step => !step.kind.endsWith('Headers') || ('headers' in step && Object.keys(step.headers).length > 0),
  )
}

function readCors(options: TraefikOptions): Cors | undefined {
  const [origins = [], methods = [], headers = [], exposed = []] = [
    'alloworiginlist',
    'allowmethods',
    'allowheaders',
    'exposeheaders',
  ].map(option => options.readLenient(`accesscontrol${option}`, readWords))
  const originPatterns = options.readLenient('accesscontrolalloworiginlistregex', readPatterns) ?? []
  const credentials = options.readLenient('accesscontrolallowcredentials', readFlag) ?? false
  const maxAgeS = options.readLenient('accesscontrolmaxage', label =>
    label.value.trim() === '-1' ? -1 : readCount(label),
  )
  const vary = options.readLenient('addvaryheader', readFlag) ?? false
  const hasAnyList = [origins, methods, headers, exposed, originPatterns].some(list => list.length > 0)
  if (!hasAnyList && !credentials && !vary && maxAgeS === undefined) return undefined
  // Browsers take `*` literally in requests with credentials. `asked` allows what the preflight request asks for
  // instead.
  const hasLiteralWildcard = (list: readonly string[]): boolean => credentials && list.includes('*')
  const anyOrigin = origins.includes('*')
  return {
    origins: anyOrigin ? origins.slice(0, origins.indexOf('*')) : origins,
    originPatterns: anyOrigin ? [] : originPatterns,
    anyOrigin,
    credentials,
    methods: hasLiteralWildcard(methods) ? 'asked' : methods,
    headers: hasLiteralWildcard(headers) ? 'asked' : headers,
    exposed: hasLiteralWildcard(exposed) ? [] : exposed,
    ...(maxAgeS === undefined ? {} : { maxAgeS }),
    vary,
  }
}

function readAllowedHosts(options: TraefikOptions): readonly HttpStep[] {
  const hosts = options.readLenient('allowedhosts', readWords) ?? []
  const headers =
    options.readLenient('hostsproxyheaders', label => readWords(label).map(name => readPlainHeaderName(label, name))) ??
    []
  return hosts.length === 0 ? [] : [{ kind: 'allowedHosts', hosts, headers }]
}

function customHeaders(options: TraefikOptions, option: string): HeaderValues {
  return Object.fromEntries(
    options.under(option).map(([name, label]) => [readHeaderName(label, name), readHeaderValue(label)]),
  )
}

function securityHeaders(options: TraefikOptions): HeaderValues {
  const headers: [string, string][] = []
  const copy = (option: string, header: string): boolean => {
    const label = options.label(option)
    if (label === undefined || label.value === '') return false
    headers.push([header, readHeaderValue(label)])
    return true
  }
  for (const [option, header] of PLAIN) copy(option, header)
  for (const [option, header, value, custom] of SWITCHES) {
    const isOn = options.flag(option)
    const isCustom = custom !== undefined && copy(custom, header)
    if (isOn && !isCustom) headers.push([header, value])
  }
  return Object.fromEntries(headers)
}

/** Reads the HSTS and key pinning headers, which are normally sent only over HTTPS. */
function readTransportSecurity(options: TraefikOptions): readonly HttpStep[] {
  const secureIf = Object.fromEntries(
    options
      .under('sslproxyheaders')
      .flatMap(
        ([name, label]) =>
          options.report.attempt(label, () => [[readPlainHeaderName(label, name), readHeaderValue(label)] as const]) ??
          [],
      ),
  )
  const isForced = options.flag('forcestsheader')
  const seconds = options.count('stsseconds') ?? 0
  const subdomains = options.flag('stsincludesubdomains') ? '; includeSubDomains' : ''
  const preload = options.flag('stspreload') ? '; preload' : ''
  const strict: HeaderValues =
    seconds === 0 ? {} : { 'Strict-Transport-Security': `max-age=${seconds}${subdomains}${preload}` }
  const pins = options.label('publickey')
  const pinned: HeaderValues =
    pins === undefined || pins.value === '' ? {} : { 'Public-Key-Pins': readHeaderValue(pins) }
  return [
    { kind: 'responseHeaders', headers: strict, ...(isForced ? {} : { secureIf }) },
    { kind: 'responseHeaders', headers: pinned, secureIf },
  ]
}
