import { RE2JS } from 're2js'

const LENGTH_MAX = 500
/** Counted repetitions make large programs of short texts. */
const COUNTED = /\{\d/

/** A regular expression of Go. */
export interface GoRegexp {
  /** Go's `ReplaceAllString`; undefined when nothing matches. */
  replaceAll(text: string, template: string): string | undefined
}

/** @returns undefined when `text` is invalid, or might take long to match */
export function parseGoRegexp(text: string): GoRegexp | undefined {
  if (text.length > LENGTH_MAX || COUNTED.test(text)) return undefined
  const expression = compiled(text)
  if (expression === undefined) return undefined
  const names = new Map(Object.entries(expression.namedGroups()))
  return {
    replaceAll(subject, template) {
      if (!expression.test(subject)) return undefined
      const replaced = (...found: unknown[]): string =>
        expand(template, found.slice(0, expression.groupCount() + 1), names)
      return expression.matcher(subject).replaceAll(replaced)
    },
  }
}

function compiled(text: string): RE2JS | undefined {
  try {
    return RE2JS.compile(text)
  } catch {
    return undefined
  }
}

/** `$1`, `${1}`, `$name` and `${name}` are groups, `$$` a dollar sign; without braces the longest name counts. */
function expand(template: string, groups: readonly unknown[], names: ReadonlyMap<string, number>): string {
  return template.replaceAll(/\$(?:(\$)|(\w+)|\{(\w+)\})/g, (_, dollar?: string, plain?: string, braced?: string) => {
    if (dollar !== undefined) return '$'
    const name = plain ?? braced ?? ''
    const group = groups[/^\d+$/.test(name) ? Number(name) : (names.get(name) ?? -1)]
    return typeof group === 'string' ? group : ''
  })
}
