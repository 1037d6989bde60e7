import { parseGoRegexp, type GoRegexp } from '../../../base/go-regexp.ts'
import type { HttpMiddlewares } from './http-route.ts'
import {
  badLabelText,
  badValue,
  readAddresses,
  readHeaderName,
  readPath,
  readUrl,
  readUsers,
  shown,
  type Label,
} from './http-values.ts'
import { readTraefikHeaders, UNREAD_HEADERS } from './traefik-headers.ts'
import type { TraefikOptions, Unread } from './traefik-options.ts'

/** What a middleware does. */
export interface Effect {
  readonly middlewares?: HttpMiddlewares
  /** Redirects plain HTTP to HTTPS. */
  readonly secures?: boolean
  readonly redirect?: RegexRedirect
}

export interface RegexRedirect {
  readonly label: Label
  readonly expression: GoRegexp
  readonly replacement: string
}

interface Kind extends Unread {
  readonly read: (options: TraefikOptions) => Effect
}

const SOURCE = 'the ingress compares the address of the connection; leave the option out'

/** Middlewares that take effect, and their options. */
export const KINDS: ReadonlyMap<string, Kind> = new Map<string, Kind>([
  ['addprefix', { read: options => ({ middlewares: { add: addedPrefix(options) } }) }],
  [
    'basicauth',
    {
      read: readBasicAuth,
      ignored: ['realm'],
      refused: {
        headerfield: 'the ingress does not pass the name of the user on; leave the option out',
        usersfile: 'the ingress has no files; write the users into basicauth.users',
      },
    },
  ],
  [
    'buffering',
    {
      read: options => {
        const bodyMax = options.count('maxrequestbodybytes') ?? 0
        return bodyMax === 0 ? {} : { middlewares: { bodyMax } }
      },
      ignored: ['maxresponsebodybytes', 'memrequestbodybytes', 'memresponsebodybytes', 'retryexpression'],
    },
  ],
  [
    'forwardauth',
    {
      read: readForwardAuth,
      ignored: [
        'addauthcookiestoresponse',
        'authrequestheaders',
        'headerfield',
        'maxbodysize',
        'maxresponsebodysize',
        'preservelocationheader',
        'preserverequestmethod',
        'trustforwardheader',
      ],
      refused: {
        authresponseheadersregex: 'name each header in forwardauth.authresponseheaders',
        authsigninurl: 'let the service at forwardauth.address answer with the redirect',
        forwardbody: 'the ingress asks with the headers of a request alone; leave the option out',
        tls: 'the ingress cannot check that certificate; use an http:// address in a network of the cluster',
      },
    },
  ],
  [
    'headers',
    {
      read: options => ({ middlewares: readTraefikHeaders(options), secures: options.flag('sslredirect') }),
      ...UNREAD_HEADERS,
    },
  ],
  ['ipallowlist', { read: readAllowList, ignored: ['rejectstatuscode'], refused: { ipstrategy: SOURCE } }],
  ['ipwhitelist', { read: readAllowList, refused: { ipstrategy: SOURCE } }],
  ['ratelimit', { read: readRateLimit, ignored: ['redis', 'sourcecriterion'] }],
  ['redirectregex', { read: readRegexRedirect }],
  ['redirectscheme', { read: readSchemeRedirect }],
  ['stripprefix', { read: readStrippedPrefixes, ignored: ['forceslash'] }],
])

/** Middlewares without which a service works, and is as safe. */
export const IGNORED_KINDS: readonly string[] = [
  'circuitbreaker',
  'compress',
  'contenttype',
  'encodedcharacters',
  'errors',
  'grpcweb',
  'inflightreq',
  'retry',
]

/** The others, and what to write instead. */
export const REFUSED_KINDS: ReadonlyMap<string, string> = new Map([
  ['digestauth', 'write a middleware basicauth'],
  ['passtlsclientcert', 'the ingress asks for no certificates of clients; leave the middleware out'],
  ['plugin', 'the ingress has no plugins; leave the middleware out'],
  ['replacepath', 'write a middleware stripprefix or addprefix'],
  ['replacepathregex', 'write a middleware stripprefix or addprefix'],
  ['stripprefixregex', 'write a middleware stripprefix'],
])

function needed(options: TraefikOptions, option: string): Label {
  const label = options.label(option)
  if (label !== undefined) return label
  throw badLabelText(options.first, `the middleware also needs the option ${option}`)
}

function addedPrefix(options: TraefikOptions): string {
  const label = needed(options, 'prefix')
  const text = label.value.trim()
  return readPath(label, text.startsWith('/') ? text : `/${text}`)
}

function readBasicAuth(options: TraefikOptions): Effect {
  const users = options.label('users')
  const isHidden = options.flag('removeheader')
  // Without users, `finish` names the option that stands in their place.
  if (users === undefined && options.has('usersfile')) return {}
  const auth = { users: readUsers(users ?? needed(options, 'users')) }
  return { middlewares: isHidden ? { auth, requestHeaders: { Authorization: '' } } : { auth } }
}

function readForwardAuth(options: TraefikOptions): Effect {
  const address = readUrl(needed(options, 'address'))
  const headers = options.label('authresponseheaders')
  const names = options.list('authresponseheaders')
  const responseHeaders = headers === undefined ? [] : names.map(name => readHeaderName(headers, name))
  return { middlewares: { forwardAuth: { address, responseHeaders } } }
}

function readAllowList(options: TraefikOptions): Effect {
  return { middlewares: { allow: readAddresses(needed(options, 'sourcerange')) } }
}

function readRateLimit(options: TraefikOptions): Effect {
  const requests = options.count('average') ?? 0
  const burst = Math.max(1, options.count('burst') ?? 1)
  const periodMs = options.durationMs('period') ?? 0
  return requests === 0
    ? {}
    : { middlewares: { rate: { requests, burst, periodMs: periodMs === 0 ? 1000 : periodMs } } }
}

function readSchemeRedirect(options: TraefikOptions): Effect {
  const scheme = needed(options, 'scheme')
  const port = options.label('port')
  options.flag('permanent')
  if (scheme.value.trim().toLowerCase() !== 'https') throw badValue(scheme, 'https')
  if (port !== undefined && !['', '443'].includes(port.value.trim())) throw badValue(port, '443, the port for HTTPS')
  return { secures: true }
}

function readRegexRedirect(options: TraefikOptions): Effect {
  const label = needed(options, 'regex')
  const replacement = needed(options, 'replacement').value.trim()
  const expression = parseGoRegexp(label.value.trim())
  if (expression === undefined)
    throw badLabelText(label, `"${shown(label.value)}" is no regular expression of Go, or too long`)
  options.flag('permanent')
  // Doubled for a stack file, and not undone yet: no URL has a dollar sign before a brace.
  return { redirect: { label, expression, replacement: replacement.replaceAll('$$', () => '$') } }
}

function readStrippedPrefixes(options: TraefikOptions): Effect {
  const label = needed(options, 'prefixes')
  const strip = options.list('prefixes').map(prefix => readPath(label, prefix))
  if (strip.length === 0) throw badValue(label, 'a path such as /api')
  return { middlewares: { strip } }
}
