/**
 * Splits text into words as a shell does, with quotes and backslashes.
 * @param refuse called with an unclosed quote or a trailing backslash; absent: the word extends to the end of the text
 */
export function splitWords(text: string, refuse?: (quote: string) => never): readonly string[] {
  const words: string[] = []
  let word: string | undefined
  let quote = ''
  for (let at = 0; at < text.length; at++) {
    const char = text[at] ?? ''
    if (char === '\\' && quote !== "'") {
      if (at + 1 === text.length) refuse?.(char)
      word = (word ?? '') + (text[++at] ?? char)
      continue
    }
    if (quote === char && quote !== '') {
      quote = ''
      continue
    }
    if (quote === '' && (char === '"' || char === "'")) {
      quote = char
      word ??= ''
      continue
    }
    if (quote === '' && /\s/.test(char)) {
      if (word !== undefined) words.push(word)
      word = undefined
      continue
    }
    word = (word ?? '') + char
  }
  if (quote !== '') refuse?.(quote)
  if (word !== undefined) words.push(word)
  return words
}
