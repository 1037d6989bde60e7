import { firstWords } from '../command/help.ts'
import { groupRows } from '../command/run-command-line.ts'
import type { Table } from '../command/command.ts'
import { describeFlags, type DescribedCommand, type DescribedFlag } from './described.ts'
import { kindOfWords, kindsOfFlags, type NameKind, type ValueKind } from './known-names.ts'

type Choice = readonly [word: string, summary: string]

/** A node of the command tree (the program, a group or a command), and the completions that may follow it. */
export interface CompletionNode {
  /** The words so far, in the form that the scripts compare: `/service/create`. */
  readonly paths: readonly string[]
  readonly commands: readonly Choice[]
  readonly flags: readonly DescribedFlag[]
  /** The kind of object whose names complete the command's arguments. */
  readonly names?: NameKind
  readonly flagValueKinds: readonly (readonly [flag: string, kind: ValueKind])[]
}

/** All nodes of the command tree, beginning with the program itself. */
export function completionNodes(table: Table, commands: readonly DescribedCommand[]): readonly CompletionNode[] {
  const { entries, groups, flags } = table
  return [
    {
      paths: [''],
      commands: [...firstWords(table), ['help', 'Print usage']],
      flags: describeFlags(flags),
      flagValueKinds: [],
    },
    ...Object.keys(groups)
      .filter(group => group !== '')
      .map(group => ({ paths: [`/${group}`], commands: groupRows(entries, group), flags: [], flagValueKinds: [] })),
    ...commands.map((command): CompletionNode => {
      const names = kindOfWords(command)
      return {
        paths: command.names.map(name => `/${name.replaceAll(' ', '/')}`),
        commands: [],
        flags: command.flags,
        // A bare `words:` marks a flag whose value has no completions. It is kept only if the command's arguments
        // complete to object names, so that those names are not offered as the flag's value.
        flagValueKinds: kindsOfFlags(command).filter(([, kind]) => kind !== 'words:' || names !== undefined),
        ...(names === undefined ? {} : { names }),
      }
    }),
  ]
}

/** Global flags with a value, as a shell pattern. */
export function valueFlags({ flags }: Pick<Table, 'flags'>): string {
  return Object.entries(flags)
    .filter(([, { value }]) => value !== '')
    .flatMap(([name, { short }]) => [`--${name}`, ...(short === undefined ? [] : [`-${short}`])])
    .join(' | ')
}

/** Quotes a text for a shell, in single quotes. */
export function quote(text: string): string {
  return `'${text.replaceAll("'", "'\\''")}'`
}
