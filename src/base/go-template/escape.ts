import { bytesOfText } from './byte-text.ts'
import { isPrintable } from './quote.ts'

const HTML_ESCAPES: Readonly<Record<string, string>> = {
  '\0': '\ufffd',
  '"': '&#34;',
  "'": '&#39;',
  '&': '&amp;',
  '<': '&lt;',
  '>': '&gt;',
}

/** Escapes text for HTML. */
export function escapeHtml(text: string): string {
  return text.replace(/[\0"'&<>]/g, character => HTML_ESCAPES[character] ?? character)
}

/** Escapes text for a JavaScript string literal. */
export function escapeJs(text: string): string {
  return text.replace(/[\0-\x1f\\'"<>&=]|[^\0-\x7f]/gu, character => {
    if (/[\\'"]/.test(character)) return `\\${character}`
    if (character > '\x7f' && isPrintable(character)) return character
    return `\\u${(character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')}`
  })
}

/** Escapes text for a query parameter of a URL. */
export function escapeQuery(text: string): string {
  const bytes = Array.from(bytesOfText(text), byte => {
    const character = String.fromCharCode(byte)
    if (/[\w.~-]/.test(character)) return character
    return character === ' ' ? '+' : `%${byte.toString(16).toUpperCase().padStart(2, '0')}`
  })
  return bytes.join('')
}
