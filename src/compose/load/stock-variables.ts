import { badVariable, VariableFault, type VariableRules } from './variables.ts'

const OPERATED = '[a-z_]\\w*(?::?[-?][^}]*)?'
const VARIABLE = new RegExp(`\\$(?:(\\$)|(${OPERATED})|\\{(${OPERATED})\\}|)`, 'gi')
/** The first of these operators that occurs anywhere in an expression applies. */
const OPERATORS = [':-', '-', ':?', '?'] as const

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
    const isThere = value !== undefined && !(operator.startsWith(':') && value === '')
    if (isThere) return value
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
