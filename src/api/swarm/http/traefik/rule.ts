import { badLabelText, badValue, readHost, readPath, ROUTES_MAX, shown, type Label } from '../http-values.ts'

/** Requests that a rule matches. Without a host: all hosts; without a path: all paths. */
export interface RuleMatch {
  readonly host?: string
  readonly path?: string
  /** The path alone, and nothing below it. */
  readonly exact?: boolean
}

const DEPTH_MAX = 20

/** Matchers that the ingress cannot do, and what to write instead. */
const UNSUPPORTED: ReadonlyMap<string, string> = new Map([
  [
    'hostregexp',
    'name each host with Host(`…`), or write *.example.com into shoal.http.host, which replaces all labels of Traefik',
  ],
  ['hostsni', 'it is for TCP; write Host(`…`)'],
  ['pathregexp', 'write PathPrefix(`…`)'],
  ['clientip', 'write a middleware ipallowlist'],
  ...['method', 'header', 'headers', 'headerregexp', 'headersregexp', 'query', 'queryregexp'].map(
    name => [name, 'requests are told apart by host and path only'] as const,
  ),
])

const OPERATOR = /\s*(&&|\|\||[!()])/y
const CALL = /\s*([A-Za-z]+)\s*\(/y
/**
 * A matcher's argument, in backquotes or double quotes as in Go. Backslash escapes are not handled, since no host or
 * path has one.
 */
const ARGUMENT = /\s*(?:`([^`]*)`|"([^"]*)")\s*([,)])/y

/**
 * Reads a router's rule of Traefik 2 or 3, made of `Host`, `PathPrefix`, `Path`, `&&`, `||` and parentheses.
 * @throws ShoalError `invalid-spec` for anything else
 */
export function readTraefikRule(label: Label): readonly RuleMatch[] {
  const found = new RuleReader(label).read()
  if (found.length === 0)
    throw badLabelText(label, 'no request can match it: && asks for two hosts or paths at once; write || between them')
  return found
}

class RuleReader {
  readonly #label: Label
  readonly #text: string
  #at = 0
  #depth = 0
  constructor(label: Label) {
    this.#label = label
    this.#text = label.value
  }

  read(): readonly RuleMatch[] {
    const found = this.#parseOr()
    if (this.#text.slice(this.#at).trim() !== '') throw this.#syntaxError('&& or ||')
    return found
  }

  #parseOr(): readonly RuleMatch[] {
    const found = new Map<string, RuleMatch>()
    do {
      for (const match of this.#parseAnd()) found.set(JSON.stringify(match), match)
      this.#checkRouteCount(found.size)
    } while (this.#takeOperator('||'))
    return [...found.values()]
  }

  #parseAnd(): readonly RuleMatch[] {
    let found = this.#parseTerm()
    while (this.#takeOperator('&&')) {
      const others = this.#parseTerm()
      this.#checkRouteCount(found.length * others.length)
      found = found.flatMap(one => others.flatMap(other => intersection(one, other) ?? []))
    }
    return found
  }

  #parseTerm(): readonly RuleMatch[] {
    if (this.#takeOperator('!'))
      throw badLabelText(this.#label, 'the rule has a "!"; routes are made of hosts and paths that match')
    if (this.#takeOperator('(')) {
      if (++this.#depth > DEPTH_MAX) throw badLabelText(this.#label, 'too many parentheses within each other')
      const found = this.#parseOr()
      this.#depth--
      if (!this.#takeOperator(')')) throw this.#syntaxError('a closing parenthesis')
      return found
    }
    const name = this.#take(CALL)?.[1]
    if (name === undefined) throw this.#syntaxError('Host(`app.example.com`)')
    return this.#matcher(name, this.#arguments(name))
  }

  #matcher(name: string, values: readonly string[]): readonly RuleMatch[] {
    switch (name.toLowerCase()) {
      case 'host':
      case 'hostheader':
        return values.map(value => ({ host: readHost(this.#label, value) }))
      case 'pathprefix':
        return values.map(value => ({ path: readPath(this.#label, value) }))
      case 'path':
        return values.map(value => ({ path: readPath(this.#label, value), exact: true }))
      default: {
        const hint = UNSUPPORTED.get(name.toLowerCase()) ?? 'write Host(`…`) and PathPrefix(`…`)'
        throw badLabelText(this.#label, `${shown(name)} is not supported; ${hint}`)
      }
    }
  }

  #arguments(name: string): readonly string[] {
    const values: string[] = []
    for (;;) {
      const [, raw, quoted, end] = this.#take(ARGUMENT) ?? []
      const value = raw ?? quoted ?? ''
      if (value === '')
        throw badLabelText(
          this.#label,
          `${shown(name)}(…) has no value in backquotes; a shell removes them unless the label is in single quotes`,
        )
      values.push(value)
      this.#checkRouteCount(values.length)
      if (end === ')') return values
    }
  }

  #takeOperator(operator: string): boolean {
    const before = this.#at
    if (this.#take(OPERATOR)?.[1] === operator) return true
    this.#at = before
    return false
  }

  #take(pattern: RegExp): RegExpExecArray | undefined {
    pattern.lastIndex = this.#at
    const found = pattern.exec(this.#text) ?? undefined
    this.#at += found?.[0].length ?? 0
    return found
  }

  #checkRouteCount(count: number): void {
    if (count > ROUTES_MAX) throw badLabelText(this.#label, `it stands for more than ${ROUTES_MAX} routes`)
  }

  #syntaxError(expected: string): Error {
    const rest = this.#text.slice(this.#at).trim()
    if (rest === '') return badValue(this.#label, `whole: ${expected} is missing at its end`)
    return badLabelText(this.#label, `${expected} expected before "${shown(rest)}"`)
  }
}

/** Requests that match both; undefined when there are none. */
function intersection(one: RuleMatch, other: RuleMatch): RuleMatch | undefined {
  if (one.host !== undefined && other.host !== undefined && one.host !== other.host) return undefined
  const host = one.host ?? other.host
  const path = narrowerPath(one, other)
  if (path === undefined) return undefined
  return { ...(host === undefined ? {} : { host }), ...path }
}

function narrowerPath(one: RuleMatch, other: RuleMatch): Pick<RuleMatch, 'path' | 'exact'> | undefined {
  const isPathCoveredBy = (inner: RuleMatch, outer: RuleMatch): boolean =>
    outer.exact === true
      ? inner.exact === true && inner.path === outer.path
      : inner.path?.startsWith(outer.path ?? '') === true
  const pathOf = ({ path, exact }: RuleMatch): Pick<RuleMatch, 'path' | 'exact'> => ({
    ...(path === undefined ? {} : { path }),
    ...(exact === true ? { exact } : {}),
  })
  if (other.path === undefined || isPathCoveredBy(one, other)) return pathOf(one)
  if (one.path === undefined || isPathCoveredBy(other, one)) return pathOf(other)
  return undefined
}
