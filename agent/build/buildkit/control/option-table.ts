import { ShoalError } from '../../../../src/base/errors.ts'

/**
 * The values that an option accepts: any text, a boolean, an integer, or one of a list. `refused` accepts only false.
 * An empty value always counts as unset.
 */
export type OptionRule = 'text' | 'switch' | 'integer' | 'refused' | readonly string[]
/** All options that are known. A name that ends with "*" stands for all that begin with it. */
export type OptionTable = Readonly<Record<string, OptionRule>>

const ON = /^(1|t|true)$/i
const OFF = /^(0|f|false)$/i

/**
 * @param owner what has these options, as messages name it: "an output of type tar"
 * @throws `not-supported` (not-implemented), `bad-parameter` (invalid-argument), both naming the option
 */
export function checkOptions(given: Readonly<Record<string, string>>, table: OptionTable, owner: string): void {
  for (const [name, value] of Object.entries(given)) {
    const rule = rowOf(name, table)
    if (value === '' && rule !== undefined) continue
    if (rule === undefined || rule === 'refused') {
      // The message omits the value, which may be a password.
      if (!OFF.test(value)) throw notSupported(`the option ${name} of ${owner}`)
    } else if (typeof rule !== 'string') {
      if (!rule.includes(value)) throw notSupported(`${name}=${value} of ${owner}`)
    } else if (rule === 'switch' && switchOf(value) === undefined) throw badOption(name, value, 'true or false')
    else if (rule === 'integer' && !/^-?\d{1,15}$/.test(value)) throw badOption(name, value, 'an integer')
  }
}

/** Looks up a name in a table: the exact row, or else the first matching "prefix*" row. */
export function rowOf<T>(name: string, table: Readonly<Record<string, T>>): T | undefined {
  if (Object.hasOwn(table, name)) return table[name]
  return Object.entries(table).find(([known]) => known.endsWith('*') && name.startsWith(known.slice(0, -1)))?.[1]
}

/** Parses a boolean option. Undefined if it is absent or not a boolean. */
export function switchOf(value = ''): boolean | undefined {
  return ON.test(value) ? true : OFF.test(value) ? false : undefined
}

export function integerOf(value = ''): number | undefined {
  return value === '' ? undefined : Number(value)
}

export function badOption(name: string, value: string, expected: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', `${name}=${JSON.stringify(value)}: expected ${expected}`)
}

export function notSupported(what: string): ShoalError {
  return new ShoalError('not-implemented', 'not-supported', `${what} is not supported by shoal`)
}
