import { RE2JS } from 're2js'

/**
 * Matches names against the values of a list filter. As in dockerd, each value is a regular expression that may match
 * any part of the name; an invalid one matches only the equal name. Without values every name matches (D-820).
 */
export function namePatterns(values: readonly string[] = []): (name: string) => boolean {
  if (values.length === 0) return () => true
  const expressions = values.flatMap(compiled)
  return name => values.includes(name) || expressions.some(expression => expression.test(name))
}

function compiled(text: string): readonly RE2JS[] {
  try {
    return [RE2JS.compile(text)]
  } catch {
    return []
  }
}
