import { readHttpRoutes } from '../../src/api/swarm/http/read-http-routes.ts'
import { orReason, type Labels } from '../../src/api/swarm/labels/label-values.ts'
import { randomInt } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'

const words = (text: string): readonly string[] => text.split(/\s+/)

/** What means something to HAProxy: to its quotes, log formats, conditions, lists and control socket. */
const PIECES = [
  ...words(`' " \\ \\\\ # $ \${HOME} "$HOME" % %[src] %{+Q}o %% %ci %20 %2F %00 ( ) [ ] { } , -f -m -i -- * | || !`),
  ...words('^ . ? + ; & ~ ` << ü <b> @ = : / if unless or http-request a B 0 -1 😀 \u0085 __proto__'),
  ...[' ', '{ TRUE }', '\u2028', '\t', '\n', '\r\n  server evil 127.0.0.1:1', '\0'],
]
const PATTERN_PIECES = [
  ...words(String.raw`^ $ . .* .+? (.*) (a|b) (?:x)? (?P<n>a) (?i) (?s) (?U) [a-z]+ [^/]* [[:alpha:]] []a] \d \w+ \b`),
  ...words(String.raw`\. \/ / a ' " # % , ü \pL \p{Greek} \x{1F600} \x00 \Q.\E \z a{2,5} a{1000} (ab){500} (a*)* | ()`),
  ' ',
]
const NUMBERS = words('0 1 2 7 100 999 65536 999999 999999999 2147483647 2147483648 4294967296 9007199254740993 -1')
const DURATIONS = words('1ns 1ms 1s 90s 10m 1h 24h 24d 596h 597h 99999h 0 30')
const HEADERS = words('X-A Host Content-Length Transfer-Encoding Connection Cookie Set-Cookie Authorization Vary')
const HASHES = words(
  '$2y$04$abcdefghijklmnopqrstuu $2a$99$ $2x$ $apr1$salt$ {SHA} $6$rounds=1000$ $6$rounds=x$ $5$ $1$',
)
const ADDRESSES = words('127.0.0.1 10.0.0.0/8 0.0.0.0/0 ::/0 ::1 fd00::/8 ::ffff:10.0.0.1 10.1.2.3/8 1::1.2.3.4/128')

/** What labels may name. Requests go to these ports of 127.0.0.1 alone. */
export interface Surroundings {
  readonly taskPort: number
  readonly deciderPort: number
  /** Services and host names that exist. */
  readonly deciders: readonly string[]
  readonly userSecrets: readonly string[]
  readonly certificates: readonly string[]
}

type Values = Readonly<Record<string, () => string>>

/** Seeded labels of every kind, with values at and beyond their limits. */
export class AnyLabels {
  readonly #random: SeededRandom
  readonly #around: Surroundings

  constructor(seed: number, around: Surroundings) {
    this.#random = new SeededRandom(seed)
    this.#around = around
  }

