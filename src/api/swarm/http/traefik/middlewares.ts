import { parseGoRegexp, type GoRegexp } from '../../../../base/go-regexp/go-regexp.ts'
import type { HttpStep } from '../http-step.ts'
import { badLabelText, badValue, readPath, ROUTES_MAX, shown, type Label } from '../http-values.ts'
import {
  COMPRESSED_TYPES,
  readCount,
  readFlag,
  readMediaTypes,
  readPatterns,
  readRewrite,
  replacementOf,
} from '../step-values.ts'
import { GUARDS } from './guards.ts'
import { readTraefikHeaders, UNREAD_HEADER_OPTIONS } from './headers.ts'
import type { TraefikOptions, UnreadOptions } from './options.ts'

/** What a middleware does. */
export interface Effect {
  readonly steps: readonly HttpStep[]
  /** Set for `redirectregex`, so that the router can test whether it redirects to HTTPS. */
  readonly redirect?: RegexRedirect
}

export interface RegexRedirect {
  readonly label: Label
  readonly expression: GoRegexp
  readonly replacement: string
}

export interface MiddlewareKind extends UnreadOptions {
  readonly read: (options: TraefikOptions) => Effect
}

const NOTHING: Effect = { steps: [] }
const STREAMED = 'not needed: bodies are passed on as they come, not stored'
const RETRIED = 'not needed: a request whose task does not accept the connection goes to another task'
/** The accepted values of `retryexpression`: empty, or one with which Traefik retries only on network errors. */
const NETWORK_ERRORS = /^(?:IsNetworkError\(\)(?: *&& *Attempts\(\) *<=? *\d+)?)?$/

/** Middlewares that are known, and their options. */
export const KINDS: ReadonlyMap<string, MiddlewareKind> = new Map<string, MiddlewareKind>([
  ...GUARDS,
  ['addprefix', { read: options => singleStep({ kind: 'add', prefix: pathOf(options.required('prefix')) }) }],
  [
    'buffering',
    {
      read: readBuffering,
      noted: { memrequestbodybytes: STREAMED, memresponsebodybytes: STREAMED },
      unsupported: {
        maxresponsebodybytes: 'responses are passed on as they come, whatever their size; leave the option out',
        retryexpression: 'only requests that reach no task are sent again; leave the option out',
      },
    },
  ],
  [
    'compress',
    {
      read: readCompress,
      noted: { minresponsebodybytes: 'shorter responses are compressed too; clients get the same content' },
      unsupported: {
        encodings: 'the ingress compresses with gzip alone; add gzip, or leave the option out',
        '*': 'write compress=true, with includedcontenttypes or excludedcontenttypes; gzip is for clients that ask',
      },
    },
  ],
  ['headers', { read: options => ({ steps: readTraefikHeaders(options) }), ...UNREAD_HEADER_OPTIONS }],
  ['redirectregex', { read: readRegexRedirect }],
  ['redirectscheme', { read: readSchemeRedirect }],
  ['replacepath', { read: newerKind(options => ({ kind: 'replacePath', path: pathOf(options.required('path')) })) }],
  [
    'replacepathregex',
    {
      read: newerKind(options => ({
        kind: 'replacePathRegex',
        rewrite: readRewrite(options.required('regex'), options.required('replacement'), '?#'),
      })),
    },
  ],
  [
    'retry',
    {
      read: () => NOTHING,
      noted: { attempts: RETRIED, initialinterval: RETRIED },
      unsupported: { '*': 'only requests that reach no task are sent again; leave the option out' },
    },
  ],
  ['stripprefix', { read: readStrippedPrefixes, noted: { forceslash: 'not needed: a path always begins with /' } }],
  [
    'stripprefixregex',
    { read: newerKind(options => ({ kind: 'stripRegex', patterns: readPatterns(options.required('regex')) })) },
  ],
  unsupportedKind('circuitbreaker', 'give the container a health check, or write a middleware inflightreq'),
  unsupportedKind('contenttype', 'let the service send Content-Type, or set it with headers.customresponseheaders'),
  unsupportedKind('encodedcharacters', 'it refuses the paths that would have another route once decoded; leave it out'),
  unsupportedKind(
    'errors',
    'let the service send its error pages, or write shoal.http.maintenance for a maintenance page',
  ),
  unsupportedKind('grpcweb', 'let the service speak gRPC-Web, or put a proxy for it in front'),
])

