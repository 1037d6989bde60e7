import type { Rewrite } from '../../../../api/swarm/http/http-step.ts'
import type { Pcre } from '../../../../base/go-regexp/go-regexp-pcre.ts'
import { answer } from './answers.ts'
import { quoted } from './quote.ts'
import { isSet } from './step-rules.ts'

/**
 * Go matches in linear time, PCRE may not, and a long URL would hold up a thread. It gives up after some milliseconds.
 * Its limit counts for one start position, so each search is anchored, and only for characters that are given back.
 */
const BOUNDED = String.raw`(*LIMIT_MATCH=1000000)(*NO_AUTO_POSSESS)\A`

function anywhere({ source, isAnchored }: Pcre, start = ''): string {
  return `${isAnchored ? '' : `(?:.*?)${start}`}(?:${source})`
}

/** A regular expression for HAProxy that finds the pattern, unless that takes too long. */
export function search(pattern: Pcre): string {
  return BOUNDED + anywhere(pattern, '\\K')
}

/**
 * Sets `txn.result` to `txn.subject` with the replacements, or unsets it if the pattern does not match. A subject that
 * is too long to tell is refused: the rule may be there to keep clients from a path.
 */
export function rewriteRules(rewrite: Rewrite, bufferBytes: number): readonly string[] {
  const { pattern, template } = rewrite
  const matches = (regex: string): string => `{ var(txn.subject) -m reg ${quoted(regex)} }`
  const mayMatch = isSet('txn.result')
  const replacement = template.map(part => (typeof part === 'number' ? `\\${part}` : escaped(part))).join('')
  const converter = `regsub("${search(pattern)}",${replacement}${pattern.isSingle ? '' : ',g'})`
  return [
    'http-request unset-var(txn.result)',
    `http-request set-var(txn.result) bool(true) unless ${matches(`${BOUNDED}(?!${anywhere(pattern)})`)}`,
    ...answer(
      414,
      'The address is too long.',
      `${mayMatch} { var(txn.subject) -m len gt ${subjectMax(rewrite, bufferBytes)} }`,
    ),
    ...answer(414, 'The address is too long.', `${mayMatch} !${matches(search(pattern))}`),
    `http-request set-var(txn.result) ${quoted(`var(txn.subject),${converter}`)} if ${mayMatch}`,
  ]
}

/** `regsub` does not check the size of what it makes, and cuts a replacement at half a buffer. */
function subjectMax({ pattern, template }: Rewrite, bufferBytes: number): number {
  const copies = Math.max(1, template.filter(part => typeof part === 'number').length)
  const added = template.filter(part => typeof part === 'string').join('').length
  const room = bufferBytes / 2
  return Math.floor(pattern.isSingle ? (room - added) / copies : room / (copies + added / pattern.lengthMin))
}

function escaped(text: string): string {
  return text.replaceAll(/\W/g, character => `\\x${character.charCodeAt(0).toString(16)}`)
}
