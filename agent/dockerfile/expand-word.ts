import { Budget, STEPS } from './budget.ts'
import { ShellLexer, type LexerMode, type Variables } from './shell-lexer.ts'

export type { Variables }

/**
 * Expands a word: resolves quotes and escapes and substitutes variables.
 * @throws `bad-substitution`, `dockerfile-too-large` (both invalid-argument)
 */
export function expandWord(word: string, variables: Variables, escape: string): string {
  return expand(word, variables, { escape }).text
}

/** As expandWord, but splits the result at blanks outside quotes, also those from variables (EXPOSE). */
export function expandWords(word: string, variables: Variables, escape: string): readonly string[] {
  return expand(word, variables, { escape, splits: true }).words
}

/** Expands a here-document: quotes are plain text, and its escape character is always the backslash. */
export function expandDocument(text: string, variables: Variables): string {
  return expand(text, variables, { escape: '\\', ignoresQuotes: true }).text
}

/** The same variables, and a call for each one that an expansion asks for. */
export function watched(variables: Variables, onUse: (name: string, value: string | undefined) => void): Variables {
  return {
    budget: variables.budget,
    get: name => {
      const value = variables.get(name)
      onUse(name, value)
      return value
    },
  }
}

function expand(word: string, variables: Variables, mode: LexerMode): ReturnType<ShellLexer['read']> {
  const { budget = new Budget() } = variables
  budget.work(STEPS.word + word.length * STEPS.character)
  const result = new ShellLexer(word, variables, mode, budget).read()
  budget.keep(result.text.length)
  return result
}
