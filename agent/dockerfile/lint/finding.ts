import { similar } from '../../../src/base/text/closest.ts'
import type { DockerfileNode } from '../parse-dockerfile.ts'
import type { SourceLocation } from '../source-location.ts'
import type { RuleName } from './rules.ts'

/** What a rule found, in the JSON of BuildKit's clients. */
export interface Finding {
  readonly ruleName: string
  readonly description: string
  readonly url: string
  readonly detail: string
  readonly location: SourceLocation
}

/** Reports a finding. Pass an expensive detail as a function, which is not called if the finding is dropped. */
export type Report = (rule: RuleName, node: DockerfileNode, detail: string | (() => string)) => void

/** The largest edit distance that still counts as a typo. */
const MISTYPED_LETTERS = 2
/** Limits on the search for a suggestion: comparing two names costs the product of their lengths. */
const CANDIDATES_MAX = 1000
const NAME_LENGTH_MAX = 100

/** " (did you mean NAME?)" or ''. @param prefix goes before the suggested name */
export function hintFor(name: string, names: Iterable<string>, prefix: string): string {
  if (name.length > NAME_LENGTH_MAX) return ''
  const candidates: string[] = []
  for (const each of names) if (candidates.push(each) === CANDIDATES_MAX) break
  const near = candidates.filter(({ length }) => Math.abs(length - name.length) <= MISTYPED_LETTERS)
  const hint = similar(name, near, MISTYPED_LETTERS)
  return hint === undefined ? '' : ` (did you mean ${prefix}${hint}?)`
}

/** The instruction's name as it is written. */
export function commandOf({ original }: DockerfileNode): string {
  return /^\S*/.exec(original)?.[0] ?? ''
}
