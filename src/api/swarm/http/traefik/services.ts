import type { HttpRoute } from '../http-route.ts'
import {
  badLabelText,
  badValue,
  readCookieName,
  readPort,
  shown,
  type Label,
  type StickyOptions,
} from '../http-values.ts'
import { readFlag } from '../step-values.ts'
import { nameWithoutProvider } from './config.ts'
import type { TraefikOptions, UnreadOptions } from './options.ts'

/** Where a router sends its requests. */
export interface TraefikService extends Pick<HttpRoute, 'port' | 'protocol'> {
  readonly sticky?: StickyOptions
  readonly middlewares?: Label
  /** `passhostheader=false`: tasks get their own address as the Host header. */
  readonly hidesHost?: boolean
}

const PROTOCOLS = ['http', 'h2c', 'https'] as const
const HEALTH = 'requests go to the tasks that are healthy; give the container a health check, and leave the label out'
const UNREAD: UnreadOptions = {
  noted: {
    'loadbalancer.responseforwarding': 'not needed: each part of a response is passed on at once',
    'loadbalancer.server.preservepath': 'no effect without server.url, as in Traefik',
    'loadbalancer.server.weight': 'no effect, as in Traefik: all tasks of the service have that weight',
  },
  unsupported: {
    'loadbalancer.healthcheck': HEALTH,
    'loadbalancer.passivehealthcheck': HEALTH,
    'loadbalancer.serverstransport':
      'the ingress has no transports; leave the label out, and write ' +
      'shoal.http.verify, shoal.http.timeout or shoal.http.server-name if you need them',
    'loadbalancer.strategy': 'tasks take turns, as with wrr; leave the label out, or write sticky.cookie',
    'loadbalancer.sticky': 'write sticky.cookie, with name, secure, httponly, samesite, maxage, path or domain',
  },
  refused: { 'loadbalancer.server.url': 'requests go to the tasks of this service; write server.port instead' },
}

/** The services in Traefik's sense: ports of the tasks. */
export class TraefikServices {
  readonly #options: ReadonlyMap<string, TraefikOptions>
  /** The default port: the Swarm service's target port, if it has exactly one. */
  readonly #port: number | undefined
  readonly #used = new Set<TraefikOptions>()
  constructor(options: ReadonlyMap<string, TraefikOptions>, port: number | undefined) {
    this.#options = options
    this.#port = port
  }

  /**
   * The Traefik service that a router names, or else the only one. If the labels define none, the default port is used.
   * @throws ShoalError `invalid-spec` if the service is unknown or ambiguous, or its port is missing
   */
  find(label: Label | undefined, rule: Label): TraefikService {
    const name = label === undefined ? undefined : nameWithoutProvider(label.value)
    const [[only, first] = [], second] = this.#options
    if (label === undefined && second !== undefined)
      throw badLabelText(rule, 'there are several services; name one with the option "service" of this router')
    const options = name === undefined ? first : this.#options.get(name)
    if (label !== undefined && options === undefined && (name?.includes('@') === true || only !== undefined))
      throw badLabelText(label, `"${shown(label.value)}" is not supported; ${adviceFor(name)}`)
    return options === undefined
      ? { port: this.#requireDefaultPort(name, rule), protocol: 'http' }
      : this.#read(options, name ?? only)
  }

  /** Warns about Traefik services that no router here uses, such as one meant for another service's router. */
  noteUnused(): void {
    for (const options of this.#options.values())
      for (const label of this.#used.has(options) ? [] : options.labels)
        options.report.note(label, 'no effect: no router in these labels leads there')
  }

  #read(options: TraefikOptions, name = ''): TraefikService {
    this.#used.add(options)
    const port = options.label('loadbalancer.server.port')
    const scheme = options.label('loadbalancer.server.scheme')
    const protocol = PROTOCOLS.find(known => known === (scheme?.value.trim().toLowerCase() ?? 'http'))
    if (scheme !== undefined && protocol === undefined) throw badValue(scheme, PROTOCOLS.join(', '))
    const host = options.label('loadbalancer.passhostheader')
    const hidesHost = host !== undefined && !readFlag(host)
    if (hidesHost) options.report.needsNewerNodes(host)
    options.accept('loadbalancer.strategy', /^wrr$/i)
    const service = {
      protocol: protocol ?? 'http',
      sticky: stickyOptions(options),
      middlewares: options.label('middlewares'),
      hidesHost,
    }
    options.finish(UNREAD)
    return { ...service, port: port === undefined ? this.#requireDefaultPort(name, options.first) : readPort(port) }
  }

  #requireDefaultPort(name: string | undefined, label: Label): number {
    if (this.#port !== undefined) return this.#port
    const missing = `traefik.http.services.${shown(name ?? 'NAME')}.loadbalancer.server.port`
    throw badLabelText(label, `the port of the tasks is missing; add the label ${missing}=8080`)
  }
}

function adviceFor(name: string | undefined): string {
  if (name === 'noop@internal') return 'to refuse requests, add a middleware ipallowlist with sourcerange=127.0.0.1/32'
  if (name?.endsWith('@internal') === true) return 'it is a part of Traefik: remove the labels of this router'
  return 'name a service that has the label loadbalancer.server.port here'
}

function stickyOptions(options: TraefikOptions): StickyOptions | undefined {
  const cookie = options.label('loadbalancer.sticky.cookie')
  const isOn = options.has('loadbalancer.sticky.cookie') && /^(?:true)?$/i.test(cookie?.value.trim() ?? '')
  const name = options.label('loadbalancer.sticky.cookie.name')
  const secure = options.flag('loadbalancer.sticky.cookie.secure')
  const httpOnly = options.flag('loadbalancer.sticky.cookie.httponly')
  const attributes = ATTRIBUTES.flatMap(
    ([option, reader]) => options.readLenient(`loadbalancer.sticky.cookie.${option}`, reader) ?? [],
  )
  if (!isOn) return undefined
  return {
    ...(name === undefined ? {} : { name: readCookieName(name) }),
    secure,
    httpOnly,
    ...(attributes.length === 0 ? {} : { attributes }),
  }
}

const ATTRIBUTES: readonly (readonly [option: string, reader: (label: Label) => readonly string[]])[] = [
  ['path', label => attribute(label, 'Path', /^\/[\w.~%/-]{0,200}$/, 'a path such as /app')],
  ['domain', label => attribute(label, 'Domain', /^[\w.-]{1,253}$/, 'a domain such as example.com')],
  ['samesite', label => attribute(label, 'SameSite', /^(?:none|lax|strict)$/i, 'none, lax or strict')],
  [
    'maxage',
    label => {
      const seconds = label.value.trim()
      if (!/^-?\d{1,10}$/.test(seconds)) throw badValue(label, 'a number of seconds')
      return Number(seconds) === 0 ? [] : [`Max-Age=${Math.max(0, Number(seconds))}`]
    },
  ],
]

function attribute(label: Label, name: string, valid: RegExp, expected: string): readonly string[] {
  const text = label.value.trim()
  if (text === '' || (name === 'Path' && text === '/')) return []
  if (!valid.test(text)) throw badValue(label, expected)
  return [`${name}=${name === 'SameSite' ? text.charAt(0).toUpperCase() + text.slice(1).toLowerCase() : text}`]
}
