import { splitPair, parseGoBoolean } from '../../base/text/parse-values.ts'
import { splitWords } from '../../base/text/split-words.ts'
import { badUsage } from '../command/parse.ts'

export function badValue(flag: string, value: string, rule: string): Error {
  return badUsage(`invalid argument "${value}" for "--${flag}" flag: ${rule}`)
}

/** An object from `key=value` texts. Without `=` the value is empty; the last of equal keys counts. */
export function objectOf(texts: readonly string[]): Readonly<Record<string, string>> {
  return Object.fromEntries(texts.map(text => splitPair(text)).map(([key, value]) => [key, value ?? '']))
}

/**
 * Splits a value such as `type=bind,"source=/a,b",target=/c`: quotes protect commas, a doubled quote stands for one.
 */
export function splitFields(flag: string, text: string): readonly string[] {
  const fields: string[] = []
  const field = /\s*(?:"((?:[^"]|"")*)"|([^",]*))(,|$)/y
  for (;;) {
    const match = field.exec(text)
    if (match === null) throw badValue(flag, text, 'quotes have to enclose a whole field, as in "a=b,c",d=e')
    fields.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? '')
    if (match[3] === '') return fields
  }
}

/** The fields as pairs, in order. Keys are case-insensitive. */
export function pairsOf(flag: string, text: string): readonly (readonly [key: string, value: string | undefined])[] {
  return splitFields(flag, text)
    .map(splitPair)
    .map(([key, value]) => [key.trim().toLowerCase(), value])
}

/** Reads a boolean by the rules of Go. */
export function parseBooleanField(flag: string, key: string, value: string): boolean {
  const parsed = parseGoBoolean(value)
  if (parsed !== undefined) return parsed
  throw badValue(flag, `${key}=${value}`, `${key} must be true or false`)
}

export function nonEmpty<T>(items: readonly T[]): readonly T[] | undefined {
  return items.length === 0 ? undefined : items
}

/** Splits a command line into words, as a shell does. @throws ShoalError `bad-usage` */
export function commandWords(text: string): readonly string[] {
  return splitWords(text, quote => {
    throw badUsage(
      quote === '\\' ? `nothing follows the backslash at the end of: ${text}` : `unclosed ${quote} in: ${text}`,
    )
  })
}
