const NON_ASCII = /[^\p{ASCII}]/gu

/** Why bytes are not valid text, and where. */
interface TextFault {
  readonly line: number
  readonly column: number
  readonly message: string
}

/**
 * The text of a file as editors save it: UTF-8 or UTF-16, with or without a byte-order mark, lines ended by LF, CRLF or
 * CR. The result has neither mark nor CR. Anything else is refused with its position, because a guess would corrupt it
 * silently.
 */
export function decodeText(bytes: Uint8Array): string | TextFault {
  const encoding = encodingOf(bytes)
  if (encoding === undefined)
    return { line: 1, column: 1, message: 'the file is saved as UTF-32; save it as UTF-8 instead' }
  try {
    return normalizeLineEndings(new TextDecoder(encoding, { fatal: true }).decode(bytes))
  } catch {
    return encoding === 'utf-8'
      ? strayByte(bytes)
      : { line: 1, column: 1, message: `the file looks like ${encoding.toUpperCase()} but is not; save it as UTF-8` }
  }
}

/** As decodeText. @throws SyntaxError with the position, as JSON.parse does for the text */
export function decodeOrThrow(bytes: Uint8Array): string {
  const text = decodeText(bytes)
  if (typeof text === 'string') return text
  throw new SyntaxError(`line ${text.line}, column ${text.column}: ${text.message}`)
}

/**
 * A warning if the file has a UTF-16 byte-order mark, as written by Windows PowerShell's `>`. For files that containers
 * get unchanged.
 */
export function encodingWarning([first, second]: Uint8Array): string | undefined {
  if (!(first === 0xff && second === 0xfe) && !(first === 0xfe && second === 0xff)) return undefined
  return 'the file is saved as UTF-16, which few programs on Linux read, and containers get it so; save it as UTF-8'
}

/** Detected by the byte-order mark, or by the zero bytes that UTF-16 has beside ASCII characters. */
function encodingOf(bytes: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | undefined {
  const [first, second, third, fourth] = bytes
  if (first === 0xff && second === 0xfe) return third === 0 && fourth === 0 ? undefined : 'utf-16le'
  if (first === 0xfe && second === 0xff) return 'utf-16be'
  if (first === 0 && second === 0) return undefined
  if (bytes.length < 2 || bytes.length % 2 !== 0) return 'utf-8'
  if (first === 0 && second !== 0) return 'utf-16be'
  return first !== 0 && second === 0 ? 'utf-16le' : 'utf-8'
}

function normalizeLineEndings(text: string): string {
  return text.includes('\r') ? text.replace(/\r\n?/g, '\n') : text
}

function strayByte(bytes: Uint8Array): TextFault {
  const valid = validLength(bytes)
  const before = normalizeLineEndings(new TextDecoder().decode(bytes.subarray(0, valid)))
  const byte = (bytes[valid] ?? 0).toString(16).toUpperCase().padStart(2, '0')
  return {
    line: before.split('\n').length,
    column: before.length - before.lastIndexOf('\n'),
    message: `the byte 0x${byte} is not UTF-8; save the file as UTF-8 (it may be Latin-1, Windows-1252 or GBK)`,
  }
}

/** Length of the valid UTF-8 prefix. */
function validLength(bytes: Uint8Array): number {
  let low = 0
  let high = bytes.length
  while (low < high) {
    const middle = Math.ceil((low + high) / 2)
    if (isUtf8Prefix(bytes.subarray(0, middle))) low = middle
    else high = middle - 1
  }
  // Steps back over a character that was cut in the middle.
  while (low > 0 && !isUtf8(bytes.subarray(0, low))) low--
  return low
}

function isUtf8Prefix(bytes: Uint8Array): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes, { stream: true })
    return true
  } catch {
    return false
  }
}

function isUtf8(bytes: Uint8Array): boolean {
  try {
    new TextDecoder('utf-8', { fatal: true }).decode(bytes)
    return true
  } catch {
    return false
  }
}

/** As decodeText, for files with `#` comments: a comment in an older encoding is accepted, since it is never used. */
export function decodeCommented(bytes: Uint8Array): string | TextFault {
  const text = decodeText(bytes)
  if (typeof text === 'string') return text
  const lines = Buffer.from(bytes).toString('latin1').split('\n')
  const cleaned = lines.map(line => (/^\s*#/.test(line) && !isText(line) ? line.replace(NON_ASCII, '?') : line))
  return decodeText(Buffer.from(cleaned.join('\n'), 'latin1'))
}

function isText(line: string): boolean {
  return typeof decodeText(Buffer.from(line, 'latin1')) === 'string'
}
