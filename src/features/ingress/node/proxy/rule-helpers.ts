import type { HttpRoute } from '../../../../api/swarm/http/http-route.ts'
import { sha256Hex } from '../../../../system/sha256.ts'
import type { IngressState } from './ingress-state.ts'
import { quoted } from './quote.ts'
import type { ServerGroup } from './route-groups.ts'

/**
 * For sections that the proxy itself asks: HAProxy 2.6 does not tell idle connections to different sockets apart, and
 * would send the next question to any of them.
 */
export const NO_REUSE = 'option httpclose'

const HTML_PREFIX = '<!doctype html><meta charset=utf-8><meta name=viewport content=width=device-width><title>'

/** Set for clients that want a page: browsers. */
export const DETECT_BROWSER = 'http-request set-var(txn.html) bool(true) if { req.hdr(accept) -m sub text/html }'

/** What the rules of a step are made with. */
export interface StepContext {
  /** Its place among the steps of the route, from 1. */
  readonly number: number
  /** Fetches the path in the one spelling that the step is to judge. */
  readonly path: string
  readonly serviceName: string
  readonly state: IngressState
  readonly shared: SharedConfig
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
export const QUERY = '%[pathq,regsub("^[^?]*",)]'

export function isSet(variable: string): string {
  return `{ var(${variable}) -m found }`
}

/** Name and hashed password. */
interface User {
  readonly name: string
  readonly hash: string
}

/** A service that is asked about requests. */
export interface AuthBackend extends ServerGroup {
  readonly protocol: HttpRoute['protocol']
}

/** Files and sections that the rules of backends refer to. Equal ones are there once. */
export class SharedConfig {
  readonly folder: string
  readonly files = new Map<string, string>()
  /** Lists of users, by their digest. */
  readonly logins = new Map<string, readonly User[]>()
  /** Services that decide about requests, by the name of their backend. */
  readonly authBackends = new Map<string, AuthBackend>()

  constructor(folder: string) {
    this.folder = folder
  }

  /** A list of words for `-f`; returns its path. */
  list(kind: string, words: readonly string[]): string {
    const text = words.map(word => `${word}\n`).join('')
    const name = `${kind}-${shortDigest(text)}.list`
    this.files.set(name, text)
    return `${this.folder}/${name}`
  }

  /** Address of a socket within this proxy; the network namespace is its own. */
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

/** Answers from the proxy itself, as a page for browsers and as a line for programs. */
export function respondWith(status: number, text: string, condition: string, headers = ''): readonly string[] {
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

/** Says when to try again. */
export const RETRY_LATER = ' hdr Retry-After 5 hdr Cache-Control no-store'

const NO_TASK = 'The service is starting, or has no running task. Try again in a few seconds.'
/** Marks the answers whose type is still to be set. */
const MARKER = 'x-shoal-answer'

/** What a client gets when no task takes the request: the proxy has one such answer for all its backends. */
export const NO_TASK_RESPONSE =
  `http-error status 503 content-type text/plain lf-string ` +
  `'%[var(txn.html),bool,iif(${HTML_PREFIX}503</title><p>,)]${NO_TASK}'"\\n"${RETRY_LATER} hdr ${MARKER} 1`

export const SET_ERROR_CONTENT_TYPE: readonly string[] = [
  `http-after-response set-header Content-Type 'text/html; charset=utf-8' ` +
    `if { var(txn.html) -m found } { res.hdr(${MARKER}) -m found }`,
  `http-after-response del-header ${MARKER}`,
]
