import { decodeText, type TextFault } from './decode-text.ts'

const NON_ASCII = /[^\p{ASCII}]/gu

/** As decodeText, for files with `#` comments: a comment in an older encoding is accepted, since it is never used. */
export function decodeCommented(bytes: Uint8Array): string | TextFault {
  const text = decodeText(bytes)
  if (typeof text === 'string') return text
  const lines = Buffer.from(bytes).toString('latin1').split('\n')
  const others = lines.map(line => (/^\s*#/.test(line) && !isText(line) ? line.replace(NON_ASCII, '?') : line))
  return decodeText(Buffer.from(others.join('\n'), 'latin1'))
}

function isText(line: string): boolean {
  return typeof decodeText(Buffer.from(line, 'latin1')) === 'string'
}
