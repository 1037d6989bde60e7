import { byteLength, sliceBytes } from './byte-text.ts'
import { CallFailure } from './errors-and-limits.ts'
import type { TemplateFunctions } from './functions.ts'
import { showValue } from './print.ts'
import { ANY, GoList, GoMap, jsonOf, textList, typeOf, type Value } from './value.ts'

/** Limit for `pad`: wider than any terminal. */
const PAD_MAX = 10_000

/** Functions that Docker adds to Go's in `--format` and in log tags. */
export const DOCKER_FUNCTIONS: TemplateFunctions = {
  json: { parameters: [ANY], call: jsonOf },
  split: {
    parameters: ['string', 'string'],
    call: (text, separator) => textList(split(text as string, separator as string)),
  },
  join: { parameters: [ANY, 'string'], call: (items, separator) => join(items, separator as string) },
  title: {
    parameters: ['string'],
    call: text =>
      (text as string).replace(
        /(^|[^\p{L}\p{Nd}_])(\p{Ll})/gu,
        (_, before: string, letter: string) => before + letter.toUpperCase(),
      ),
  },
  lower: { parameters: ['string'], call: text => (text as string).toLowerCase() },
  upper: { parameters: ['string'], call: text => (text as string).toUpperCase() },
  pad: {
    parameters: ['string', 'int', 'int'],
    call: (text, before, after) => (text === '' ? '' : blanks(before) + (text as string) + blanks(after)),
  },
  truncate: {
    parameters: ['string', 'int'],
    call: (text, length) => truncate(text as string, length as bigint),
  },
}

function split(text: string, separator: string): readonly string[] {
  return separator === '' ? Array.from(text) : text.split(separator)
}

function join(items: Value, separator: string): string {
  if (items == null) return ''
  if (items instanceof GoList) return items.items.map(showValue).join(separator)
  if (items instanceof GoMap) return [...items.entries.values()].map(showValue).sort().join(separator)
  throw new CallFailure(`expected slice, got ${typeOf(items)}`)
}

function blanks(count: Value): string {
  const number = Number(count)
  if (number < 0) throw new CallFailure('strings: negative Repeat count')
  if (number > PAD_MAX) throw new CallFailure(`more than ${PAD_MAX} blanks`)
  return ' '.repeat(number)
}

function truncate(text: string, length: bigint): string {
  if (length < 0n) throw new CallFailure(`slice bounds out of range [:${length}]`)
  return byteLength(text) < length ? text : sliceBytes(text, 0, Number(length))
}
