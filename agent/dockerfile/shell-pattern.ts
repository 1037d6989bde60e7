import { STEPS, tooManyBytes, WORD_BYTES_MAX, type Budget } from './budget.ts'

const ANY = Symbol('?')
const MANY = Symbol('*')
type Token = string | typeof ANY | typeof MANY

/**
 * A glob of ${x#p}, ${x%p} or ${x/p/y}; "*" and "?" do not match a newline. Not compiled to a RegExp, which can take
 * exponential time and cannot be interrupted.
 */
export class ShellPattern {
  readonly #tokens: readonly Token[]
  readonly #budget: Budget

  /** @param invalid makes the error for a wrong escape */
  constructor(text: string, budget: Budget, invalid: (reason: string) => Error) {
    budget.work(text.length * STEPS.entry)
    this.#budget = budget
    this.#tokens = Array.from(text.matchAll(/\\(.?)|./gsu), ([char, escaped]) => {
      if (escaped === undefined) return char === '*' ? MANY : char === '?' ? ANY : char
      if (escaped === '' || !'*?\\}/'.includes(escaped)) throw invalid(`invalid escape '${char}'`)
      return escaped
    })
  }

  withoutPrefix(value: string, longest: boolean): string {
    const chars = this.#charsOf(value)
    return chars.slice(this.#endOf(this.#tokens, chars, 0, longest) ?? 0).join('')
  }

  withoutSuffix(value: string, longest: boolean): string {
    const chars = this.#charsOf(value)
    const length = this.#endOf([...this.#tokens].reverse(), [...chars].reverse(), 0, longest) ?? 0
    return chars.slice(0, chars.length - length).join('')
  }

  /** Replaces the first match, or all matches. An empty match directly after another match is skipped. */
  replace(value: string, replacement: (match: string) => string, all: boolean): string {
    const chars = this.#charsOf(value)
    let result = ''
    let done = 0
    for (let at = 0; at <= chars.length;) {
      const end = this.#endOf(this.#tokens, chars, at, true)
      if (end !== undefined && (end > done || at === 0)) {
        this.#budget.work(STEPS.word)
        result += chars.slice(done, at).join('') + replacement(chars.slice(at, end).join(''))
        if (result.length > WORD_BYTES_MAX) throw tooManyBytes('a word expands to', WORD_BYTES_MAX)
        done = end
        if (!all) break
      }
      at = Math.max(at + 1, end ?? 0)
    }
    return result + chars.slice(done).join('')
  }

  #charsOf(value: string): readonly string[] {
    this.#budget.work(value.length * STEPS.character)
    return Array.from(value)
  }

  /** The end of the shortest or longest match from `start`. Simulates an NFA whose states are pattern positions. */
  #endOf(tokens: readonly Token[], chars: readonly string[], start: number, longest: boolean): number | undefined {
    let states: number[] = []
    const reach = (state: number): void => {
      for (let each = state; each > (states.at(-1) ?? -1); each++) {
        states.push(each)
        if (tokens[each] !== MANY) return
      }
    }
    reach(0)
    let end: number | undefined
    for (let at = start; states.length > 0; at++) {
      this.#budget.work((states.length + 2) * STEPS.character)
      if (states.at(-1) === tokens.length) end = at
      const char = chars[at]
      if (char === undefined || (end !== undefined && !longest)) break
      const before = states
      states = []
      for (const state of before) {
        const token = tokens[state]
        if (token === char || (token === ANY && char !== '\n')) reach(state + 1)
        else if (token === MANY && char !== '\n') reach(state)
      }
    }
    return end
  }
}
