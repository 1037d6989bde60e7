import { ShoalError } from '../../base/errors.ts'
import { jsonFault } from './json-fault.ts'

/** Far above real use, which is below 20. Much deeper values cannot be serialized again. */
export const JSON_DEPTH_MAX = 1000
/**
 * Maximum total of object members and array items in a document. Far above real use, yet parsed in less than half a
 * second (D-821).
 */
export const JSON_ITEMS_MAX = 50_000

const [QUOTE, BACKSLASH, COMMA] = [0x22, 0x5c, 0x2c]
const [LIST, LIST_END, OBJECT, OBJECT_END] = [0x5b, 0x5d, 0x7b, 0x7d]

/**
 * Parses JSON from a client.
 * @throws ShoalError `invalid-json` (invalid-argument) with Docker's message, and `json-too-complex` past the limits
 * above
 */
export function parseJson(text: string): unknown {
  checkExtent(text)
  try {
    return JSON.parse(text)
  } catch (cause) {
    throw new ShoalError('invalid-argument', 'invalid-json', jsonFault(text), { cause })
  }
}

/** Counts items and depth in the text first, because parsing millions of items would take seconds. */
function checkExtent(text: string): void {
  let depth = 0
  let items = 0
  for (let at = 0; at < text.length; at++) {
    switch (text.charCodeAt(at)) {
      case QUOTE:
        at = endOfString(text, at)
        break
      case LIST:
      case OBJECT:
        if (++depth > JSON_DEPTH_MAX) throw tooComplex(`exceeded max depth of ${JSON_DEPTH_MAX}`)
        break
      case LIST_END:
      case OBJECT_END:
        depth--
        break
      case COMMA:
        if (++items >= JSON_ITEMS_MAX) throw tooComplex(`more than ${JSON_ITEMS_MAX} names and list items`)
    }
  }
}

/** Offset of the closing quote, or the end of the text. */
function endOfString(text: string, start: number): number {
  for (let at = text.indexOf('"', start + 1); at >= 0; at = text.indexOf('"', at + 1)) {
    let before = at - 1
    while (text.charCodeAt(before) === BACKSLASH) before--
    if ((at - before) % 2 === 1) return at
  }
  return text.length
}

function tooComplex(what: string): ShoalError {
  return new ShoalError('invalid-argument', 'json-too-complex', `invalid JSON: ${what}`)
}
