import { closest } from '../../base/text/closest.ts'
import { ShoalError } from '../../base/errors.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import type { CliContext } from '../cli-context.ts'
import type { Command, Input } from './command.ts'
import type { Flag, Flags } from './flag.ts'

/**
 * Parses arguments and flags with the rules of the docker CLI: `-it`, `-p80:80`, `--rm=false`, flags after arguments,
 * `--`.
 * @param args the words after the command's name
 * @throws ShoalError `bad-usage`
 */
export function parseInput(command: Pick<Command, 'flags' | 'endsAtWord'>, args: readonly string[]): Input<Flags> {
  const values = new Map<string, unknown>()
  const words: string[] = []
  const set = (name: string, flag: Flag, text: string | undefined): void => {
    if (flag.instead !== undefined) throw badUsage(`--${name} is not supported: ${flag.instead}`)
    if (text === undefined) throw badUsage(`flag needs an argument: ${describeFlag(name, flag)}`)
    const value = flag.read(text, values.has(name) ? values.get(name) : flag.initial)
    if (value === undefined)
      throw badUsage(`invalid argument "${text}" for "${describeFlag(name, flag)}" flag: it must be ${flag.rule}`)
    values.set(name, value)
  }
  for (let at = 0; at < args.length; at++) {
    const arg = args[at] ?? ''
    if (arg === '--') {
      words.push(...args.slice(at + 1))
      break
    }
    if (arg.startsWith('--')) {
      const [name = '', text] = splitPair(arg.slice(2))
      const flag = longFlag(command.flags, name)
      set(name, flag, text ?? (!isSwitch(flag) || takesNext(flag, args[at + 1]) ? args[++at] : 'true'))
    } else if (arg.startsWith('-') && arg !== '-') {
      for (let letter = 1; letter < arg.length; letter++) {
        const [name, flag] = shortFlag(command.flags, arg, letter)
        const rest = arg.slice(letter + 1)
        if (isSwitch(flag) && !rest.startsWith('=') && !takesNext(flag, rest || args[at + 1])) {
          set(name, flag, 'true')
          continue
        }
        set(name, flag, rest === '' ? args[++at] : rest.replace(/^=/, ''))
        break
      }
    } else if (command.endsAtWord === true) {
      words.push(...args.slice(at))
      break
    } else {
      words.push(arg)
    }
  }
  const flags = Object.entries(command.flags)
  return {
    words,
    flags: Object.fromEntries(
      flags.map(([name, { initial }]) => [name, values.has(name) ? values.get(name) : initial]),
    ),
    given: new Set(values.keys()),
  }
}

/** Runs another command, with its defaults for the flags that are not given. */
export async function delegate(
  context: CliContext,
  other: Command,
  words: readonly string[],
  flags: object = {},
): Promise<void> {
  const defaults = parseInput(other, [])
  await other.run(context, { ...defaults, words, flags: { ...defaults.flags, ...flags } })
}

/** Formats a flag's names for messages: `-n, --last`. */
export function describeFlag(name: string, { short }: Pick<Flag, 'short'>): string {
  return short === undefined ? `--${name}` : `-${short}, --${name}`
}

export function badUsage(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-usage', message)
}

export function isSwitch({ value }: Pick<Flag, 'value'>): boolean {
  return value === ''
}

/** Whether a word is the value of the switch before it. */
function takesNext({ takesWord, words = /^(1|t|true|0|f|false)$/i }: Flag, word = ''): boolean {
  return takesWord === true && words.test(word)
}

function longFlag(flags: Flags, name: string): Flag {
  const flag = Object.hasOwn(flags, name) ? flags[name] : undefined
  if (flag !== undefined) return flag
  const near = closest(
    name,
    Object.keys(flags).filter(each => flags[each]?.instead === undefined),
  )
  throw badUsage(`unknown flag: --${name}${near === undefined ? '' : `; did you mean --${near}?`}`)
}

function shortFlag(flags: Flags, arg: string, at: number): readonly [name: string, Flag] {
  const found = Object.entries(flags).find(([, { short }]) => short === arg[at])
  if (found === undefined) throw badUsage(`unknown shorthand flag: '${arg[at] ?? ''}' in ${arg}`)
  return found
}
