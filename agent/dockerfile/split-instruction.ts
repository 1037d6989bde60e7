import { dockerfileError } from './dockerfile-error.ts'

export type KeyValue = readonly [key: string, value: string]

/**
 * Parses a JSON list of strings; undefined when the text is not in JSON form.
 * @throws `bad-dockerfile` for a list of other values
 */
export function jsonWords(text: string): readonly string[] | undefined {
  if (!text.startsWith('[')) return undefined
  let value: unknown
  try {
    value = JSON.parse(text)
  } catch {
    return undefined
  }
  if (!Array.isArray(value)) return undefined
  if (!value.every(word => typeof word === 'string'))
    throw dockerfileError('when using JSON array syntax, arrays must be comprised of strings only')
  return value
}

/** The first word, and what follows the blanks after it. */
export function splitFirstWord(text: string): readonly [word: string, rest: string] {
  const blanks = /[\t\v\f\r ]+/.exec(text)
  return blanks === null ? [text, ''] : [text.slice(0, blanks.index), text.slice(blanks.index + blanks[0].length)]
}

/** Splits at blanks. */
export function plainWords(text: string): readonly string[] {
  return text.split(/[\t\v\f\r ]+/).filter(word => word !== '')
}

/** Splits at blanks outside quotes. Quotes and escapes stay in the words, for the expansion of variables. */
export function quotedWords(text: string, escape: string): readonly string[] {
  const words: string[] = []
  let word: string | undefined
  let quote = ''
  for (let at = 0; at < text.length; at++) {
    const char = text[at] ?? ''
    if (quote === '' && /\s/.test(char)) {
      if (word !== undefined) words.push(word)
      word = undefined
      continue
    }
    if (char === escape && quote !== "'") {
      // At the very end it is dropped.
      if (++at < text.length) word = (word ?? '') + char + text.charAt(at)
      continue
    }
    word = (word ?? '') + char
    if (quote === char) quote = ''
    else if (quote === '' && (char === '"' || char === "'")) quote = char
  }
  if (word !== undefined) words.push(word)
  return words
}

/** Parses "a=b c=d", or the legacy form "a some words". @throws `bad-dockerfile` */
export function keyValues(text: string, keyword: string, escape: string): readonly KeyValue[] {
  const words = quotedWords(text, escape)
  if (words[0] !== undefined && !words[0].includes('=')) {
    const [key, value] = splitFirstWord(text)
    if (value === '') throw dockerfileError(`${keyword} must have two arguments`)
    return [[key, value]]
  }
  return words.map(word => {
    const at = word.indexOf('=')
    if (at < 0)
      throw dockerfileError(`Syntax error - can't find = in ${JSON.stringify(word)}. Must be of the form: name=value`)
    return [word.slice(0, at), word.slice(at + 1)] as const
  })
}
