const ESCAPE_LETTERS: Readonly<Record<string, string>> = {
  '\x07': 'a',
  '\b': 'b',
  '\f': 'f',
  '\n': 'n',
  '\r': 'r',
  '\t': 't',
  '\v': 'v',
  '"': '"',
  '\\': '\\',
}

/** Formats a list of strings as Go's %q does, for image histories. */
export function goQuotedList(words: readonly string[]): string {
  return `[${words.map(word => `"${word.replace(/["\\]|[^\p{L}\p{M}\p{N}\p{P}\p{S} ]/gu, escaped)}"`).join(' ')}]`
}

function escaped(char: string): string {
  const code = char.codePointAt(0) ?? 0
  const [letter, digits] = code < 0x80 ? ['x', 2] : code < 0x1_0000 ? ['u', 4] : ['U', 8]
  return `\\${ESCAPE_LETTERS[char] ?? letter + code.toString(16).padStart(digits, '0')}`
}
