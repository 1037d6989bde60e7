import { similar } from '../../base/text/closest.ts'
import { EQUIVALENTS, NOUNS, VERBS } from './habits.ts'

/** Destructive verbs, which are never suggested as the correction of a typo. */
const DESTRUCTIVE = /^(rmi?|remove|revoke|prune|purge-logs|down|kill|stop|leave|disable|demote|drain)$/

/**
 * Advice for an unknown command: Shoal's equivalent of another tool's command, or else a typo's correction.
 * @param names the names of all commands
 */
export function suggest(program: string, names: readonly string[], typed: readonly string[]): string | undefined {
  const [first = '', second = ''] = typed.flatMap(word => word.split(':'))
  const verbsOf = (group: string): readonly string[] =>
    names.flatMap(name => (name.startsWith(`${group} `) ? name.slice(group.length + 1) : []))
  const translate = (noun: string, verb: string): string | undefined => {
    const singular = verbsOf(noun).length > 0 ? noun : noun.replace(/s$|\/.*/, '')
    const group = lookUp(NOUNS, singular) ?? singular
    const found = [verb, ...(lookUp(VERBS, verb)?.split(', ') ?? [])].find(each => verbsOf(group).includes(each))
    return found && `${group} ${found}`
  }
  const isGroup = verbsOf(first).length > 0
  const corrected = isGroup
    ? correct(second, verbsOf(first))
    : correct(
        first,
        names.map(name => name.split(' ')[0] ?? ''),
      )
  const line =
    lookUp(EQUIVALENTS, `${first} ${second}`) ??
    translate(first, second) ??
    translate(second, first) ??
    (isGroup
      ? corrected && `${first} ${corrected}`
      : (lookUp(EQUIVALENTS, first) ?? translate(first, 'ls') ?? corrected))
  if (line !== undefined) return `did you mean '${program} ${line}'?`
  return isGroup ? `'${program} ${first} --help' lists its commands` : undefined
}

function lookUp(table: Readonly<Record<string, string>>, typed: string): string | undefined {
  return Object.keys(table).find(key => table[key]?.split(', ').includes(typed))
}

/** Swapped letters are the likeliest typo, although they count as two edits. */
function correct(word: string, known: readonly string[]): string | undefined {
  const lettersOf = (text: string): string => [...text].sort().join('')
  const near = known.find(each => lettersOf(each) === lettersOf(word)) ?? similar(word, known, word.length > 6 ? 2 : 1)
  return DESTRUCTIVE.test(near ?? '') ? undefined : near
}
