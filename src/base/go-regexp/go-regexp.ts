import { RE2JS } from 're2js'

const LENGTH_MAX = 500
/** Counted repetitions of groups, and large counts: with these, a short pattern compiles to a large program. */
const COUNTED = /\)\{\d|\{(?:\d+,)?\d{3}/

/** A regular expression of Go. */
export interface GoRegexp {
  test(text: string): boolean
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
    test: subject => expression.test(subject),
    replaceAll(subject, template) {
      if (!expression.test(subject)) return undefined
      const matcher = expression.matcher(subject)
      let result = ''
      let end: number | undefined
      while (matcher.find()) {
        // Unlike Java, Go skips an empty match right behind another match.
        if (matcher.end() === end) continue
        const groups = Array.from({ length: expression.groupCount() + 1 }, (_, at) => matcher.group(at))
        result += subject.slice(end, matcher.start()) + expand(template, groups, names)
        end = matcher.end()
      }
      return result + subject.slice(end)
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

function expand(template: string, groups: readonly unknown[], names: ReadonlyMap<string, number>): string {
  return templateParts(template, names)
    .map(part => (typeof part === 'string' ? part : groups[part]))
    .filter(part => typeof part === 'string')
    .join('')
}

/**
 * Splits a replacement template into literal strings and group numbers (-1 for an unknown name). `$1`, `${1}`, `$name`
 * and `${name}` are groups, `$$` is a dollar sign; without braces the name extends as far as possible.
 */
export function templateParts(template: string, names: ReadonlyMap<string, number>): readonly (string | number)[] {
  return template.split(/(\$(?:\$|\w+|\{\w+\}))/).map((part, at) => {
    if (at % 2 === 0) return part
    const name = part.replaceAll(/[${}]/g, '')
    return name === '' ? '$' : /^\d+$/.test(name) ? Number(name) : (names.get(name) ?? -1)
  })
}
