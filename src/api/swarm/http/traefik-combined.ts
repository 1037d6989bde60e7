import type { HttpMiddlewares } from './http-route.ts'
import { badLabelText, listOf, shown, unknownName, type Label } from './http-values.ts'
import { IGNORED_KINDS, KINDS, REFUSED_KINDS, type Effect, type RegexRedirect } from './traefik-middlewares.ts'
import { ownName } from './traefik-config.ts'
import type { TraefikOptions, Warn } from './traefik-options.ts'

/** What all middlewares of a router do together. */
export interface Combined {
  readonly middlewares: HttpMiddlewares
  readonly secures: boolean
  readonly redirects: readonly RegexRedirect[]
  /** The error for a middleware that the labels do not define. */
  readonly missing?: Error
}

/** What a route has once. */
const SINGLE = ['strip', 'add', 'auth', 'forwardAuth', 'rate', 'bodyMax', 'allow'] as const

/** More than any service has; each costs time for each router. */
const COUNT_MAX = 30

/** A middleware, and the label that names it. */
interface Named {
  readonly name: string
  readonly label: Label
}

/** The middlewares of a service's labels. Several routers may use one. */
export class TraefikMiddlewares {
  readonly #options: ReadonlyMap<string, TraefikOptions>
  readonly #warn: Warn
  readonly #effects = new Map<string, Effect>()
  constructor(options: ReadonlyMap<string, TraefikOptions>, warn: Warn) {
    this.#options = options
    this.#warn = warn
  }

  /**
   * Combines the middlewares that the labels name, in their order.
   * @throws ShoalError `invalid-spec` for one that is invalid, not supported, or has no place beside the others
   */
  combine(labels: readonly (Label | undefined)[]): Combined {
    let combined: Combined = { middlewares: {}, secures: false, redirects: [] }
    for (const { name, label } of this.#expandChains(labels)) {
      const effect = this.#effect(name)
      if (effect === undefined) {
        const text = `no label of this service defines the middleware "${shown(name)}"; add its labels here`
        combined = { ...combined, missing: combined.missing ?? badLabelText(label, text) }
        continue
      }
      combined = {
        ...combined,
        middlewares: join(combined.middlewares, effect.middlewares ?? {}, label, name),
        secures: combined.secures || effect.secures === true,
        redirects: effect.redirect === undefined ? combined.redirects : [...combined.redirects, effect.redirect],
      }
    }
    return combined
  }

  /** Those that no router has used: a forgotten one may have been meant to protect the service. */
  warnOfUnused(): void {
    for (const [name, { labels }] of this.#options)
      for (const label of this.#effects.has(name) ? [] : labels)
        this.#warn(`label ${shown(label.name)}: no router of this service has this middleware`)
  }

  #effect(name: string): Effect | undefined {
    const options = this.#options.get(name)
    if (options === undefined) return undefined
    const effect = this.#effects.get(name) ?? readMiddleware(options, this.#warn)
    this.#effects.set(name, effect)
    return effect
  }

  /** Each middleware once, even if chains contain each other. */
  #expandChains(labels: readonly (Label | undefined)[]): readonly Named[] {
    const seen = new Set<string>()
    const found: Named[] = []
    const waiting = labels.flatMap(namesOf).reverse()
    for (let next = waiting.pop(); next !== undefined; next = waiting.pop()) {
      if (seen.has(next.name)) continue
      if (seen.size === COUNT_MAX) throw tooMany(next.label)
      seen.add(next.name)
      const members = this.#options.get(next.name)?.label('chain.middlewares')
      if (members === undefined) {
        found.push(next)
        continue
      }
      this.#effects.set(next.name, {})
      waiting.push(...namesOf(members).toReversed())
    }
    return found
  }
}

function namesOf(label: Label | undefined): readonly Named[] {
  if (label === undefined) return []
  const names = listOf(label.value)
  if (names.length > COUNT_MAX) throw tooMany(label)
  return names.map(name => ({ name: ownName(name), label }))
}

function tooMany(label: Label): Error {
  return badLabelText(label, `a router has at most ${COUNT_MAX} middlewares`)
}

function readMiddleware(options: TraefikOptions, warn: Warn): Effect {
  const [[kind, own] = ['', options], other] = options.groups()
  if (other !== undefined)
    throw badLabelText(other[1].first, `a middleware is of one kind, and this one is a ${kind} already; name it apart`)
  const known = KINDS.get(kind)
  const refusal = REFUSED_KINDS.get(kind)
  if (refusal !== undefined) throw badLabelText(own.first, `the ingress has no ${kind}; ${refusal}`)
  if (IGNORED_KINDS.includes(kind)) {
    for (const label of own.labels) warn(`label ${shown(label.name)}: accepted without effect`)
    return {}
  }
  if (known === undefined) throw unknownName(own.first, kind, [...KINDS.keys(), 'chain', ...IGNORED_KINDS])
  const effect = known.read(own)
  own.finish(known, warn)
  return effect
}

function join(before: HttpMiddlewares, next: HttpMiddlewares, label: Label, name: string): HttpMiddlewares {
  const twice = SINGLE.find(key => before[key] !== undefined && next[key] !== undefined)
  if (twice !== undefined)
    throw badLabelText(
      label,
      `"${shown(name)}" is the second middleware of its kind for this router; write one for both`,
    )
  if (before.add !== undefined && next.strip !== undefined)
    throw badLabelText(label, `"${shown(name)}" removes a prefix after another is added; name it first`)
  const requestHeaders = { ...before.requestHeaders, ...next.requestHeaders }
  // A response passes the middlewares in the opposite order.
  const responseHeaders = { ...next.responseHeaders, ...before.responseHeaders }
  return {
    ...before,
    ...next,
    ...(Object.keys(requestHeaders).length > 0 ? { requestHeaders } : {}),
    ...(Object.keys(responseHeaders).length > 0 ? { responseHeaders } : {}),
  }
}
