import type { HttpMiddlewares } from './http-route.ts'
import { readHeaderName, readHeaderValue } from './http-values.ts'
import type { TraefikOptions, Unread } from './traefik-options.ts'

export const UNREAD_HEADERS: Unread = {
  ignored: [
    'accesscontrolallowcredentials',
    'accesscontrolallowheaders',
    'accesscontrolallowmethods',
    'accesscontrolalloworigin',
    'accesscontrolalloworiginlist',
    'accesscontrolalloworiginlistregex',
    'accesscontrolexposeheaders',
    'accesscontrolmaxage',
    'addvaryheader',
    'allowedhosts',
    'hostsproxyheaders',
    'sslforcehost',
    'sslhost',
    'sslproxyheaders',
    'ssltemporaryredirect',
  ],
}

/** Options that set a header to their value. */
const PLAIN = [
  ['contentsecuritypolicy', 'Content-Security-Policy'],
  ['contentsecuritypolicyreportonly', 'Content-Security-Policy-Report-Only'],
  ['featurepolicy', 'Feature-Policy'],
  ['permissionspolicy', 'Permissions-Policy'],
  ['publickey', 'Public-Key-Pins'],
  ['referrerpolicy', 'Referrer-Policy'],
] as const

/** Options that set a header to a fixed value, and options that replace it. */
const SWITCHES = [
  ['framedeny', 'X-Frame-Options', 'DENY', 'customframeoptionsvalue'],
  ['browserxssfilter', 'X-XSS-Protection', '1; mode=block', 'custombrowserxssvalue'],
  ['contenttypenosniff', 'X-Content-Type-Options', 'nosniff', undefined],
] as const

/** The headers that Traefik's middleware `headers` sets. Custom ones go before those of its options. */
export function readTraefikHeaders(options: TraefikOptions): HttpMiddlewares {
  const requestHeaders = customHeaders(options, 'customrequestheaders')
  const responseHeaders = { ...securityHeaders(options), ...customHeaders(options, 'customresponseheaders') }
  return {
    ...(Object.keys(requestHeaders).length > 0 ? { requestHeaders } : {}),
    ...(Object.keys(responseHeaders).length > 0 ? { responseHeaders } : {}),
  }
}

function customHeaders(options: TraefikOptions, option: string): Readonly<Record<string, string>> {
  return Object.fromEntries(
    options.under(option).map(([name, label]) => [readHeaderName(label, name), readHeaderValue(label)]),
  )
}

function securityHeaders(options: TraefikOptions): Readonly<Record<string, string>> {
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
  const transport = strictTransport(options)
  return Object.fromEntries(transport === undefined ? headers : [...headers, ['Strict-Transport-Security', transport]])
}

/** Browsers heed it over HTTPS only, so it may always be there. */
function strictTransport(options: TraefikOptions): string | undefined {
  options.flag('forcestsheader')
  const seconds = options.count('stsseconds') ?? 0
  const subdomains = options.flag('stsincludesubdomains') ? '; includeSubDomains' : ''
  const preload = options.flag('stspreload') ? '; preload' : ''
  return options.flag('isdevelopment') || seconds === 0 ? undefined : `max-age=${seconds}${subdomains}${preload}`
}
