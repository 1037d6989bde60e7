import type { KeyPath, Place } from '../model.ts'
import type { Tree } from './yaml/tree.ts'

const NAME_AND_OPERATOR = '[a-z_]\\w*(?::?[-?][^}]*)?'
const VARIABLE = new RegExp(`\\$(?:(\\$)|(${NAME_AND_OPERATOR})|\\{(${NAME_AND_OPERATOR})\\}|)`, 'gi')
/** In order of precedence: interpolateLikeDocker() uses the first one listed that occurs anywhere in an expression. */
const OPERATORS = [':-', '-', ':?', '?'] as const

export type Lookup = (name: string) => string | undefined

interface VariableRules {
  readonly lookup: Lookup
  /** Called for unset variables. Without a default they are empty. */
  readonly missing?: (name: string, hasDefault: boolean) => void
  /** Values for variables without a value or default; absent: these are empty. */
  readonly otherwise?: Lookup
  /** Called for syntax that `docker stack deploy` reads in an unexpected way. */
  readonly odd?: (text: string) => void
}

export class VariableFault extends Error {}

/** Defaults with variables in them are read recursively. */
const NESTING_MAX = 20
const NAME = /[a-z_]\w*/iy
const OPERATOR = /:?[-?+]/y

/**
 * Expands $NAME, ${NAME}, ${NAME:-default}, ${NAME-default}, ${NAME:?message}, ${NAME?message}, ${NAME:+other} and
 * ${NAME+other}. $$ is a literal dollar, and so is one without a name, as in $(date). With a colon, an empty variable
 * counts as unset.
 * @throws VariableFault
 */
export function interpolate(text: string, rules: VariableRules): string {
  if (!text.includes('$')) return text
  let result = ''
  let at = 0
  for (;;) {
    const dollar = text.indexOf('$', at)
    if (dollar < 0) return result + text.slice(at)
    result += text.slice(at, dollar)
    if (text[dollar + 1] === '$') {
      result += '$'
      at = dollar + 2
    } else if (text[dollar + 1] === '{') {
      const end = closingBrace(text, dollar + 2)
      if (end < 0) throw badVariable(text.slice(dollar))
      result += expression(text.slice(dollar + 2, end), rules)
      at = end + 1
    } else {
      const name = match(NAME, text, dollar + 1) ?? ''
      result += name === '' ? '$' : valueOf(name, rules)
      at = dollar + 1 + name.length
    }
  }
}

/** Expands the text between the braces of `${…}`. */
function expression(text: string, rules: VariableRules): string {
  const name = match(NAME, text, 0)
  if (name === undefined) throw badVariable(`\${${text}}`)
  if (name.length === text.length) return valueOf(name, rules)
  const value = rules.lookup(name)
  const operator = match(OPERATOR, text, name.length)
  if (operator === undefined) throw badVariable(`\${${text}}`)
  const word = text.slice(name.length + operator.length)
  const isSet = value !== undefined && !(operator.startsWith(':') && value === '')
  if (operator.endsWith('+')) return isSet ? interpolate(word, rules) : ''
  if (isSet) return value
  if (operator.endsWith('-')) {
    if (value === undefined) rules.missing?.(name, true)
    return interpolate(word, rules)
  }
  const message = interpolate(word, rules)
  throw new VariableFault(`the variable ${name} is required but not set${message === '' ? '' : `: ${message}`}`)
}

function valueOf(name: string, rules: VariableRules): string {
  const value = rules.lookup(name)
  if (value === undefined) rules.missing?.(name, false)
  return value ?? ''
}

function closingBrace(text: string, from: number): number {
  let depth = 1
  for (let at = from; at < text.length; at++) {
    if (text[at] === '$' && text[at + 1] === '$') at++
    else if (text[at] === '$' && text[at + 1] === '{') depth++
    else if (text[at] === '}' && --depth === 0) return at
    if (depth > NESTING_MAX) throw new VariableFault(`the variables are nested more than ${NESTING_MAX} levels deep`)
  }
  return -1
}

function match(pattern: RegExp, text: string, at: number): string | undefined {
  pattern.lastIndex = at
  return pattern.exec(text)?.[0]
}
function badVariable(text: string): VariableFault {
  return new VariableFault(`"${text}" is no variable; write $$ for a dollar sign that stands for itself`)
}

/** Expands the variables in all values of a tree, but not in keys. */
export function interpolateTree(
  tree: Tree,
  path: KeyPath,
  fill: (text: string, place: Place, path: KeyPath) => string,
  report: (place: Place, path: KeyPath, message: string) => void,
): Tree {
  switch (tree.kind) {
    case 'map': {
      const entries = tree.entries.map(entry => ({
        ...entry,
        value: interpolateTree(entry.value, [...path, entry.key], fill, report),
      }))
      return { ...tree, entries }
    }
    case 'list':
      return { ...tree, items: tree.items.map((item, index) => interpolateTree(item, [...path, index], fill, report)) }
    case 'scalar': {
      if (typeof tree.value !== 'string' || !tree.value.includes('$')) return tree
      try {
        const value = fill(tree.value, tree.place, path)
        return { ...tree, value, isInterpolated: true }
      } catch (error) {
        if (!(error instanceof VariableFault)) throw error
        report(tree.place, path, error.message)
        return { ...tree, value: '', isBroken: true }
      }
    }
  }
}

/**
 * Expands variables exactly as `docker stack deploy` does, with its quirks: a default ends at the first closing brace,
 * `$NAME-x` has the default "x", and a minus in the message of `${NAME?message}` starts a default.
 * @throws VariableFault
 */
export function interpolateLikeDocker(text: string, rules: VariableRules): string {
  return text.replace(VARIABLE, (whole, dollar?: string, plain?: string, braced?: string) => {
    if (dollar !== undefined) return '$'
    const content = plain ?? braced
    if (content === undefined) throw badVariable(text)
    const operator = OPERATORS.find(candidate => content.includes(candidate))
    if (operator === undefined) return valueOrFallback(content, rules) ?? ''
    const at = content.indexOf(operator)
    const name = content.slice(0, at)
    const rest = content.slice(at + operator.length)
    if (plain !== undefined || !/^\w+$/.test(name) || rest.includes('${')) rules.odd?.(whole)
    const value = rules.lookup(name)
    const isSet = value !== undefined && !(operator.startsWith(':') && value === '')
    if (isSet) return value
    if (operator.endsWith('?')) throw new VariableFault(`the variable ${name} is required but not set: ${rest}`)
    if (value === undefined) rules.missing?.(name, true)
    return rest
  })
}

function valueOrFallback(name: string, rules: VariableRules): string | undefined {
  const value = rules.lookup(name) ?? rules.otherwise?.(name)
  if (value === undefined) rules.missing?.(name, false)
  return value
}
