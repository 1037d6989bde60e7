import type { HttpStep } from '../http-step.ts'
import { badLabelText, listOf, shown, unknownName, type Label } from '../http-values.ts'
import type { LabelReport } from '../label-report.ts'
import { checkAddedHeaders } from '../step-values.ts'
import { nameWithoutProvider } from './config.ts'
import { KINDS, REFUSED_KINDS, type Effect, type RegexRedirect } from './middlewares.ts'
import type { TraefikOptions, UnreadOptions } from './options.ts'

/** What all middlewares of a router do together. */
export interface Combined {
  readonly steps: readonly HttpStep[]
  readonly redirects: readonly RegexRedirect[]
  /** The error for a middleware that the labels do not define. */
  readonly missing?: Error
}

/** Maximum number of middlewares per router. More than real services use; it bounds the work for each router. */
const COUNT_MAX = 30
/**
 * Maximum number of `ratelimit` and `inflightreq` middlewares per router. HAProxy tracks three counters for a request,
 * and logins need one.
 */
const LIMITERS_MAX = 2
/**
 * Nodes that run Shoal 0.1.0 apply the steps of each list at most once and in the listed order, whatever order the
 * `middlewares` label gives.
 */
const LEGACY_ORDER: readonly (readonly HttpStep['kind'][])[] = [
  ['auth', 'forwardAuth', 'strip', 'add'],
  ['forwardAuth', 'requestHeaders'],
  ['allow'],
  ['rate'],
  ['bodyMax'],
]

/** A middleware, and the label that names it. */
interface MiddlewareRef {
  readonly name: string
  readonly label: Label
}

/** The middlewares of a service's labels. Several routers may use one. */
export class TraefikMiddlewares {
  readonly #options: ReadonlyMap<string, TraefikOptions>
  readonly #report: LabelReport
  readonly #effects = new Map<string, Effect>()
  constructor(options: ReadonlyMap<string, TraefikOptions>, report: LabelReport) {
    this.#options = options
    this.#report = report
  }

  /**
   * Combines the middlewares that the labels name, in their order.
   * @throws ShoalError `invalid-spec` for one that is invalid or refused
   */
  combine(labels: readonly (Label | undefined)[]): Combined {
    const named = this.#expandChains(labels)
    const effects = named.flatMap(({ name }) => this.#effect(name) ?? [])
    const redirects = effects.flatMap(({ redirect }) => redirect ?? [])
    const [first] = named
    if (first === undefined) return { steps: [], redirects }
    const steps = this.#withinLimits(
      first.label,
      effects.flatMap(effect => effect.steps),
    )
    if (!matchesLegacyOrder(steps)) this.#report.needsNewerNodes(first.label)
    const unknown = named.find(({ name }) => !this.#options.has(name))
    if (unknown === undefined) return { steps, redirects }
    const text = `no label of this service defines the middleware "${shown(unknown.name)}"; add its labels here`
    return { steps, redirects, missing: badLabelText(unknown.label, text) }
  }

  /** Warns about middlewares that no router uses: a forgotten one may have been meant to protect the service. */
  noteUnused(): void {
    for (const [name, { labels }] of this.#options)
      for (const label of this.#effects.has(name) ? [] : labels)
        this.#report.note(label, 'no router of this service has this middleware')
  }

  #effect(name: string): Effect | undefined {
    const options = this.#options.get(name)
    if (options === undefined) return undefined
    const effect = this.#effects.get(name) ?? readMiddleware(options)
    this.#effects.set(name, effect)
    return effect
  }

  #withinLimits(label: Label, steps: readonly HttpStep[]): readonly HttpStep[] {
    checkAddedHeaders(label, steps, this.#report)
    const excess = (['rate', 'inFlight'] as const)
      .flatMap(kind => steps.flatMap((step, at) => (step.kind === kind ? [at] : [])))
      .slice(LIMITERS_MAX)
    if (excess.length > 0)
      this.#report.unsupported(label, `a router has at most ${LIMITERS_MAX} of ratelimit and inflightreq together`)
    return steps.filter((_, at) => !excess.includes(at))
  }

  #expandChains(labels: readonly (Label | undefined)[]): readonly MiddlewareRef[] {
    const seen = new Set<string>()
    const found: MiddlewareRef[] = []
    let count = 0
    const add = ({ name, label }: MiddlewareRef, chains: readonly string[]): void => {
      if (!seen.has(name) && seen.size === COUNT_MAX) throw badLabelText(label, TOO_MANY)
      if (chains.includes(name)) return this.#report.unsupported(label, `the chain "${shown(name)}" contains itself`)
      if (++count > COUNT_MAX && seen.has(name)) return this.#report.unsupported(label, TOO_MANY)
      seen.add(name)
      const options = this.#options.get(name)
      const members = options?.label('chain.middlewares')
      if (members !== undefined) options?.finish(OTHER_OPTIONS_OF_CHAIN)
      if (members === undefined) found.push({ name, label })
      else this.#effects.set(name, { steps: [] })
      for (const member of namesOf(members)) add(member, [...chains, name])
    }
    for (const named of labels.flatMap(namesOf)) add(named, [])
    return found
  }
}

const OTHER_OPTIONS_OF_CHAIN: UnreadOptions = {
  unsupported: { '*': 'a middleware is of one kind, and this one is a chain already; name it apart' },
}
const TOO_MANY = `a router has at most ${COUNT_MAX} middlewares`

function namesOf(label: Label | undefined): readonly MiddlewareRef[] {
  if (label === undefined) return []
  const names = listOf(label.value)
  if (names.length > COUNT_MAX) throw badLabelText(label, TOO_MANY)
  return names.map(name => ({ name: nameWithoutProvider(name), label }))
}

function readMiddleware(options: TraefikOptions): Effect {
  const [[kind, kindOptions] = ['', options], other] = options.groups()
  if (other !== undefined)
    throw badLabelText(other[1].first, `a middleware is of one kind, and this one is a ${kind} already; name it apart`)
  const known = KINDS.get(kind)
  const refusal = REFUSED_KINDS.get(kind)
  if (refusal !== undefined) throw badLabelText(kindOptions.first, `the ingress has no ${kind}; ${refusal}`)
  if (known === undefined) throw unknownName(kindOptions.first, kind, [...KINDS.keys(), 'chain'])
  const effect = known.read(kindOptions)
  kindOptions.finish(known)
  return effect
}

function matchesLegacyOrder(steps: readonly HttpStep[]): boolean {
  return LEGACY_ORDER.every(order => {
    const kinds = steps.map(({ kind }) => kind).filter(kind => order.includes(kind))
    return kinds.every((kind, at) =>
      kinds.slice(0, at).every(before => order.indexOf(before) < order.indexOf(kind) || kind === 'requestHeaders'),
    )
  })
}
