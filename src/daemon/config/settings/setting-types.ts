import { ShoalError } from '../../../base/errors.ts'
import { parseBinarySize } from '../../../base/human-size.ts'
import { parseGoBoolean } from '../../../base/text/parse-values.ts'

/** Parses the value of a setting from the command line and from daemon.json. Both throw `bad-daemon-config`. */
export interface SettingType<T> {
  /** `switch`: the value is optional; `word`: one value; `words`: repeatable. */
  readonly flagForm: 'switch' | 'word' | 'words'
  /** @param words all values, at least one; a switch without a value has "true" */
  fromFlag(words: readonly string[], name: string): T
  fromJson(value: unknown, name: string): T
}

/** @param check throws or returns the value to keep */
export function textType<T = string>(check: (text: string, name: string) => T): SettingType<T> {
  return {
    flagForm: 'word',
    fromFlag: (words, name) => check(words.at(-1) ?? '', name),
    fromJson: (value, name) => check(expectText(value, name), name),
  }
}

export function listType<T = string>(check: (item: string, name: string) => T): SettingType<readonly T[]> {
  const all = (items: readonly string[], name: string): readonly T[] => items.map(item => check(item, name))
  return { flagForm: 'words', fromFlag: all, fromJson: (value, name) => all(expectList(value, name), name) }
}

export const TEXT: SettingType<string> = textType(text => text)
export const LIST: SettingType<readonly string[]> = listType(item => item)

export const SWITCH: SettingType<boolean> = {
  flagForm: 'switch',
  fromFlag: (words, name) => {
    const word = words.at(-1) ?? ''
    const parsed = parseGoBoolean(word)
    if (parsed !== undefined) return parsed
    throw badConfig(`invalid argument "${word}" for "--${name}" flag: give true or false`)
  },
  fromJson: (value, name) => {
    if (typeof value !== 'boolean') throw badConfig(`${name} must be true or false`)
    return value
  },
}

/** A whole number from `min` on. */
export function integerType(min: number): SettingType<number> {
  const check = (value: number, name: string): number => {
    if (!Number.isSafeInteger(value)) throw badConfig(`${name} must be a whole number`)
    if (value < min) throw badConfig(`invalid ${name.replaceAll('-', ' ')}: ${value}; it must be at least ${min}`)
    return value
  }
  return {
    flagForm: 'word',
    fromFlag: (words, name) => check(/^-?\d+$/.test(words.at(-1) ?? '') ? Number(words.at(-1)) : NaN, name),
    fromJson: (value, name) => check(typeof value === 'number' ? value : NaN, name),
  }
}

/** "64M", "1GiB", "1024". */
export const BYTES: SettingType<number> = {
  flagForm: 'word',
  fromFlag: (words, name) => expectSize(words.at(-1) ?? '', name),
  fromJson: (value, name) =>
    typeof value === 'number' && Number.isSafeInteger(value) && value >= 0
      ? value
      : expectSize(expectText(value, name), name),
}

function expectSize(text: string, name: string): number {
  const bytes = parseBinarySize(text)
  if (bytes === undefined) throw badConfig(`${name}: invalid size: '${text}'`)
  return bytes
}

/** key=value words, or an object of strings (booleans and numbers are read as such words). */
export const MAP: SettingType<Readonly<Record<string, string>>> = {
  flagForm: 'words',
  fromFlag: (words, name) =>
    Object.fromEntries(
      words.map(word => {
        const at = word.indexOf('=')
        if (at < 1) throw badConfig(`invalid argument "${word}" for "--${name}" flag: give key=value`)
        return [word.slice(0, at), word.slice(at + 1)]
      }),
    ),
  fromJson: (value, name) => {
    const object = expectObject(value, name)
    return Object.fromEntries(
      Object.entries(object).map(([key, item]) => {
        if (typeof item !== 'string' && typeof item !== 'boolean' && typeof item !== 'number')
          throw badConfig(`${name}.${key} must be a string`)
        return [key, String(item)]
      }),
    )
  },
}

/** Any JSON, for settings that are refused or ignored with any value. `words`: the flag is repeatable. */
export const ANYTHING: SettingType<unknown> = { flagForm: 'words', fromFlag: words => words, fromJson: value => value }

/** One of several words, case-insensitive. */
export function choiceType<T extends string>(choices: readonly T[], message: (text: string) => string): SettingType<T> {
  return textType(text => {
    const found = choices.find(choice => choice === text.toLowerCase())
    if (found === undefined) throw badConfig(message(text))
    return found
  })
}

export function expectText(value: unknown, name: string): string {
  if (typeof value !== 'string') throw badConfig(`${name} must be a string`)
  return value
}

export function expectList(value: unknown, name: string): readonly string[] {
  if (!Array.isArray(value) || value.some(item => typeof item !== 'string'))
    throw badConfig(`${name} must be a list of strings`)
  return value as string[]
}

export function expectObject(value: unknown, name: string): Readonly<Record<string, unknown>> {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) throw badConfig(`${name} must be an object`)
  return value as Record<string, unknown>
}

/** `bad-daemon-config` (invalid-argument). */
export function badConfig(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-daemon-config', message)
}
