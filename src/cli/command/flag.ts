import { parseDurationNs } from '../../base/duration.ts'
import { parseBinarySize } from '../../base/human-size.ts'
import { parseGoBoolean } from '../../base/text/parse-values.ts'

/** A flag: its spelling, help text, and the conversion of its value. */
export interface Flag<Value = unknown> {
  /** The type that help shows: `string`, `list`, ...; empty for switches. */
  readonly value: string
  readonly help: string
  /** One letter. */
  readonly short?: string
  readonly isHidden?: boolean
  /** A switch whose value may be the next argument: `--autolock false`. */
  readonly takesWord?: boolean
  /** With `takesWord`: the arguments that count as the value. By default, the spellings of true and false. */
  readonly words?: RegExp
  /** The value when the flag is absent. */
  readonly initial: Value
  /**
   * Reads one occurrence of the flag.
   * @param before the value of earlier occurrences
   * @returns undefined for an invalid text
   */
  read(text: string, before: Value): Value | undefined
  /** Describes valid values, for the error message: `it must be RULE`. */
  readonly rule: string
  /** The flag belongs to another program, and is refused with this advice. */
  readonly instead?: string
}
export type Flags = Readonly<Record<string, Flag>>
export type FlagValues<F extends Flags> = {
  readonly [Name in keyof F]: F[Name] extends Flag<infer Value> ? Value : never
}

interface FlagOptions {
  readonly short?: string
  readonly isHidden?: boolean
  /** The type that help shows. */
  readonly value?: string
}

/** `--rm`, `--rm=false`: on or off. */
export function toggle(
  help: string,
  options: FlagOptions & { readonly initial?: boolean; readonly takesWord?: boolean } = {},
): Flag<boolean> {
  return { value: '', help, initial: false, read: parseGoBoolean, rule: 'true or false', ...options }
}

export function text(help: string, options: FlagOptions = {}): Flag<string | undefined> {
  return { value: 'string', help, initial: undefined, read: given => given, rule: 'a text', ...options }
}

/** A flag that may be repeated. */
export function texts(help: string, options: FlagOptions = {}): Flag<readonly string[]> {
  return { value: 'list', help, initial: [], read: (given, before) => [...before, given], rule: 'a text', ...options }
}

export function integer(help: string, options: FlagOptions = {}): Flag<number | undefined> {
  const read = (given: string) => (/^[+-]?\d+$/.test(given) ? Number(given) : undefined)
  return { value: 'int', help, initial: undefined, read, rule: 'a whole number', ...options }
}

export function count(help: string, options: FlagOptions = {}): Flag<number | undefined> {
  const read = (given: string) => (/^\+?\d+$/.test(given) ? Number(given) : undefined)
  return { value: 'uint', help, initial: undefined, read, rule: 'a whole number, 0 or more', ...options }
}

export function decimal(help: string, options: FlagOptions = {}): Flag<number | undefined> {
  const read = (given: string) => (/^[+-]?(\d+\.?\d*|\.\d+)$/.test(given) ? Number(given) : undefined)
  return { value: 'decimal', help, initial: undefined, read, rule: 'a number such as 1.5', ...options }
}

/** A duration flag. Its value is in nanoseconds. */
export function duration(help: string, options: FlagOptions = {}): Flag<number | undefined> {
  return {
    value: 'duration',
    help,
    initial: undefined,
    read: parseDurationNs,
    rule: 'a duration such as 1m30s',
    ...options,
  }
}

/** A size flag. Its value is in bytes. */
export function size(help: string, options: FlagOptions = {}): Flag<number | undefined> {
  return {
    value: 'bytes',
    help,
    initial: undefined,
    read: parseBinarySize,
    rule: 'a size such as 64m or 2g',
    ...options,
  }
}

/**
 * Defines hidden flags that reject another program's options.
 * @param advice what to do instead, keyed by space-separated flags, each `LONG` or `LONG/SHORT`: `timeout/t no-attach`
 */
export function unsupported(advice: Readonly<Record<string, string>>): object {
  const flags = Object.entries(advice).flatMap(([spellings, instead]) =>
    spellings.split(' ').map(spelling => {
      const [name = '', short] = spelling.split('/')
      return [name, { ...toggle('Not supported', { isHidden: true, short }), instead }] as const
    }),
  )
  return Object.fromEntries(flags)
}
