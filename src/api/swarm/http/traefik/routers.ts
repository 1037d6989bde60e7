import type { HttpTarget } from '../http-route.ts'
import type { HttpStep } from '../http-step.ts'
import { badLabelText, listOf, checkCertifiable, shown, stickyCookie, type Label } from '../http-values.ts'
import type { LabelReport } from '../label-report.ts'
import type { TraefikMiddlewares } from './combined.ts'
import { lowerCase, nameWithoutProvider } from './config.ts'
import type { RegexRedirect } from './middlewares.ts'
import type { TraefikOptions, UnreadOptions } from './options.ts'
import { readPriority, type Priority } from './priorities.ts'
import { readTraefikRule } from './rule.ts'
import type { TraefikServices } from './services.ts'

const SAMPLE_PATHS = ['/', '/a/b?c=d']

/** What a router does with a host and path on one port. */
export interface RouterBinding {
  /** The router's rule. */
  readonly label: Label
  readonly host: string
  readonly path: string
  readonly exact: boolean
  /** `plain` is port 80, `secure` port 443. `redirect`: clients are only sent from 80 to 443. */
  readonly serves: 'plain' | 'secure' | 'redirect'
  readonly priority: Priority
  readonly target: HttpTarget
  /** The error for a middleware that the labels do not define. */
  readonly missing?: Error
}

const PLAIN = ['web', 'http']
const SECURE = ['websecure', 'https']
/** Other common entry point names. Names like `internal` are left out, since such a port may not be public. */
const ALIASES: ReadonlyMap<string, string> = new Map([
  ...['webinsecure', 'insecure'].map(name => [name, 'web'] as const),
  ...['websecured', 'secure', 'webssl', 'webtls'].map(name => [name, 'websecure'] as const),
])
const SET_HOST_TO_TASK_ADDRESS: HttpStep = { kind: 'taskHost' }
const UNREAD: UnreadOptions = {
  noted: {
    'observability.metrics': 'no effect: the ingress counts all requests',
    'observability.traceverbosity': 'no effect: the ingress makes no traces',
    'observability.tracing': 'no effect: the ingress makes no traces',
    rulesyntax: 'not needed: rules of Traefik 2 and 3 are both read',
    'tls.domains': 'not needed: each host of the rule gets a certificate of its own',
  },
  unsupported: {
    observability: 'the access log has all requests; leave the label out',
    parentrefs: 'routers have no parents here; write their rules and middlewares into this one',
  },
}

export interface RouterDeps {
  readonly services: TraefikServices
  readonly middlewares: TraefikMiddlewares
  /** False if `shoal.http.tls` turns ACME certificates off. */
  readonly ordersCertificates: boolean
}

/** @throws ShoalError `invalid-spec` for a router that the ingress cannot implement */
export function readTraefikRouter(name: string, options: TraefikOptions, deps: RouterDeps): readonly RouterBinding[] {
  const rule = options.label('rule')
  if (rule === undefined)
    throw badLabelText(options.first, `the rule is missing; add traefik.http.routers.${shown(name)}.rule=Host(\`…\`)`)
  const matches = readTraefikRule(rule).map(({ host, path = '/', exact = false }) => {
    if (host === undefined) throw badLabelText(rule, 'it names no host; write Host(`app.example.com`) && …')
    return { host, path, exact }
  })
  const { report } = options
  const service = deps.services.find(options.label('service'), rule)
  const combined = deps.middlewares.combine([options.label('middlewares'), service.middlewares])
  const isSecuredByRegex = classifyRedirects(combined.redirects, new Set(matches.map(({ host }) => host)), report)
  const ports = portsOf(options, isSecuredByRegex || combined.steps.some(({ kind }) => kind === 'redirectScheme'))
  const isPlain = ports.every(serves => serves === 'plain')
  if (isPlain && !options.has('entrypoints'))
    report.note(rule, `plain HTTP only; for HTTPS add traefik.http.routers.${shown(name)}.tls=true`)
  if (combined.missing !== undefined && !isPlain) throw combined.missing
  const priority = readPriority(options, rule)
  options.accept('observability.accesslogs', /^(?:1|t|true)$/i)
  options.finish(UNREAD)
  const all: readonly HttpStep[] = [
    ...combined.steps,
    ...(service.hidesHost === true ? [SET_HOST_TO_TASK_ADDRESS] : []),
  ]
  return ports.flatMap(serves => {
    const steps = stepsFor(serves, all)
    const sticky = serves === 'redirect' ? undefined : service.sticky
    return matches.map(({ host, path, exact }): RouterBinding => {
      if (serves === 'secure' && deps.ordersCertificates) checkCertifiable(rule, host, report)
      const middlewares = {
        ...(steps.length === 0 ? {} : { steps }),
        ...(sticky === undefined ? {} : { sticky: stickyCookie(sticky, path) }),
      }
      const target = { port: service.port, protocol: service.protocol, middlewares }
      return { label: rule, host, path, exact, serves, priority, target, missing: combined.missing }
    })
  })
}

