import type { Moment } from './line-time.ts'

const NEWLINE = 0x0a
const QUOTE = 0x22
const BACKSLASH = 0x5c
const ZERO = 0x30
const LOWER_E = 0x65
const LOWER_U = 0x75
const BRACE = 0x7b
/** `{"log":"` */
const LEAD_LENGTH = 8
/** From the quote after the text to the fourth letter of "stdout" or "stderr". */
const TO_STREAM = 15
/** `2024-01-02T03:04:05.000000006Z"}` */
const TIME_LENGTH = 32
const SECONDS_LENGTH = 19
/** The bytes of \b, \f, \n, \r and \t by their letters. Other escaped characters stand for themselves. */
const ESCAPED = Uint8Array.from(
  { length: 256 },
  (_, code) => ({ b: 8, f: 12, n: 10, r: 13, t: 9 })[String.fromCharCode(code)] ?? code,
)

/**
 * Receives the text of one log entry, which may be only part of a line. `bytes[from, to)` is valid only during the
 * call.
 */
export type OnPiece = (bytes: Buffer, from: number, to: number, isStderr: boolean, at: Moment) => void

/**
 * Reads complete lines of a json-file log as the monitor writes them (json.c), and skips damaged ones. Each entry's
 * `attrs` (labels and environment variables) are dropped: roles that may read logs must not see them. Unescapes in
 * place, which is many times as fast as JSON.parse.
 */
export function readJsonPieces(bytes: Buffer, onPiece: OnPiece): void {
  let secondsAt = -1
  let second = NaN
  for (let start = 0, end = bytes.indexOf(NEWLINE); end >= 0; start = end + 1, end = bytes.indexOf(NEWLINE, start)) {
    const timeAt = end - TIME_LENGTH
    const from = start + LEAD_LENGTH
    if (timeAt < from || bytes[start] !== BRACE || bytes[from - 1] !== QUOTE) continue
    if (secondsAt < 0 || !isSameSecond(bytes, secondsAt, timeAt)) {
      secondsAt = timeAt
      second = Date.parse(`${bytes.toString('latin1', timeAt, timeAt + SECONDS_LENGTH)}Z`) / 1000
    }
    let ns = 0
    for (let at = timeAt + SECONDS_LENGTH + 1; at < end - 3; at++) ns = ns * 10 + (bytes[at] ?? 0) - ZERO
    if (second >= 0 && ns >= 0 && ns < 1e9) unescape(bytes, from, timeAt, { second, ns }, onPiece)
  }
}

function isSameSecond(bytes: Buffer, one: number, other: number): boolean {
  for (let at = 0; at < SECONDS_LENGTH; at++) if (bytes[one + at] !== bytes[other + at]) return false
  return true
}

function unescape(bytes: Buffer, from: number, limit: number, moment: Moment, onPiece: OnPiece): void {
  let to = from
  for (let at = from; at < limit; at++) {
    const byte = bytes[at] ?? QUOTE
    if (byte === QUOTE) return onPiece(bytes, from, to, bytes[at + TO_STREAM] === LOWER_E, moment)
    if (byte !== BACKSLASH) bytes[to++] = byte
    else if (bytes[++at] !== LOWER_U) bytes[to++] = ESCAPED[bytes[at] ?? 0] ?? 0
    else {
      const code = hexAt(bytes, at + 1)
      if (code < 0x80) bytes[to++] = code
      else to += bytes.write(String.fromCharCode(code), to)
      at += 4
    }
  }
}

function hexAt(bytes: Buffer, from: number): number {
  let code = 0
  for (let at = from; at < from + 4; at++) {
    const digit = bytes[at] ?? ZERO
    code = 16 * code + (digit & 0xf) + (digit > 0x40 ? 9 : 0)
  }
  return code
}
