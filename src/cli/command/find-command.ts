import { similar } from '../../base/text/closest.ts'
import type { Entry } from './command.ts'
import { EQUIVALENTS, NOUNS, VERBS } from './equivalents.ts'
import { badUsage } from './parse.ts'

/** Destructive verbs, which are never suggested as the correction of a typo. */
const DESTRUCTIVE = /^(rmi?|remove|revoke|prune|purge-logs|down|kill|stop|leave|disable|demote|drain)$/

/** The command or command group that a command line names. */
export type Found =
  | { readonly kind: 'command'; readonly entry: Entry; readonly name: string; readonly rest: readonly string[] }
  /** A group without a command, such as `shoal container`, prints its help. */
  | { readonly kind: 'group'; readonly group: string }

/** Advice for users who type `docker buildx` under `alias docker=shoal`. */
const BUILDX_ADVICE =
  "of buildx, shoal has only 'buildx build'; 'shoal builder prune' and 'shoal system df' manage the cache. " +
  "For the others, such as bake, use the docker CLI with its buildx plugin: it works with shoal's daemon"

/** The flags with a value that Compose takes before its command. */
const COMPOSE_FLAG =
  /^(?:-([fp])=?|--(file|project-name|project-directory|env-file|profile|ansi|progress|parallel)(?:=|$))(.*)$/s
const COMPOSE_SWITCHES = ['--all-resources', '--compatibility', '--dry-run']

/** @throws ShoalError `bad-usage` with the most similar command */
export function findCommand(program: string, entries: readonly Entry[], given: readonly string[]): Found {
  const words = given[0] === 'compose' ? moveComposeFlags(given.slice(1)) : given
  const [group = '', second] = words
  for (const length of [2, 1]) {
    const name = words.slice(0, length).join(' ')
    const entry = entries.find(({ names }) => names.includes(name))
    if (entry !== undefined) return { kind: 'command', entry, name, rest: words.slice(name.split(' ').length) }
  }
  const hasSubcommand = second?.startsWith('-') === false
  if (group === 'buildx')
    throw badUsage(`unknown command: ${program} buildx${hasSubcommand ? ` ${second}` : ''}; ${BUILDX_ADVICE}`)
  if (group === 'compose' && second?.startsWith('-') === true && !['--help', '-h'].includes(second))
    throw badUsage(
      `unknown flag: ${second}; before its command, ${program} compose takes -f, -p, --env-file and --profile`,
    )
  const isGroup = entries.some(({ names }) => names.some(name => name.startsWith(`${group} `)))
  if (group === '' || group.startsWith('-')) return { kind: 'group', group: '' }
  if (isGroup && (second === undefined || second.startsWith('-'))) return { kind: 'group', group }
  const unknownCommand = isGroup ? `${group} ${second ?? ''}` : group
  const names = entries.flatMap(({ names, isHidden }) => (isHidden === true ? [] : names))
  const advice = suggest(program, names, [group, second ?? ''])
  throw badUsage(`unknown command: ${program} ${unknownCommand}${advice === undefined ? '' : `; ${advice}`}`)
}

/** `compose -f FILE logs` becomes `compose logs --file=FILE`. */
function moveComposeFlags(words: readonly string[], flags: readonly string[] = []): readonly string[] {
  const [first, ...rest] = words
  if (first === '--version' || first === '-v') return ['compose', 'version', ...rest]
  if (first !== undefined && COMPOSE_SWITCHES.includes(first)) return moveComposeFlags(rest, [...flags, first])
  const [flag, letter, long, attached] = COMPOSE_FLAG.exec(first ?? '') ?? []
  if (flag === undefined) return ['compose', ...(first === undefined ? [] : [first, ...flags, ...rest])]
  const name = long ?? (letter === 'f' ? 'file' : 'project-name')
  const value = attached || flag.endsWith('=') ? attached : rest.shift()
  if (value === undefined) throw badUsage(`flag needs an argument: ${flag}`)
  return moveComposeFlags(rest, [...flags, `--${name}=${value}`])
}

/**
 * Advice for an unknown command: Shoal's equivalent of another tool's command, or else a typo's correction.
 * @param names the names of all commands
 */
function suggest(program: string, names: readonly string[], typed: readonly string[]): string | undefined {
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
    ? correctTypo(second, verbsOf(first))
    : correctTypo(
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

/** A reverse lookup: the key whose comma-separated value lists `typed`. */
function lookUp(table: Readonly<Record<string, string>>, typed: string): string | undefined {
  return Object.keys(table).find(key => table[key]?.split(', ').includes(typed))
}

/**
 * The known word that `word` is probably a typo of, unless it is destructive. Anagrams are tried first: swapped letters
 * are the likeliest typo, but count as two edits.
 */
function correctTypo(word: string, known: readonly string[]): string | undefined {
  const lettersOf = (text: string): string => [...text].sort().join('')
  const near = known.find(each => lettersOf(each) === lettersOf(word)) ?? similar(word, known, word.length > 6 ? 2 : 1)
  return DESTRUCTIVE.test(near ?? '') ? undefined : near
}
