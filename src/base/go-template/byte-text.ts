/**
 * Go strings are bytes, and a secret may hold any. Invalid UTF-8 is kept in JavaScript strings as lone surrogates
 * U+DC80 to U+DCFF (like Python's surrogateescape), and restored on output.
 */
const ESCAPE = 0xdc00
const ASCII = /^[\0-\x7f]*$/
const LONE = /(?<![\ud800-\udbff])[\udc80-\udcff]/

export function textOfBytes(bytes: Uint8Array): string {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes)
  } catch {
    return textOfAnyBytes(bytes)
  }
}

export function bytesOfText(text: string): Uint8Array {
  if (!LONE.test(text)) return new TextEncoder().encode(text)
  const parts = text.split(/((?<![\ud800-\udbff])[\udc80-\udcff]+)/).map((part, at) => {
    if (at % 2 === 0) return new TextEncoder().encode(part)
    return Uint8Array.from(part, unit => unit.charCodeAt(0) - ESCAPE)
  })
  const bytes = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0))
  let at = 0
  for (const part of parts) {
    bytes.set(part, at)
    at += part.length
  }
  return bytes
}

export function byteLength(text: string): number {
  return ASCII.test(text) ? text.length : bytesOfText(text).length
}

export function sliceBytes(text: string, from: number, to: number): string {
  return ASCII.test(text) ? text.slice(from, to) : textOfBytes(bytesOfText(text).subarray(from, to))
}

/** Decodes UTF-8, and escapes each byte that no valid character begins with. */
function textOfAnyBytes(bytes: Uint8Array): string {
  const strict = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
  const parts: string[] = []
  let plainFrom = 0
  for (let at = 0; at < bytes.length;) {
    const length = characterLength(bytes, at)
    if (length > 0) {
      at += length
      continue
    }
    parts.push(strict.decode(bytes.subarray(plainFrom, at)), String.fromCharCode(ESCAPE + (bytes[at] ?? 0)))
    at++
    plainFrom = at
  }
  parts.push(strict.decode(bytes.subarray(plainFrom)))
  return parts.join('')
}

/** Length of the UTF-8 character that begins at `at`, or 0 if it is invalid. */
function characterLength(bytes: Uint8Array, at: number): number {
  const [lead = 0, second = 0] = bytes.subarray(at, at + 2)
  if (lead < 0x80) return 1
  const length = lead >= 0xc2 && lead < 0xe0 ? 2 : lead >= 0xe0 && lead < 0xf0 ? 3 : lead >= 0xf0 && lead < 0xf5 ? 4 : 0
  if (length === 0 || at + length > bytes.length) return 0
  const [least, most] =
    lead === 0xe0
      ? [0xa0, 0xbf]
      : lead === 0xed
        ? [0x80, 0x9f]
        : lead === 0xf0
          ? [0x90, 0xbf]
          : lead === 0xf4
            ? [0x80, 0x8f]
            : [0x80, 0xbf]
  if (second < least || second > most) return 0
  return bytes.subarray(at + 2, at + length).every(byte => byte >= 0x80 && byte < 0xc0) ? length : 0
}
