import { ShoalError } from '../../../src/base/errors.ts'
import { parseBinarySize } from '../../../src/base/human-size.ts'
import { closest } from '../../../src/base/text/closest.ts'
import { csvFields } from '../../../src/base/text/csv-fields.ts'

const TYPES = ['bind', 'cache', 'tmpfs', 'secret', 'ssh'] as const
const SHARINGS = ['shared', 'private', 'locked'] as const

/** How concurrent steps use a cache: together, each a copy of its own, or one after the other. */
export type CacheSharing = (typeof SHARINGS)[number]

/** The fields of a RUN --mount, without defaults. An empty text is the same as none. */
export interface MountFields {
  readonly type: (typeof TYPES)[number]
  readonly from: string
  readonly source: string
  readonly target: string
  readonly id: string
  readonly required: boolean
  readonly sizeBytes: number
  readonly readOnly?: boolean
  readonly sharing?: CacheSharing
  readonly env?: string
  readonly uid?: number
  readonly gid?: number
  readonly mode?: number
}

type Reader = (value: string, key: string) => Partial<MountFields>

const READERS = new Map<string, Reader>(
  Object.entries({
    type: value => ({ type: choice(value, TYPES, 'mount type') }),
    from: from => ({ from }),
    'source src': source => ({ source }),
    'target dst destination': target => ({ target }),
    id: id => ({ id }),
    env: env => ({ env }),
    'readonly ro': (value, key) => ({ readOnly: valid(switchOf(value), key, value) }),
    'readwrite rw': (value, key) => ({ readOnly: !valid(switchOf(value), key, value) }),
    required: (value, key) => ({ required: valid(switchOf(value), key, value) }),
    size: (value, key) => ({ sizeBytes: valid(parseBinarySize(value), key, value) }),
    sharing: value => ({ sharing: choice(value, SHARINGS, 'sharing value') }),
    mode: (value, key) => ({ mode: number(value, key, 8) }),
    uid: (value, key) => ({ uid: number(value, key, 10) }),
    gid: (value, key) => ({ gid: number(value, key, 10) }),
  } satisfies Record<string, Reader>).flatMap(([keys, read]) => keys.split(' ').map(key => [key, read] as const)),
)
/** Keys that need no value. */
const SWITCHES = ['readonly', 'ro', 'readwrite', 'rw', 'required']
/** Keys that only some mount types accept. `type` must come before them. */
const TYPES_OF_KEY: Readonly<Record<string, readonly string[]>> = { required: ['secret', 'ssh'], size: ['tmpfs'] }
const NUMBER_MAX = 0xffff_ffff

/**
 * Parses the fields in order; for a repeated key, the last value wins.
 * @param expand expands each value separately, so that a variable cannot add a field
 * @throws `bad-mount` (invalid-argument)
 */
export function readMountFields(option: string, expand: (word: string) => string): MountFields {
  const fields = optionFields(option)
  if (fields === undefined) throw badMount(`failed to parse csv mounts: quotes have to enclose a whole field`)
  let mount: MountFields = { type: 'bind', from: '', source: '', target: '', id: '', required: false, sizeBytes: 0 }
  for (const { key, value, text } of fields) {
    if (value === undefined && !SWITCHES.includes(key))
      throw badMount(`invalid field '${text}' must be a key=value pair`)
    const read = READERS.get(key)
    if (read === undefined) throw badMount(`unexpected key '${key}' in '${text}'${hint(key, [...READERS.keys()])}`)
    if (TYPES_OF_KEY[key]?.includes(mount.type) === false)
      throw badMount(`unexpected key '${key}' for mount type '${mount.type}'`)
    if (key === 'from' && /\$./.test(value ?? ''))
      throw badMount("'from' doesn't support variable expansion, define alias stage instead")
    mount = { ...mount, ...read(value === undefined ? 'true' : expand(value), key) }
  }
  return mount
}

export function badMount(reason: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-mount', `invalid --mount: ${reason}`)
}

function choice<T extends string>(value: string, choices: readonly T[], what: string): T {
  const chosen = choices.find(each => each === value.toLowerCase())
  if (chosen === undefined) throw badMount(`unsupported ${what} ${JSON.stringify(value)}${hint(value, choices)}`)
  return chosen
}

function hint(word: string, words: readonly string[]): string {
  const near = closest(word, words)
  return near === undefined ? '' : ` (did you mean ${near}?)`
}

function valid<T>(read: T | undefined, key: string, value: string): T {
  if (read === undefined) throw badMount(`invalid value for ${key}: ${value}`)
  return read
}

function number(value: string, key: string, radix: 8 | 10): number {
  const read = (radix === 8 ? /^[0-7]+$/ : /^\d+$/).test(value) ? Number.parseInt(value, radix) : NaN
  if (!(read <= NUMBER_MAX)) throw badMount(`invalid value ${value} for ${key}`)
  return read
}

/** `key=value`, or a key alone. */
export interface OptionField {
  /** In lower case. */
  readonly key: string
  readonly value: string | undefined
  /** As written. */
  readonly text: string
}

/** The fields of an option such as `--mount`; undefined when its quotes are wrong. */
export function optionFields(option: string): readonly OptionField[] | undefined {
  return csvFields(option)?.map(text => {
    const at = text.indexOf('=')
    return {
      key: (at < 0 ? text : text.slice(0, at)).toLowerCase(),
      value: at < 0 ? undefined : text.slice(at + 1),
      text,
    }
  })
}

/** A boolean as Go reads it; a key alone is true. Undefined for other words. */
export function switchOf(value = 'true'): boolean | undefined {
  if (/^(1|t|T|true|True|TRUE)$/.test(value)) return true
  return /^(0|f|F|false|False|FALSE)$/.test(value) ? false : undefined
}