/** The steps for one port. A redirect to HTTPS is dropped on HTTPS, and is the last step on plain HTTP. */
function stepsFor(serves: RouterBinding['serves'], steps: readonly HttpStep[]): readonly HttpStep[] {
  if (serves !== 'redirect') return steps.filter(({ kind }) => kind !== 'redirectScheme')
  const at = steps.findIndex(({ kind }) => kind === 'redirectScheme')
  // A regex redirect was only tried on sample URLs, so add a catch-all: no request may reach the tasks unprotected.
  return at === -1 ? [...steps, { kind: 'redirectScheme', permanent: true }] : steps.slice(0, at + 1)
}

/**
 * What a router serves on ports 80 and 443. In Traefik, a router that names no entry points listens on all, and an
 * HTTPS entry point may enable TLS even if the router does not.
 */
function portsOf(options: TraefikOptions, redirectsToHttps: boolean): readonly RouterBinding['serves'][] {
  const label = options.label('entrypoints')
  const names = listOf(label?.value ?? '').map(entryPoint)
  const unknown = names.find(name => ![...PLAIN, ...SECURE].includes(name))
  if (label !== undefined && unknown !== undefined)
    throw badLabelText(label, `"${shown(unknown)}" is none of ${[...PLAIN, ...SECURE].join(', ')}`)
  const asksTls = hasTls(options)
  const isPlain = names.length === 0 || names.some(name => PLAIN.includes(name))
  const isSecure = names.length === 0 ? asksTls || redirectsToHttps : names.some(name => SECURE.includes(name))
  if (label !== undefined && asksTls && !isSecure)
    throw badLabelText(label, 'this entry point is plain HTTP, and the router has TLS; write websecure')
  const plain = redirectsToHttps ? 'redirect' : 'plain'
  if (!isSecure) return [plain]
  return isPlain && !asksTls ? ['secure', plain] : ['secure']
}

/** `web-secure` and `web_secured` are `websecure`; unknown names stay as they are. */
function entryPoint(text: string): string {
  const joined = lowerCase(text).replaceAll(/[-_]/g, '')
  return ALIASES.get(joined) ?? ([...PLAIN, ...SECURE].includes(joined) ? joined : text)
}

/** Whether the router asks for TLS. Any `certresolver` name means the cluster's ACME CA. */
function hasTls(options: TraefikOptions): boolean {
  const settings = options.label('tls.options')
  if (settings !== undefined && nameWithoutProvider(settings.value) !== 'default')
    throw badLabelText(settings, 'the ingress has no TLS options, such as certificates of clients; leave the label out')
  options.label('tls.certresolver')
  return options.has('tls') && /^(?:true)?$/i.test(options.text('tls'))
}

/**
 * Classifies regex redirects by trying them on sample URLs of the hosts. Nodes of 0.1.0 support only redirects that
 * lead to HTTPS or change `www.`.
 * @returns whether one of them sends all plain HTTP to HTTPS
 */
function classifyRedirects(
  redirects: readonly RegexRedirect[],
  hosts: ReadonlySet<string>,
  report: LabelReport,
): boolean {
  let secures = false
  for (const redirect of redirects) {
    const outcomes = [...hosts].map(host =>
      (['http', 'https'] as const).map(scheme => outcomeForAllSamples(redirect, scheme, host.replace('*', 'a'))),
    )
    const found = outcomes.flat().filter(each => each !== undefined)
    if (found.length === 0 || found.includes('elsewhere')) report.needsNewerNodes(redirect.label)
    secures ||= outcomes.some(([plain]) => plain === 'https')
  }
  return secures
}

type Outcome = 'www' | 'https' | 'elsewhere' | undefined

function outcomeForAllSamples(redirect: RegexRedirect, scheme: 'http' | 'https', host: string): Outcome {
  const [first, ...others] = SAMPLE_PATHS.map(path => redirectOutcome(redirect, scheme, host, path))
  return others.every(each => each === first) ? first : 'elsewhere'
}

function redirectOutcome(
  { expression, replacement }: RegexRedirect,
  scheme: 'http' | 'https',
  host: string,
  path: string,
): Outcome {
  const before = `${scheme}://${host}${path}`
  const after = expression.replaceAll(before, replacement) ?? before
  if (after === before) return undefined
  const [, newScheme = '', newHost = '', rest = ''] = /^(https?):\/\/([^/]*)(.*)$/.exec(after) ?? []
  if (rest !== path || (newScheme === 'http' && scheme === 'https')) return 'elsewhere'
  if (newHost === host) return 'https'
  return newHost === `www.${host}` || host === `www.${newHost}` ? 'www' : 'elsewhere'
}