  pick<T>(from: readonly T[]): T {
    return from[randomInt(this.#random, from.length)] as T
  }

  /** Labels that can be read, for a route of this host. Paths begin with `prefix`. */
  service(host: string, prefix: string): Labels {
    const path = (): string => prefix + this.#path()
    return this.pick([true, false]) ? this.#own(host, prefix, path) : this.#traefik(host, path)
  }

  /** A file of htpasswd. */
  users(): string {
    return this.#several(() => this.pick([this.#user(), this.#user(), `#${this.#user()}`, this.text()])).join(
      this.pick(['\n', '\r\n']),
    )
  }

  text(allowed: RegExp = this.pick([/^/, /^\P{Cc}*$/u, /^[ -~]*$/])): string {
    const pieces = PIECES.filter(piece => allowed.test(piece))
    const text = Array.from({ length: 1 + randomInt(this.#random, 5) }, () => this.pick(pieces)).join('')
    return this.#random.next() < 0.05 ? text.repeat(4_000).slice(0, this.pick([255, 1_000, 3_990])) : text
  }

  /** Tries some changes, and keeps those after which the labels can be read. */
  #grown(base: Labels, change: (labels: Labels, at: number) => Labels): Labels {
    let labels = base
    for (let at = this.pick([1, 3, 6, 12, 40]); at > 0; at--) {
      const next = { ...labels, ...change(labels, at) }
      const read = orReason(() => readHttpRoutes(next))
      if (typeof read !== 'string' && read.unsupported.length === 0) labels = next
    }
    return labels
  }

  #own(host: string, prefix: string, path: () => string): Labels {
    const { taskPort, userSecrets, certificates } = this.#around
    const tls = this.pick(['off', 'off', 'auto', `secret:${this.pick(certificates)}`])
    const base = { 'shoal.http': host, 'shoal.http.port': `${taskPort}`, 'shoal.http.tls': tls }
    const { flag, number, duration, text, token, paths, headers, addresses, url, origins } = this.#values()
    const redirect = (): string => `${this.#path()}${this.pick([' /', '* https://a.test/'])}${token()}`
    const values: Values = {
      ...{ strip: paths, weight: number, allow: addresses, maintenance: text, 'maintenance-allow': addresses },
      ...{ 'forward-auth': url, 'forward-auth-headers': headers, timeout: duration, 'websocket-timeout': duration },
      ...{ cors: origins, 'cors-methods': headers, 'cors-headers': headers, 'cors-expose': headers, retry: flag },
      ...{ 'cors-credentials': flag, 'cors-max-age': duration, 'headers.*': text, 'request-headers.*': text },
      path: () => this.#list(path),
      redirect: () => this.pick(['https', 'off']),
      www: () => this.pick(['add', 'drop']),
      protocol: () => this.pick(['http', 'h2c', 'https']),
      sticky: () => this.pick([flag(), token()]),
      auth: () => `secret:${this.pick(userSecrets)}`,
      rate: () => `${number()}/${this.pick(['s', 'h', duration()])}`,
      body: () => number() + this.pick(['', 'k', 't', 'p']),
      compress: () => this.pick([flag(), this.#list(() => `${token()}/${token()}`)]),
      'redirect-paths': () => this.#list(redirect),
      'server-name': () => this.pick(['a.test', token()]),
    }
    return this.#grown({ ...base, 'shoal.http.path': prefix || '/' }, (_, at) => {
      if (this.#random.next() < 0.85) return this.#some('shoal.http.', values, 1)
      return { ...this.#some(`shoal.http.routes.r${at}.`, values, 2), [`shoal.http.routes.r${at}.path`]: path() }
    })
  }

  #traefik(host: string, path: () => string): Labels {
    const { flag, number, text, token } = this.#values()
    const rule = (): string => `Host(\`${host}\`) && ${this.pick(['Path', 'PathPrefix'])}(\`${path()}\`)`
    const router: Values = { rule, priority: number, tls: flag, entrypoints: () => this.pick(['web', 'web,websecure']) }
    const balancer: Values = {
      ...{ passhostheader: flag, 'sticky.cookie': flag, 'sticky.cookie.name': token, 'sticky.cookie.secure': flag },
      ...{ 'sticky.cookie.maxage': number, 'sticky.cookie.path': () => this.#path(), 'sticky.cookie.domain': text },
      'sticky.cookie.samesite': () => this.pick(['none', 'lax', 'strict']),
      'server.scheme': () => this.pick(['http', 'h2c', 'https']),
    }
    const base = {
      'traefik.enable': 'true',
      'traefik.http.routers.r.rule': rule(),
      'traefik.http.services.s.loadbalancer.server.port': `${this.#around.taskPort}`,
    }
    const middlewares = Object.entries(this.#middlewares())
    return this.#grown(base, (labels, at) => {
      const choice = this.#random.next()
      if (choice < 0.1) return this.#some('traefik.http.services.s.loadbalancer.', balancer, 2)
      const name = `traefik.http.routers.${this.pick(['r', 'r', 'r', 'other'])}.`
      if (choice < 0.2) return { [`${name}rule`]: rule(), ...this.#some(name, router, 2) }
      const [kind, [needed, optional = {}]] = this.pick(middlewares)
      const prefix = `traefik.http.middlewares.m${at}.${kind}.`
      return {
        ...Object.fromEntries(Object.entries(needed).map(([option, value]) => [prefix + option, value()])),
        ...this.#some(prefix, optional, this.pick([0, 1, 3])),
        [`${name}middlewares`]: [labels[`${name}middlewares`] ?? [], `m${at}`].flat().join(),
      }
    })
  }

  /** The options that each kind needs, and its others. */
  #middlewares(): Readonly<Record<string, readonly [needed: Values, optional?: Values]>> {
    const { flag, number, duration, text, token, paths, headers, addresses, url, origins } = this.#values()
    const path = (): string => this.#path()
    const regex = (): string => Array.from({ length: this.pick([1, 3, 8]) }, () => this.pick(PATTERN_PIECES)).join('')
    const replacement = (): string => this.pick(['/', 'https://a.test/']) + this.pick(['$1', '${n}', '$9', '']) + text()
    const types = (): string => this.#list(() => `${token()}/${token()}`)
    const all = (names: string, value: () => string): Values => Object.fromEntries(words(names).map(n => [n, value]))
    const source = { 'sourcecriterion.requestheadername': token, 'sourcecriterion.requesthost': flag }
    const sources = { ...source, 'sourcecriterion.ipstrategy.ipv6subnet': number }
    return {
      addprefix: [{ prefix: path }],
      stripprefix: [{ prefixes: paths }],
      stripprefixregex: [{ regex: () => this.#list(regex) }],
      replacepath: [{ path }],
      replacepathregex: [{ regex, replacement }],
      redirectregex: [{ regex, replacement }, { permanent: flag }],
      redirectscheme: [{ scheme: () => 'https' }, { permanent: flag }],
      buffering: [{ maxrequestbodybytes: number }],
      compress: [{}, { includedcontenttypes: types, excludedcontenttypes: types }],
      retry: [{ attempts: number }],
      basicauth: [
        { users: () => this.#list(() => this.#user()) },
        { realm: text, headerfield: token, removeheader: flag },
      ],
      ipallowlist: [{ sourcerange: addresses }, { rejectstatuscode: () => `${400 + randomInt(this.#random, 200)}` }],
      ratelimit: [{ average: number }, { burst: number, period: duration, ...sources }],
      inflightreq: [{ amount: number }, sources],
      forwardauth: [
        { address: url },
        {
          ...all('authresponseheaders authrequestheaders addauthcookiestoresponse', headers),
          ...all('trustforwardheader preserverequestmethod preservelocationheader', flag),
          ...{ authresponseheadersregex: regex, authsigninurl: url, maxresponsebodysize: number },
        },
      ],
      headers: [
        { framedeny: flag },
        {
          ...all('customrequestheaders.* customresponseheaders.* contentsecuritypolicy referrerpolicy', text),
          ...all('sslproxyheaders.* customframeoptionsvalue', text),
          ...all('accesscontrolallowmethods accesscontrolallowheaders accesscontrolexposeheaders', headers),
          ...all('accesscontrolallowcredentials addvaryheader stspreload forcestsheader sslredirect', flag),
          ...{ accesscontrolalloworiginlist: origins, accesscontrolalloworiginlistregex: () => this.#list(regex) },
          ...{ accesscontrolmaxage: number, stsseconds: number, allowedhosts: origins, hostsproxyheaders: headers },
        },
      ],
    }
  }

  #values() {
    const { deciders, deciderPort } = this.#around
    const authority = (): string =>
      `${this.pick(['127.0.0.1', ...deciders])}:${this.pick([deciderPort, deciderPort, 0])}`
    return {
      flag: () => this.pick(['true', 'true', 'false']),
      number: () => this.pick(NUMBERS),
      duration: () => this.pick(DURATIONS),
      text: () => this.text(),
      token: () => this.#token(),
      paths: () => this.#list(() => this.#path()),
      headers: () => this.#list(() => this.#header()),
      addresses: () => this.#list(() => this.pick(ADDRESSES)),
      url: () => `${this.pick(['http', 'http', 'https'])}://${authority()}${this.#path()}?${this.text(/^[!-~]+$/)}`,
      origins: () => this.#list(() => this.pick(['*', 'https://a.test', 'https://*.a.test', this.text()])),
    }
  }

  /** A star at the end of a name stands for a header. */
  #some(prefix: string, values: Values, count: number): Labels {
    const all = Object.entries(values)
    const picked = all.length === 0 ? [] : Array.from({ length: count }, () => this.pick(all))
    return Object.fromEntries(
      picked.map(([name, value]) => [prefix + name.replace('*', () => this.#header()), value()]),
    )
  }

  #several(make: () => string): readonly string[] {
    const count = this.#random.next() < 0.06 ? this.pick([20, 70, 499]) : this.pick([1, 1, 2, 3])
    // One bad entry refuses a list, so long ones are mostly of the same kind.
    const first = make()
    return Array.from({ length: count }, (_, at) => (count > 3 ? first.replace(/[a-z/]/, `$&${at}`) : make()))
  }

  #list(make: () => string): string {
    return this.#several(make).join()
  }

  #token(): string {
    return this.text(/^[\w!#$%&'*+.^`|~-]+$/)
  }

  #header(): string {
    return this.pick([this.pick(HEADERS), this.#token()])
  }

  /** Without segments of dots, by which it could leave its prefix. */
  #path(): string {
    return `/${this.text(/^(?:[\w~!$&'()*+;=:@/-]|%[0-9A-F]{2})+$/)}`
  }

  #user(): string {
    return `${this.text(/^[^:,\n]+$/)}:${this.pick(HASHES)}${this.#token()}`
  }
}
