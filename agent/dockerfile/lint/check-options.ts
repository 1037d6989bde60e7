import { dockerfileError } from '../dockerfile-error.ts'
import { RULES, type RuleName } from './rules.ts'

/** Options of `# check=`: which rules are skipped, which experimental ones run, and whether findings fail the build. */
export interface CheckOptions {
  readonly skip: readonly string[]
  readonly experimental: readonly string[]
  readonly isError: boolean
}

/** Reads "skip=RuleA,RuleB;error=true" or "skip=all". @throws `bad-dockerfile` */
export function readCheckOptions(text: string): CheckOptions {
  const options = { skip: [] as readonly string[], experimental: [] as readonly string[], isError: false }
  for (const part of text.trim() === '' ? [] : text.split(';')) {
    const [, key = '', value = ''] = /^(\w+)\s*=(.*)$/s.exec(part.trim()) ?? []
    if (key === 'skip' || key === 'experimental') options[key] = knownNames(value)
    else if (key === 'error' && /^(1|t|true|0|f|false)$/i.test(value.trim()))
      options.isError = /^(1|t)/i.test(value.trim())
    else throw dockerfileError(`failed to parse check options: invalid check option ${JSON.stringify(part.trim())}`)
  }
  return options
}

/** Unknown rule names are ignored rather than refused, since a newer BuildKit may have them. */
function knownNames(list: string): readonly string[] {
  const names = new Set(list.split(',').map(name => name.trim()))
  return ['all', ...Object.keys(RULES)].filter(name => names.has(name))
}

/** The options for an instruction: a comment `# check=skip=…` before it adds to those of the file. */
export function withComments(options: CheckOptions, comments: readonly string[]): CheckOptions {
  const own = comments.map(comment => /^check\s*=\s*(\S+)/i.exec(comment)?.[1]).find(value => value !== undefined)
  if (own === undefined) return options
  try {
    const { skip, experimental } = readCheckOptions(own)
    return {
      ...options,
      skip: [...options.skip, ...skip],
      experimental: [...options.experimental, ...experimental],
    }
  } catch {
    return options
  }
}

export function isRuleEnabled(rule: RuleName, { skip, experimental }: CheckOptions): boolean {
  return 'isExperimental' in RULES[rule]
    ? experimental.includes('all') || experimental.includes(rule)
    : !skip.includes('all') && !skip.includes(rule)
}