/** Unsupported middlewares that are an error rather than ignored, each with what to write instead. */
export const REFUSED_KINDS: ReadonlyMap<string, string> = new Map([
  ['digestauth', 'write a middleware basicauth'],
  ['passtlsclientcert', 'the ingress asks for no certificates of clients; leave the middleware out'],
  ['plugin', 'the ingress has no plugins; leave the middleware out'],
])

function singleStep(step: HttpStep): Effect {
  return { steps: [step] }
}

/** Wraps the parser of a middleware that 0.1.0 refused, to report that it needs newer nodes. */
function newerKind(read: (options: TraefikOptions) => HttpStep): MiddlewareKind['read'] {
  return options => {
    options.report.needsNewerNodes(options.first)
    return singleStep(read(options))
  }
}

/**
 * Defines a middleware kind that the ingress lacks. Its labels are reported as unsupported instead of throwing, because
 * Shoal 0.1.0 ignored them, so stored services may have them.
 */
function unsupportedKind(kind: string, instead: string): readonly [string, MiddlewareKind] {
  const read = (options: TraefikOptions): Effect => {
    // `autodetect=false` turns the middleware off, so it can be accepted.
    if (kind === 'contenttype') options.accept('autodetect', /^(?:0|f|false)$/i)
    return NOTHING
  }
  return [kind, { read, unsupported: { '*': `the ingress has no ${kind}; ${instead}` } }]
}

function pathOf(label: Label): string {
  const text = label.value.trim()
  return readPath(label, text.startsWith('/') ? text : `/${text}`)
}

function readBuffering(options: TraefikOptions): Effect {
  options.accept('maxresponsebodybytes', /^0$/)
  options.accept('retryexpression', NETWORK_ERRORS)
  const label = options.label('maxrequestbodybytes')
  const bytes = label === undefined ? 0 : readCount(label)
  return bytes === 0 ? NOTHING : singleStep({ kind: 'bodyMax', bytes })
}

function readCompress(options: TraefikOptions): Effect {
  options.report.needsNewerNodes(options.first)
  const isOn = options.readLenient('', readFlag) ?? true
  options.accept('encodings', /(?:^|,) *gzip *(?:,|$)/)
  const included = options.readLenient('includedcontenttypes', readMediaTypes) ?? []
  const excluded = options.readLenient('excludedcontenttypes', readMediaTypes) ?? []
  const types = (included.length > 0 ? included : COMPRESSED_TYPES).filter(type => !excluded.includes(type))
  return isOn && types.length > 0 ? singleStep({ kind: 'compress', types }) : NOTHING
}

function readSchemeRedirect(options: TraefikOptions): Effect {
  const scheme = options.required('scheme')
  const port = options.label('port')
  if (scheme.value.trim().toLowerCase() !== 'https') throw badValue(scheme, 'https')
  if (port !== undefined && !['', '443'].includes(port.value.trim())) throw badValue(port, '443, the port for HTTPS')
  return singleStep({ kind: 'redirectScheme', permanent: options.flag('permanent') })
}

function readRegexRedirect(options: TraefikOptions): Effect {
  const label = options.required('regex')
  const replacement = options.required('replacement')
  const expression = parseGoRegexp(label.value.trim())
  if (expression === undefined)
    throw badLabelText(label, `"${shown(label.value)}" is no regular expression of Go, or too large`)
  const permanent = options.flag('permanent')
  const rewrite = options.report.attempt(label, () => readRewrite(label, replacement))
  return {
    steps: rewrite === undefined ? [] : [{ kind: 'redirectRegex', rewrite, permanent }],
    redirect: { label, expression, replacement: replacementOf(replacement) },
  }
}

function readStrippedPrefixes(options: TraefikOptions): Effect {
  const label = options.required('prefixes')
  const prefixes = options.list('prefixes').map(prefix => readPath(label, prefix))
  if (prefixes.length === 0) throw badValue(label, 'a path such as /api')
  if (prefixes.length > ROUTES_MAX) options.report.unsupported(label, `it has more than ${ROUTES_MAX} prefixes`)
  return singleStep({ kind: 'strip', prefixes })
}
