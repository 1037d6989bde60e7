import type { HttpRoute } from './http-route.ts'
import {
  badLabelText,
  badValue,
  readCookieName,
  readPort,
  shown,
  type Label,
  type StickyOptions,
} from './http-values.ts'
import { ownName } from './traefik-config.ts'
import type { TraefikOptions, Unread, Warn } from './traefik-options.ts'

/** Where a router sends its requests. */
export interface TraefikService extends Pick<HttpRoute, 'port' | 'protocol'> {
  readonly sticky?: StickyOptions
  readonly middlewares?: Label
}

const PROTOCOLS = ['http', 'h2c', 'https'] as const
const UNREAD: Unread = {
  ignored: [
    'loadbalancer.healthcheck',
    'loadbalancer.passivehealthcheck',
    'loadbalancer.responseforwarding',
    'loadbalancer.server.preservepath',
    'loadbalancer.server.weight',
    'loadbalancer.serverstransport',
    'loadbalancer.sticky',
    'loadbalancer.strategy',
  ],
  refused: { 'loadbalancer.server.url': 'requests go to the tasks of this service; write server.port instead' },
}

/** The services in Traefik's sense: ports of the tasks. */
export class TraefikServices {
  readonly #options: ReadonlyMap<string, TraefikOptions>
  /** Port of the service's endpoint, if it is the only one. */
  readonly #port: number | undefined
  readonly #warn: Warn
  readonly #used = new Set<TraefikOptions>()
  constructor(options: ReadonlyMap<string, TraefikOptions>, port: number | undefined, warn: Warn) {
    this.#options = options
    this.#port = port
    this.#warn = warn
  }

  /**
   * The service that a router names, or the only one.
   * @throws ShoalError `invalid-spec` when there is none, or several, or its port is missing
   */
  find(label: Label | undefined, rule: Label): TraefikService {
    const name = label === undefined ? undefined : ownName(label.value)
    const [[only, first] = [], second] = this.#options
    if (label === undefined && second !== undefined)
      throw badLabelText(rule, 'there are several services; name one with the option "service" of this router')
    const options = name === undefined ? first : this.#options.get(name)
    if (label !== undefined && options === undefined && (name?.includes('@') === true || only !== undefined))
      throw badLabelText(label, `"${shown(label.value)}" is not supported; ${insteadOf(name)}`)
    return options === undefined
      ? { port: this.#portOr(name, rule), protocol: 'http' }
      : this.#read(options, name ?? only)
  }

  /** Those that no router has used, such as one for the router of another service. */
  warnOfUnused(): void {
    for (const options of this.#options.values())
      for (const label of this.#used.has(options) ? [] : options.labels)
        this.#warn(`label ${shown(label.name)}: accepted without effect; no router in these labels leads there`)
  }

  #read(options: TraefikOptions, name = ''): TraefikService {
    this.#used.add(options)
    const port = options.label('loadbalancer.server.port')
    const scheme = options.label('loadbalancer.server.scheme')
    const protocol = PROTOCOLS.find(known => known === (scheme?.value.trim().toLowerCase() ?? 'http'))
    if (scheme !== undefined && protocol === undefined) throw badValue(scheme, PROTOCOLS.join(', '))
    const host = options.label('loadbalancer.passhostheader')
    if (host !== undefined && !options.flag('loadbalancer.passhostheader'))
      this.#warn(`label ${shown(host.name)}: accepted without effect; tasks get the host that the client asked for`)
    const service = {
      protocol: protocol ?? 'http',
      sticky: stickyOptions(options),
      middlewares: options.label('middlewares'),
    }
    options.finish(UNREAD, this.#warn)
    return { ...service, port: port === undefined ? this.#portOr(name, options.first) : readPort(port) }
  }

  #portOr(name: string | undefined, label: Label): number {
    if (this.#port !== undefined) return this.#port
    const missing = `traefik.http.services.${shown(name ?? 'NAME')}.loadbalancer.server.port`
    throw badLabelText(label, `the port of the tasks is missing; add the label ${missing}=8080`)
  }
}

function insteadOf(name: string | undefined): string {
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
  return isOn ? { ...(name === undefined ? {} : { name: readCookieName(name) }), secure, httpOnly } : undefined
}
