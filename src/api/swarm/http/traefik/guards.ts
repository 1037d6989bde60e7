import type { ForwardAuth, RequestSource } from '../http-step.ts'
import {
  badValue,
  listOf,
  readAddresses,
  readHeaderName,
  readHeaderValue,
  readUrl,
  readUsers,
  type Label,
} from '../http-values.ts'
import {
  readCount,
  readForwardAuthUrl,
  readFlag,
  readHeaderNames,
  readPattern,
  readPlainHeaderName,
} from '../step-values.ts'
import type { Effect, MiddlewareKind } from './middlewares.ts'
import type { TraefikOptions } from './options.ts'

const IP_STRATEGY_ADVICE =
  'the ingress finds the client behind the proxies of "shoal swarm update --http-trusted-proxies"; leave the option out'
const IN_FLIGHT_MAX = 1_000_000

/** Traefik's middlewares that can reject requests, and their options. */
export const GUARDS: readonly (readonly [string, MiddlewareKind])[] = [
  [
    'basicauth',
    { read: readBasicAuth, refused: { usersfile: 'the ingress has no files; write the users into basicauth.users' } },
  ],
  [
    'forwardauth',
    {
      read: readForwardAuth,
      noted: {
        headerfield: 'no effect on requests, as in Traefik, where it names the user for the access log',
        maxbodysize: 'no effect without forwardbody, as in Traefik',
      },
      refused: {
        forwardbody: 'the ingress asks with the headers of a request alone; leave the option out',
        tls: 'the ingress cannot check that certificate; use an http:// address in a network of the cluster',
      },
    },
  ],
  [
    'inflightreq',
    {
      read: readInFlight,
      unsupported: {
        'sourcecriterion.ipstrategy': IP_STRATEGY_ADVICE,
        '*': 'write inflightreq.amount, and a sourcecriterion',
      },
    },
  ],
  ['ipallowlist', { read: readAllowList, refused: { ipstrategy: IP_STRATEGY_ADVICE } }],
  ['ipwhitelist', { read: readAllowList, refused: { ipstrategy: IP_STRATEGY_ADVICE } }],
  [
    'ratelimit',
    {
      read: readRateLimit,
      unsupported: { redis: 'each node counts for itself; leave the option out', sourcecriterion: IP_STRATEGY_ADVICE },
    },
  ],
]

function readBasicAuth(options: TraefikOptions): Effect {
  const users = options.label('users')
  const removesHeader = options.flag('removeheader')
  // Leave the error to finish(), which refuses `usersfile` by name.
  if (users === undefined && options.has('usersfile')) return { steps: [] }
  // Shoal 0.1.0 parses a `#` comment as a user, and needs commas between lines.
  if (users !== undefined && listOf(users.value).some(user => /^#|[\r\n]/.test(user)))
    options.report.needsNewerNodes(users)
  const userHeader = options.readForNewerNodes('headerfield', label => readHeaderName(label, label.value.trim()))
  const auth = {
    kind: 'auth',
    users: { users: readUsers(users ?? options.required('users')) },
    realm: options.readLenient('realm', readHeaderValue) || 'traefik',
    ...(userHeader === undefined ? {} : { userHeader }),
  } as const
  return { steps: removesHeader ? [auth, { kind: 'requestHeaders', headers: { Authorization: '' } }] : [auth] }
}

function readForwardAuth(options: TraefikOptions): Effect {
  const address = readForwardAuthUrl(options.required('address'), options.report)
  const headers = options.label('authresponseheaders')
  const names = options.list('authresponseheaders')
  const trust = options.label('trustforwardheader')
  const trusts = trust === undefined ? undefined : options.report.attempt(trust, readFlag)
  const listed = (option: string): readonly string[] | undefined => {
    const found = options.readLenient(option, readHeaderNames)
    return found?.length === 0 ? undefined : found
  }
  for (const [option, acceptedValues] of ACCEPTED_VALUES) {
    options.accept(option, acceptedValues)
    if (options.has(option)) options.report.needsNewerNodes(options.first)
  }
  const all: ForwardAuth = {
    address,
    isUnverified: /^(?:1|t|true)$/i.test(options.label('tls.insecureskipverify')?.value.trim() ?? ''),
    responseHeaders: headers === undefined ? [] : names.map(name => readHeaderName(headers, name)),
    responsePattern: options.readForNewerNodes('authresponseheadersregex', label =>
      label.value.trim() === '' ? undefined : readPattern(label),
    ),
    requestHeaders: listed('authrequestheaders'),
    // X-Forwarded-* headers: `renewed` takes client, scheme and host from the request itself; `own` also drops the
    // others.
    forwarded: trusts === undefined ? 'renewed' : trusts ? undefined : 'own',
    cookies: listed('addauthcookiestoresponse'),
    keepsMethod: options.readLenient('preserverequestmethod', readFlag),
    // Resolve the Location header against the auth address, unless that is a bare service name, to which no client
    // could follow a redirect.
    resolvesLocation:
      options.readLenient('preservelocationheader', readFlag) !== true && /[.:]/.test(new URL(address).hostname),
    signInUrl: options.readForNewerNodes('authsigninurl', readUrl),
    answerBytesMax: options.readLenient('maxresponsebodysize', label =>
      label.value.trim() === '-1' ? undefined : readCount(label),
    ),
  }
  const given = Object.entries(all).filter(([, value]) => value !== undefined && value !== false)
  return { steps: [{ kind: 'forwardAuth', address, responseHeaders: [], ...Object.fromEntries(given) }] }
}

/** Values with which otherwise refused options are accepted, because the ingress can honour them. */
const ACCEPTED_VALUES = [
  ['tls.insecureskipverify', /^(?:[01tf]|true|false)$/i],
  ['forwardbody', /^(?:0|f|false)$/i],
] as const

function readAllowList(options: TraefikOptions): Effect {
  const addresses = readAddresses(options.required('sourcerange'))
  const status = options.readLenient('rejectstatuscode', label => readCountInRange(label, 400, 599))
  return { steps: [{ kind: 'allow', addresses, ...(status === undefined ? {} : { status }) }] }
}

function readRateLimit(options: TraefikOptions): Effect {
  const requests = options.count('average') ?? 0
  const burst = Math.max(1, options.count('burst') ?? 1)
  const periodMs = options.durationMs('period') || 1_000
  const per = readSource(options)
  return { steps: requests === 0 ? [] : [{ kind: 'rate', requests, burst, periodMs, ...(per ? { per } : {}) }] }
}

function readInFlight(options: TraefikOptions): Effect {
  const max = options.readLenient('amount', label => readCountInRange(label, 1, IN_FLIGHT_MAX))
  const per = readSource(options) ?? { header: 'host' }
  if (!options.has('amount')) options.report.unsupported(options.first, 'the middleware also needs the option amount')
  return { steps: max === undefined ? [] : [{ kind: 'inFlight', max, per }] }
}

function readSource(options: TraefikOptions): RequestSource | undefined {
  const header = options.readLenient('sourcecriterion.requestheadername', readPlainHeaderName)
  const isByHost = options.readLenient('sourcecriterion.requesthost', readFlag)
  const ipv6Prefix = options.readLenient('sourcecriterion.ipstrategy.ipv6subnet', label =>
    readCountInRange(label, 0, 128),
  )
  if (header !== undefined || isByHost === true) return { header: header ?? 'host' }
  return ipv6Prefix === undefined ? undefined : { ipv6Prefix }
}

function readCountInRange(label: Label, min: number, max: number): number {
  const count = readCount(label)
  if (count < min || count > max) throw badValue(label, `a number from ${min} to ${max}`)
  return count
}
