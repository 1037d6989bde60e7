import type { Texts } from '../../model-parts.ts'
import { listWithPositions, list, replacedOnMerge } from './collections.ts'
import { isText, text } from './scalars.ts'
import type { Shape } from './shape.ts'

const OPERATOR = /^\d?[;&|<>]+/
const LAST_SEMICOLON = /^;(?:\s|$)/

/** A command: a list of words, or a text that is split like a shell's. */
export const command = wordsShape(true)
/** A command that Compose does not read, and so does not end at an operator. */
export const clientCommand = wordsShape(false)

function wordsShape(isReadByCompose: boolean): Shape<Texts> {
  return replacedOnMerge({
    ...list(text),
    read(tree, path, reader) {
      if (!isText(tree)) return list(text).read(tree, path, reader)
      // `isBroken` marks a scalar whose error has been reported already.
      const onOperator = (operator: string): void =>
        reader.warn(tree.place, path, `runs without a shell, so it ends at "${operator}", as under Compose; use sh -c`)
      const words =
        tree.isBroken === true
          ? undefined
          : shellWords(tree.value, isReadByCompose && reader.dialect === 'compose' ? onOperator : undefined)
      if (Array.isArray(words)) reader.budget.spend({ values: words.length }, 'commands', tree.place)
      if (typeof words !== 'string')
        return words === undefined
          ? undefined
          : listWithPositions(
              words.map(value => ({ value, place: tree.place })),
              reader.places,
            )
      reader.fault(tree.place, path, words)
      return undefined
    },
  })
}

/** The `test` of a health check. A plain string becomes a CMD-SHELL command. */
export const healthTest: Shape<Texts> = replacedOnMerge({
  ...list(text),
  read(tree, path, reader) {
    if (isText(tree)) return tree.isBroken === true ? undefined : ['CMD-SHELL', tree.value]
    const words = list(text).read(tree, path, reader)
    const [first] = words ?? []
    if (first !== undefined && !['CMD', 'CMD-SHELL', 'NONE'].includes(first))
      reader.warnOrFault(tree.place, path, `the list begins with CMD, CMD-SHELL or NONE: [CMD, ${first}, …]`)
    return words
  },
})

/**
 * Splits a line into words, with quotes, backslashes and # comments. Returns an error message if it is invalid.
 * @param onOperator selects Compose's rules: a shell's operator ends the command, and only a whole line is a comment.
 * Compose also ends it inside a word, as at the & of a URL, which nobody wants.
 */
export function shellWords(line: string, onOperator?: (operator: string) => void): Texts | string {
  const words: string[] = []
  let word: string | undefined
  let isLineStart = true
  let at = 0
  while (at < line.length) {
    const operator = onOperator && (word === undefined ? OPERATOR : LAST_SEMICOLON).exec(line.slice(at, at + 4))
    if (operator) {
      if (line.slice(at + operator[0].length).trim() !== '') onOperator(operator[0].trim())
      break
    }
    const character = line[at++] ?? ''
    if (/[ \t\r\n]/.test(character)) {
      if (word !== undefined) words.push(word)
      word = undefined
      isLineStart ||= character === '\n'
      continue
    }
    if (character === '#' && word === undefined && (isLineStart || onOperator === undefined)) {
      const end = line.indexOf('\n', at)
      at = end < 0 ? line.length : end
    } else if (character === '"' || character === "'") {
      const quoted = quotedText(line, at, character)
      if (quoted === undefined) return `the quote ${character} is not closed in: ${line}`
      word = (word ?? '') + quoted.text
      at = quoted.end
    } else if (character === '\\') {
      if (at === line.length) return `nothing follows the backslash at the end of: ${line}`
      word = (word ?? '') + (line[at++] ?? '')
    } else {
      word = (word ?? '') + character
    }
    isLineStart = false
  }
  return word === undefined ? words : [...words, word]
}

function quotedText(line: string, from: number, quote: string): { text: string; end: number } | undefined {
  let text = ''
  for (let at = from; at < line.length; at++) {
    if (line[at] === quote) return { text, end: at + 1 }
    if (line[at] === '\\' && quote === '"') at++
    text += line[at] ?? ''
  }
  return undefined
}
