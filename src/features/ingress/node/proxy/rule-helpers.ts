import type { HtpasswdUser } from '../../../../api/swarm/http/htpasswd.ts'
import type { HttpRoute, HttpVerify } from '../../../../api/swarm/http/http-route.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import { authoritiesIn, type DesiredProxyState } from './ingress-state.ts'
import { quoted } from './quote.ts'
import type { ServerGroup } from './route-groups.ts'

/**
 * Disables connection reuse for internal sections. HAProxy 2.6 confuses idle connections to different sockets, and
 * would send the next request to any of them.
 */
export const NO_REUSE = 'option httpclose'

const HTML_PREFIX = '<!doctype html><meta charset=utf-8><meta name=viewport content=width=device-width><title>'

/** Rule that sets `txn.html` for clients that accept HTML. */
export const DETECT_BROWSER = 'http-request set-var(txn.html) bool(true) if { req.hdr(accept) -m sub text/html }'

/** The inputs for rendering one step (middleware) of a route. */
export interface StepContext {
  /** The step's position in the route, counted from 1. */
  readonly number: number
  /** HAProxy expression for the form of the path that this step must match against. */
  readonly path: string
  readonly serviceName: string
  readonly verify?: HttpVerify | undefined
  readonly state: DesiredProxyState
  readonly shared: SharedConfigCollector
  /** How many bytes surely fit into a buffer of the proxy. */
  readonly bufferBytes: number
}

export interface StepRules {
  readonly request?: readonly string[]
  /** Actions of `http-after-response`, each with a condition or none. */
  readonly response?: readonly ResponseRule[]
}

export type ResponseRule = readonly [action: string, condition?: string]

/** The query with its question mark, in a log format. */
export const QUERY_STRING_FORMAT = '%[pathq,regsub("^[^?]*",)]'

export function varFoundCondition(variable: string): string {
  return `{ var(${variable}) -m found }`
}

/** How HAProxy talks to a backend's servers. */
export interface Upstream {
  readonly protocol: HttpRoute['protocol']
  /** The authorities that their certificates are verified with; absent: any certificate is accepted. */
  readonly caFile?: string
}

/** The backend of a forward authentication service. */
export interface AuthBackend extends ServerGroup, Upstream {
  /** SNI, instead of the host in the service's address. */
  readonly serverName?: string | undefined
}

/** Collects and deduplicates the files and configuration sections that backend rules refer to. */
export class SharedConfigCollector {
  readonly folder: string
  readonly files = new Map<string, string>()
  /** Lists of users, by their digest. */
  readonly logins = new Map<string, readonly HtpasswdUser[]>()
  /** Forward authentication backends by name. */
  readonly authBackends = new Map<string, AuthBackend>()

  constructor(folder: string) {
    this.folder = folder
  }

  /** Adds a pattern file for HAProxy's `-f` flag, and returns its path. */
  list(kind: string, words: readonly string[]): string {
    const text = words.map(word => `${word}\n`).join('')
    const name = `${kind}-${shortDigest(text)}.list`
    this.files.set(name, text)
    return `${this.folder}/${name}`
  }

  upstream(protocol: HttpRoute['protocol'], verify: HttpVerify | undefined, state: DesiredProxyState): Upstream {
    if (protocol !== 'https' || !verify) return { protocol }
    return { protocol, caFile: verify === true ? '@system-ca' : this.list('ca', authoritiesIn(state, verify.secret)) }
  }

  /** Address of an internal abstract socket, which is private to HAProxy's network namespace. */
  socket(name: string): string {
    return `abns@shoal-${shortDigest(this.folder)}-${name}`
  }
}

export function shortDigest(text: string): string {
  return sha256Hex(text).slice(0, 16)
}

/** The text of a file with these lines. */
export function joinLines(texts: readonly string[]): string {
  return texts.map(text => `${text}\n`).join('')
}

/** Rules that make HAProxy respond itself: with HTML for browsers, and plain text for other clients. */
export function directResponseRules(status: number, text: string, condition: string, headers = ''): readonly string[] {
  const rule = (type: string, body: string, also: string): string =>
    `http-request return status ${status} content-type ${type} string ${body}${headers} if ${also}${condition}`
  return [
    rule(
      quoted('text/html; charset=utf-8'),
      quoted(`${HTML_PREFIX}${status}</title><p>${text}`),
      '{ var(txn.html) -m found } ',
    ),
    rule('text/plain', `${quoted(text)}"\\n"`, '!{ var(txn.html) -m found } '),
  ]
}

/** Response headers that ask the client to retry shortly, and not to cache the error. */
export const RETRY_LATER = ' hdr Retry-After 5 hdr Cache-Control no-store'

const NO_TASK = 'The service is starting, or has no running task. Try again in a few seconds.'
/** Internal header that marks error responses whose Content-Type is still to be set. */
const ERROR_MARKER_HEADER = 'x-shoal-answer'

/** The 503 response for a request that no task accepts. All backends share it. */
export const NO_TASK_RESPONSE =
  `http-error status 503 content-type text/plain lf-string ` +
  `'%[var(txn.html),bool,iif(${HTML_PREFIX}503</title><p>,)]${NO_TASK}'"\\n"${RETRY_LATER} hdr ${ERROR_MARKER_HEADER} 1`

export const SET_ERROR_CONTENT_TYPE: readonly string[] = [
  `http-after-response set-header Content-Type 'text/html; charset=utf-8' ` +
    `if { var(txn.html) -m found } { res.hdr(${ERROR_MARKER_HEADER}) -m found }`,
  `http-after-response del-header ${ERROR_MARKER_HEADER}`,
]
