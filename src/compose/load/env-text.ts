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

export interface EnvRules {
  /** Resolves a variable in a value, with access to the lines above. */
  readonly lookup: (name: string, earlierVariables: Lookup, line: number) => string | undefined
  readonly report: ReportLine
  /** Called for likely mistakes, which are read as Compose reads them all the same. */
  readonly warn: ReportLine
  readonly warnUnset?: ReportLine
}

/** Parses Compose's syntax: `export`, quoted multi-line values, comments, `NAME: value`, and variables in values. */
export function dotEnvText(text: string, { lookup, report, warn, warnUnset }: EnvRules): readonly EnvLine[] {
  const earlierVariables = new Map<string, string>()
  const result: EnvLine[] = []
  for (const { name, value, isLiteral, line, doubt } of statements(text, report)) {
    if (doubt !== undefined) warn(line, doubt)
    // The warning omits the unset variable's name, which may really be the part of a password after a "$".
    const missing = (_: string, hasDefault: boolean): void => {
      if (!hasDefault)
        warnUnset?.(
          line,
          `the value of ${name} has a variable that is not set and counts as empty; single quotes keep a "$"`,
        )
    }
    const rules = { lookup: (used: string) => lookup(used, other => earlierVariables.get(other), line), missing }
    try {
      const filled = value === undefined || isLiteral ? value : interpolate(value, rules)
      if (name !== '') result.push({ name, value: filled, line })
      if (filled !== undefined) earlierVariables.set(name, filled)
    } catch (error) {
      if (!(error instanceof VariableFault)) throw error
      report(line, error.message)
    }
  }
  return result
}

interface Value {
  readonly value: string | undefined
  readonly isLiteral: boolean
  /** A warning. It quotes no part of the value, which may be a password. */
  readonly doubt?: string | undefined
}

const BLANKS = /[\t\v\f\r \x85\xa0]*/y
const GAP = /[\s\x85]+|#[^\n]*/y
const EXPORT = /export(?=[\t\n\f\r ])/y
/** A name without a value may have a comment, which Compose refuses. */
const NAME = /[^=:#\n]*/y
const NOT_IN_NAME = /[^\p{L}\p{N}_.[\]\t\v\f\r\x85\xa0-]/u
const SEPARATOR = /[=:]/y
const REST_OF_LINE = /[^\n]*/y
const AFTER_QUOTE = 'something follows the closing quote'

/** Another statement may follow a closing quote on the same line. */
function* statements(text: string, report: ReportLine): Generator<EnvLine & Value> {
  let [at, line, quoteEndLine] = [0, 1, 0]
  const advance = (part: string): string => {
    at += part.length
    line += part.split('\n').length - 1
    return part
  }
  const take = (pattern: RegExp): string => {
    pattern.lastIndex = at
    return advance(pattern.exec(text)?.[0] ?? '')
  }
  while (at < text.length) {
    if (take(GAP) !== '') continue
    if (take(EXPORT) !== '') take(BLANKS)
    const [start, name, hasValue] = [line, trimEnd(take(NAME)), take(SEPARATOR) !== '']
    take(BLANKS)
    if (NOT_IN_NAME.test(name)) {
      report(start, start === quoteEndLine ? AFTER_QUOTE : 'this is no line of the form NAME=value')
      take(REST_OF_LINE)
    } else if (!hasValue) {
      const doubt = start === quoteEndLine ? `${AFTER_QUOTE}, and is no part of the value` : undefined
      yield { name, line: start, value: undefined, isLiteral: true, doubt }
    } else if (text[at] === '"' || text[at] === "'") {
      const quoted = advance(quotedAt(text, at))
      if (quoted === '') return report(start, `the quote behind ${name} is not closed`)
      quoteEndLine = line
      yield { name, line: start, ...quotedValue(name, quoted) }
    } else yield { name, line: start, ...unquotedValue(name, take(REST_OF_LINE)) }
  }
}

/** The text from a quote to its closing one, with both; empty if there is none. */
function quotedAt(text: string, start: number): string {
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === '\\') at++
    else if (text[at] === text[start]) return text.slice(start, at + 1)
  }
  return ''
}

/** A comment begins only at a "#" that follows the value and a space. */
function unquotedValue(name: string, rest: string): Value {
  const value = trimEnd(rest.split(' #', 1)[0] ?? '')
  const doubt = /(^|\s)#/.test(value)
    ? `the "#" in the value of ${name} begins no comment, as in Compose; ` +
      'put the value in quotes, or the comment on a line of its own'
    : undefined
  return { value, isLiteral: false, doubt }
}

const ESCAPES: Readonly<Record<string, string>> = {
  ...{ n: '\n', r: '\r', t: '\t', a: '\u0007', b: '\b', f: '\f', v: '\v' },
  ...{ '\\': '\\', '"': '"', $: '$$' },
}

function quotedValue(name: string, quoted: string): Value {
  const inside = quoted.slice(1, -1)
  if (quoted.startsWith("'")) return { value: inside.replaceAll("\\'", "'"), isLiteral: true }
  let doubt: string | undefined
  const value = inside.replace(/\\(0\d{0,3}|[^])/g, (whole, code: string) => {
    if (/^0[0-3][0-7]{2}$/.test(code)) return String.fromCharCode(parseInt(code, 8))
    if (code === "'") doubt = `the value of ${name} keeps the backslash before ', as in Compose; remove it`
    if (!code.startsWith('0')) return ESCAPES[code] ?? whole
    doubt =
      `the value of ${name} has \\0 without three octal digits, and loses the 0, as in Compose; ` +
      'write \\0012 or \\\\0'
    return `\\${code.slice(1)}`
  })
  return { value, isLiteral: false, doubt }
}

/** Go's white space differs from JavaScript's. */
function trimEnd(text: string): string {
  let end = text.length
  while (end > 0 && /\p{White_Space}/u.test(text[end - 1] ?? '')) end--
  return text.slice(0, end)
}
