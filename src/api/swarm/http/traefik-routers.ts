import type { HttpMiddlewares, HttpRoute } from './http-route.ts'
import { badLabelText, listOf, refuseUncertified, shown, stickyCookie, type Label } from './http-values.ts'
import type { Combined, TraefikMiddlewares } from './traefik-combined.ts'
import { lowerCase, ownName } from './traefik-config.ts'
import type { TraefikOptions, Unread, Warn } from './traefik-options.ts'
import { readPriority } from './traefik-priorities.ts'
import { judgeRedirect, type HostRedirect } from './traefik-redirect.ts'
import { readTraefikRule } from './traefik-rule.ts'
import type { TraefikServices } from './traefik-services.ts'

/** What a router does with a host and path. */
export interface Front {
  /** The router's rule. */
  readonly label: Label
  readonly host: string
  readonly path: string
  readonly exact: boolean
  /** `plain` is port 80, `secure` port 443. `redirect`: clients are only sent from 80 to 443. */
  readonly serves: 'plain' | 'secure' | 'both' | 'redirect'
  readonly priority: number
  readonly target: Pick<HttpRoute, 'port' | 'protocol' | 'middlewares'>
  /** The error for a middleware that the labels do not define. */
  readonly missing?: Error
}

const PLAIN = ['web', 'http']
const SECURE = ['websecure', 'https']
/** Other usual names. Those like `internal` stay unknown: such a port may not be open to everybody. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ...['webinsecure', 'insecure'].map(name => [name, 'web'] as const),
  ...['websecured', 'secure', 'webssl', 'webtls'].map(name => [name, 'websecure'] as const),
])
const UNREAD: Unread = { ignored: ['observability', 'parentrefs', 'rulesyntax', 'tls.domains'] }

export interface RouterParts {
  readonly services: TraefikServices
  readonly middlewares: TraefikMiddlewares
  readonly warn: Warn
}

/** @throws ShoalError `invalid-spec` for a router that the ingress cannot be */
export function readTraefikRouter(name: string, options: TraefikOptions, parts: RouterParts): readonly Front[] {
  const rule = options.label('rule')
  if (rule === undefined)
    throw badLabelText(options.first, `the rule is missing; add traefik.http.routers.${shown(name)}.rule=Host(\`…\`)`)
  const matches = readTraefikRule(rule).map(({ host, path = '/', exact = false }) => {
    if (host === undefined) throw badLabelText(rule, 'it names no host; write Host(`app.example.com`) && …')
    return { host, path, exact }
  })
  const { port, protocol, sticky, middlewares: ofService } = parts.services.find(options.label('service'), rule)
  const combined = parts.middlewares.combine([options.label('middlewares'), ofService])
  const redirects = judgeRedirects(combined, new Set(matches.map(({ host }) => host)), parts.warn)
  const secures = combined.secures || [...redirects.values()].some(redirect => redirect.secures)
  const serves = portsOf(options, secures)
  if (serves === 'plain' && !options.has('entrypoints'))
    parts.warn(`label ${shown(rule.name)}: plain HTTP only; for HTTPS add traefik.http.routers.${shown(name)}.tls=true`)
  if (combined.missing !== undefined && serves !== 'plain') throw combined.missing
  const priority = readPriority(options, rule, parts.warn)
  options.finish(UNREAD, parts.warn)
  return matches.map(({ host, path, exact }) => {
    if (serves === 'secure' || serves === 'both') refuseUncertified(rule, host)
    const www = redirects.get(host)?.www
    const middlewares: HttpMiddlewares = {
      ...combined.middlewares,
      ...(www === undefined ? {} : { www }),
      ...(sticky === undefined ? {} : { sticky: stickyCookie(sticky, path) }),
    }
    return {
      label: rule,
      host,
      path,
      exact,
      serves,
      priority,
      target: { port, protocol, middlewares },
      missing: combined.missing,
    }
  })
}

function judgeRedirects(
  { redirects }: Combined,
  hosts: ReadonlySet<string>,
  warn: Warn,
): ReadonlyMap<string, HostRedirect> {
  const found = new Map<string, HostRedirect>()
  for (const redirect of redirects) {
    let hasEffect = false
    for (const host of hosts) {
      const judged = judgeRedirect(redirect, host)
      if (judged === undefined) continue
      hasEffect = true
      const before = found.get(host)
      found.set(host, { www: before?.www ?? judged.www, secures: judged.secures || before?.secures === true })
    }
    if (!hasEffect) warn(`label ${shown(redirect.label.name)}: accepted without effect`)
  }
  return found
}

/** Without entry points Traefik listens on all of them, and an entry point for HTTPS may bring its own TLS. */
function portsOf(options: TraefikOptions, secures: boolean): Front['serves'] {
  const label = options.label('entrypoints')
  const names = listOf(label?.value ?? '').map(entryPoint)
  const unknown = names.find(name => ![...PLAIN, ...SECURE].includes(name))
  if (label !== undefined && unknown !== undefined)
    throw badLabelText(label, `"${shown(unknown)}" is none of ${[...PLAIN, ...SECURE].join(', ')}`)
  const asksTls = hasTls(options)
  const isPlain = names.length === 0 || names.some(name => PLAIN.includes(name))
  const isSecure = names.length === 0 ? asksTls || secures : names.some(name => SECURE.includes(name))
  if (label !== undefined && asksTls && !isSecure)
    throw badLabelText(label, 'this entry point is plain HTTP, and the router has TLS; write websecure')
  if (isSecure) return isPlain && !asksTls && !secures ? 'both' : 'secure'
  return secures ? 'redirect' : 'plain'
}

/** `web-secure` and `web_secured` are `websecure`; unknown names stay as they are. */
function entryPoint(text: string): string {
  const joined = lowerCase(text).replaceAll(/[-_]/g, '')
  return ALIASES.get(joined) ?? ([...PLAIN, ...SECURE].includes(joined) ? joined : text)
}

/** Any certificate resolver is the authority of the cluster. */
function hasTls(options: TraefikOptions): boolean {
  const settings = options.label('tls.options')
  if (settings !== undefined && ownName(settings.value) !== 'default')
    throw badLabelText(settings, 'the ingress has no TLS options, such as certificates of clients; leave the label out')
  options.label('tls.certresolver')
  return options.has('tls') && /^(?:true)?$/i.test(options.text('tls'))
}
