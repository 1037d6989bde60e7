import type { Size } from './budget.ts'
import { VariableFault, interpolate, type Lookup } from './variables.ts'

/** A line of an environment file. Without a value, the variable comes from the client's environment. */
export interface EnvLine {
  readonly name: string
  readonly value: string | undefined
  readonly line: number
}
export type ReportLine = (line: number, message: string) => void

/**
 * What an environment file counts towards a stack's size limits. Comment lines do not count as values, because example
 * files are mostly comments.
 */
export function sizeOfEnvText(text: string): Size {
  return { values: 1 + (text.match(/^[^\S\n]*[^\s#]/gm)?.length ?? 0), bytes: text.length }
}

/** Parses `env_file` as `docker stack deploy` does: quotes and trailing comments are part of the value. */
export function rawEnvText(text: string, report: ReportLine): readonly EnvLine[] {
  return text.split('\n').flatMap((source, index): EnvLine[] => {
    const content = source.trimStart()
    if (content === '' || content.startsWith('#')) return []
    const [, name = '', value] = /^([^=]*)(?:=(.*))?$/.exec(content) ?? []
    const bare = value === undefined ? name.trimEnd() : name
    if (bare !== '' && !/\s/.test(bare)) return [{ name: bare, value, line: index + 1 }]
    report(index + 1, bare === '' ? 'the name before "=" is missing' : `the name "${name}" has a blank in it`)
    return []
  })
}

/**
 * Parses Compose's syntax: `export`, quoted multi-line values, comments, `NAME: value`, and variables in values.
 * `lookup` resolves these, with access to the lines above.
 */
export function dotEnvText(
  text: string,
  lookup: (name: string, earlierVariables: Lookup) => string | undefined,
  report: ReportLine,
  warnUnset?: ReportLine,
): readonly EnvLine[] {
  const earlierVariables = new Map<string, string>()
  const result: EnvLine[] = []
  const rules = { lookup: (name: string) => lookup(name, other => earlierVariables.get(other)) }
  for (const { name, value, isLiteral, line } of statements(text, report)) {
    // The warning omits the unset variable's name, which may really be the part of a password after a "$".
    const missing = (_: string, hasDefault: boolean): void => {
      if (!hasDefault)
        warnUnset?.(
          line,
          `the value of ${name} has a variable that is not set and counts as empty; single quotes keep a "$"`,
        )
    }
    try {
      const filled = value === undefined || isLiteral ? value : interpolate(value, { ...rules, missing })
      const plain = filled?.replaceAll(DOLLAR, '$')
      result.push({ name, value: plain, line })
      if (plain !== undefined) earlierVariables.set(name, plain)
    } catch (error) {
      if (!(error instanceof VariableFault)) throw error
      report(line, error.message)
    }
  }
  return result
}

/** Placeholder for a literal dollar until variables are expanded. */
const DOLLAR = '\u0000'
interface Statement extends EnvLine {
  readonly isLiteral: boolean
}
const BEGIN = /[^\S\n]*(?:export[^\S\n]+)?([\w.[\]-]*)[^\S\n]*(?:([=:])[^\S\n]*|(?=\n|#|$))/y
const UNQUOTED = /[^\n]*/y
const REST = /[^\S\n]*(?:#[^\n]*)?(?=\n|$)/y

function* statements(text: string, report: ReportLine): Generator<Statement> {
  let at = 0
  let line = 1
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at
    const match = pattern.exec(text)
    if (match === null) return null
    at += match[0].length
    return match
  }
  while (at < text.length) {
    const start = line
    if (take(REST) === null) {
      const begin = take(BEGIN)
      if (begin === null || begin[1] === '') report(line, 'this is no line of the form NAME=value')
      else if (begin[2] === undefined) yield { name: begin[1] ?? '', value: undefined, isLiteral: true, line: start }
      else {
        const value = valueAt(text, at)
        if (value === undefined) {
          report(line, `the quote behind ${begin[1] ?? ''} is not closed`)
          return
        }
        at = value.end
        line += text.slice(value.start, at).split('\n').length - 1
        yield { name: begin[1] ?? '', value: value.text, isLiteral: value.isLiteral, line: start }
      }
      if (take(REST) === null) {
        if (begin !== null && begin[1] !== '') report(line, 'something follows the closing quote')
        take(UNQUOTED)
      }
    }
    at++
    line++
  }
}

interface Value {
  readonly text: string
  readonly isLiteral: boolean
  readonly start: number
  readonly end: number
}

function valueAt(text: string, start: number): Value | undefined {
  const quote = text[start]
  if (quote !== '"' && quote !== "'") {
    UNQUOTED.lastIndex = start
    const whole = UNQUOTED.exec(text)?.[0] ?? ''
    const value = whole.replace(/(^|\s)#.*$/, '').trimEnd()
    return { text: value, isLiteral: false, start, end: start + whole.length }
  }
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === '\\') at++
    else if (text[at] === quote) {
      const inside = text.slice(start + 1, at)
      const value = quote === '"' ? unescaped(inside) : inside.replaceAll("\\'", "'")
      return { text: value, isLiteral: quote === "'", start, end: at + 1 }
    }
  }
  return undefined
}

const ESCAPES: Readonly<Record<string, string>> = {
  ...{ n: '\n', r: '\r', t: '\t', a: '\u0007', b: '\b', f: '\f', v: '\v' },
  ...{ '\\': '\\', '"': '"', "'": "'", $: DOLLAR },
}
function unescaped(text: string): string {
  return text.replace(/\\(0[0-7]{1,3}|[^])/g, (whole, code: string) =>
    code.length > 1 ? String.fromCharCode(parseInt(code, 8)) : (ESCAPES[code] ?? whole),
  )
}
