import type { LlbSource } from '../../../../src/api/generated/buildkit/llb.ts'
import type { SourceConstraint, SourceRule, SourceRules } from '../../../../src/api/generated/buildkit/policy.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { parseGoRegexp, type GoRegexp } from '../../../../src/base/go-regexp/go-regexp.ts'

export const ACTION = { allow: 0, deny: 1, convert: 2 } as const
const MATCH = { wildcard: 0, exact: 1, regexp: 2 } as const
const CONDITION = { equal: 0, notEqual: 1, matches: 2 } as const
/** Guards against rules that convert in a cycle. */
const CONVERSIONS_MAX = 20

interface Rule {
  readonly action: number
  readonly matches: (source: LlbSource) => boolean
  readonly convert: (source: LlbSource) => LlbSource
}

/**
 * Compiles source policies. Within a policy, the last matching ALLOW or DENY wins. A CONVERT that changes the source
 * restarts the evaluation.
 * @returns a function that returns the source to use, or throws `source-denied` (permission-denied)
 * @throws `bad-parameter` (invalid-argument)
 */
export function readSourceRules(policies: readonly SourceRules[]): (source: LlbSource) => LlbSource {
  const all = policies.map(({ rules }) => rules.map(readRule))
  return given => {
    let source = given
    for (let count = 0; count <= CONVERSIONS_MAX; count++) {
      const converted = applyOnce(all, source)
      if (converted === undefined) return source
      source = converted
    }
    throw badPolicy(`too many conversions of ${given.identifier}`)
  }
}

/** Returns the converted source, or undefined if the source is allowed as it is. */
function applyOnce(policies: readonly (readonly Rule[])[], source: LlbSource): LlbSource | undefined {
  for (const rules of policies) {
    let isDenied = false
    for (const { action, matches, convert } of rules) {
      if (!matches(source)) continue
      if (action !== ACTION.convert) isDenied = action === ACTION.deny
      else if (!isSame(convert(source), source)) return convert(source)
    }
    if (isDenied) throw denied(source, 'denied by policy')
  }
  return undefined
}

function readRule({ action, selector, updates }: SourceRule): Rule {
  if (selector === undefined) throw badPolicy('a rule has no selector')
  if (!Object.values<number>(ACTION).includes(action)) throw badPolicy(`unknown action ${action}`)
  if (action === ACTION.convert && updates === undefined) throw badPolicy('missing destination for convert rule')
  const pattern = patternOf(selector.identifier, selector.matchType)
  const constraints = selector.constraints.map(readConstraint)
  const { identifier: template = '', attrs: added } = updates ?? {}
  return {
    action,
    matches: ({ identifier, attrs }) =>
      (identifier === selector.identifier || pattern?.test(identifier) === true) &&
      constraints.every(holds => holds(attrs)),
    convert: ({ identifier, attrs }) => ({
      identifier:
        (pattern === undefined ? template : template && pattern.replaceAll(identifier, template)) || identifier,
      attrs: { ...attrs, ...added },
    }),
  }
}

/** Compiles a selector. Undefined means an exact match. */
function patternOf(text: string, matchType: number): GoRegexp | undefined {
  if (matchType === MATCH.regexp) return regexpOf(text)
  if (matchType === MATCH.exact) return undefined
  if (matchType !== MATCH.wildcard) throw badPolicy(`unknown match type ${matchType}`)
  if (text.includes('**')) throw badPolicy(`invalid wildcard "**" in ${text}`)
  if (!text.includes('*')) return undefined
  return regexpOf(`^${text.replace(/[\\.+?()|[\]{}^$]/g, '\\$&').replaceAll('*', '(.*)')}$`)
}

function readConstraint({ key, value, condition }: SourceConstraint): (attrs: LlbSource['attrs']) => boolean {
  if (condition === CONDITION.equal) return attrs => (attrs[key] ?? '') === value
  if (condition === CONDITION.notEqual) return attrs => (attrs[key] ?? '') !== value
  if (condition !== CONDITION.matches) throw badPolicy(`unknown condition ${condition}`)
  const pattern = regexpOf(value)
  return attrs => pattern.test(attrs[key] ?? '')
}

function regexpOf(text: string): GoRegexp {
  const pattern = parseGoRegexp(text)
  if (pattern === undefined) throw badPolicy(`the expression ${JSON.stringify(text)} is invalid or too large`)
  return pattern
}

export function isSame(a: LlbSource, b: LlbSource): boolean {
  return a.identifier === b.identifier && changedAttributes(a, b).length === 0
}

export function changedAttributes(a: LlbSource, b: LlbSource): readonly string[] {
  return Object.keys({ ...a.attrs, ...b.attrs }).filter(name => (a.attrs[name] ?? '') !== (b.attrs[name] ?? ''))
}

export function denied({ identifier }: LlbSource, how: string): ShoalError {
  // Strip credentials from the URL.
  const shown = JSON.stringify(identifier.replace(/^(https?:\/\/)[^/@]*@/, '$1'))
  return new ShoalError('permission-denied', 'source-denied', `source ${shown} ${how}`)
}

export function badPolicy(problem: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', `source policy: ${problem}`)
}
