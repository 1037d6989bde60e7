import type { Document, YAMLParseError } from 'yaml'
import type { Place } from '../../model.ts'
import { foreignCharacter } from './foreign-character.ts'
import { startOfFault } from './parse-lenient.ts'

/** Explanations of the parser's error codes. */
const MEANINGS: readonly (readonly [code: string, message: RegExp, meaning: string])[] = [
  ['TAB_AS_INDENT', /./, 'YAML indents by spaces, not tabs'],
  ['MISSING_CHAR', /^Missing closing/, 'the quote that begins here is not closed'],
  ['MISSING_CHAR', /^Implicit map keys|map-value/, 'the colon behind a key is missing'],
  ['MISSING_CHAR', /between flow/, 'a comma is missing, or a text with brackets or braces needs quotes'],
  [
    'MULTILINE_IMPLICIT_KEY',
    /./,
    'a key and its colon must stand in one line; is a colon missing, or the blank behind it?',
  ],
  ['BLOCK_AS_IMPLICIT_KEY', /./, 'a text that has ": " in it needs quotes'],
  ['BAD_INDENT', /same column|sequence/, 'the line must begin in the same column as the others of its level'],
  ['BAD_INDENT', /^Flow/, 'a bracket or brace is not closed'],
  ['BAD_SCALAR_START', /./, 'a text that begins with this character needs quotes'],
  ['BAD_DQ_ESCAPE', /./, 'there is no such escape in double quotes; write \\\\ for a backslash, or use single quotes'],
]

/** Describes the first error of a document, which causes the others, at the line that is responsible. */
export function describeSyntax(
  document: Document.Parsed,
  fault: YAMLParseError,
  text: string,
  placeAt: (offset: number) => Place,
): { readonly place: Place; readonly message: string } {
  const place = placeAt(startOfFault(document, fault))
  const lines = text.split('\n')
  const ownCause = foreignCharacter(lines[place.line - 1] ?? '')
  // The parser accepts some malformed keys, and fails only at a later line.
  const other = ownCause === undefined ? lines.findIndex(line => STRANGE_KEY.test(line)) : -1
  const blamed = other < 0 ? place : { ...place, line: other + 1, column: 1 }
  const cause = ownCause ?? (other < 0 ? undefined : foreignCharacter(lines[other] ?? ''))
  const meaning = MEANINGS.find(([code, message]) => code === fault.code && message.test(fault.message))?.[2]
  const plain = meaning ?? fault.message.charAt(0).toLowerCase() + fault.message.slice(1)
  const usesParserMessage = cause === undefined || (fault.code === 'TAB_AS_INDENT' && cause.includes('tab'))
  return { place: blamed, message: `this is no YAML: ${usesParserMessage ? plain : cause}` }
}

/** A Markdown fence, or a key whose colon or blank is a look-alike character. */
const STRANGE_KEY = /^\s*```|^\s*[\w.-]+(?:\uff1a|:[\u00a0\u2007\u202f\u3000\u200b-\u200d\ufeff])/
