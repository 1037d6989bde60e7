import { ShoalError } from '../../base/errors.ts'
import { print, type CliContext } from '../cli-context.ts'
import type { Command, Entry, Table } from './command.ts'
import { findCommand } from './find-command.ts'
import { commandHelp, rootHelp, subcommandHelp, usageOf } from './help.ts'
import { badUsage, parseInput } from './parse.ts'
import { toggle } from './flag.ts'
import { reportUsage } from './report-usage.ts'

const REFUSED_ROUTE = /\b[A-Z]+ \/\S+(?= needs the role )/g
const HELP = { help: toggle('Print usage', { short: 'h', isHidden: true }) }

/** Runs the command that the words name, or prints help. @param words those after the global flags */
export async function runCommandLine(context: CliContext, table: Table, words: readonly string[]): Promise<void> {
  const { program, entries } = table
  if (words[0] === 'help') return runCommandLine(context, table, [...words.slice(1), '--help'])
  // `reportUsage` returns its callback's result, or undefined after printing a usage error.
  const found = reportUsage(context, program, () => findCommand(program, entries, words))
  if (found === undefined) return
  if (found.kind === 'group') {
    const { group } = found
    if (group === '') return print(context, rootHelp(table, context.stdout.columns))
    return print(context, subcommandHelp(table, group, groupRows(entries, group)))
  }
  const { entry, name, rest } = found
  const loaded = await entry.load()
  const command: Command = { ...loaded, flags: { ...loaded.flags, ...HELP } }
  const input = reportUsage(
    context,
    `${program} ${name}`,
    () => parseInput(command, rest),
    usageOf(program, name, command.usage),
  )
  if (input === undefined) return
  if (input.flags['help'] === true) return print(context, commandHelp(program, entry, command, context.stdout.columns))
  const checked = reportUsage(
    context,
    `${program} ${name}`,
    () => checkArgumentCount(`${program} ${name}`, command, input.words.length),
    usageOf(program, name, command.usage),
  )
  if (checked !== true) return
  try {
    await command.run(context, input)
  } catch (error) {
    throw withCommandName(error, `${program} ${name}`)
  }
}

/** The daemon's refusal of a role names the route, which means nothing to someone who typed a command. */
function withCommandName(error: unknown, command: string): unknown {
  if (!(error instanceof ShoalError)) return error
  const message = error.message.replace(REFUSED_ROUTE, `"${command}"`)
  return message === error.message ? error : new ShoalError(error.kind, error.code, message, { cause: error })
}

/** Names and summaries of the commands of a group. */
export function groupRows(entries: readonly Entry[], group: string): readonly (readonly [string, string])[] {
  return entries
    .filter(({ names, isHidden }) => isHidden !== true && names.some(name => name.startsWith(`${group} `)))
    .map(
      ({ names, summary }) =>
        [names.find(name => name.startsWith(`${group} `))?.slice(group.length + 1) ?? '', summary] as const,
    )
    .sort(([one], [other]) => (one < other ? -1 : 1))
}

function checkArgumentCount(name: string, { words: [least, most] }: Command, count: number): true {
  if (count >= least && count <= (most ?? count)) return true
  const argumentsText = (many: number): string => `${many === 0 ? 'no' : many} argument${many === 1 ? '' : 's'}`
  if (least === most)
    throw badUsage(least === 0 ? `'${name}' accepts no arguments` : `'${name}' requires ${argumentsText(least)}`)
  if (count < least) throw badUsage(`'${name}' requires at least ${argumentsText(least)}`)
  throw badUsage(`'${name}' accepts at most ${argumentsText(most ?? 0)}`)
}
