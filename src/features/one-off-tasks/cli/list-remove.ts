import { humanDuration } from '../../../base/duration.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'

const COMMAND_COLUMN_WIDTH_MAX = 40

export const TASK_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal task ls'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP), quiet: toggle('Only show names', { short: 'q' }) },
  run: async (context, { flags }) => {
    const tasks = await context.api().get('/shoal/one-offs')
    const nodes = await context.api().get('/nodes')
    const rows = tasks
      .toSorted((a, b) => a.CreatedAt.localeCompare(b.CreatedAt))
      .map(({ ID, Name, Service, NodeID, Command, State, ExitCode, CreatedAt, Error: error }) => ({
        ...{ ID, Name, Service, Error: error },
        Node: nodes.find(node => node.ID === NodeID)?.Description?.Hostname ?? NodeID,
        Command: Command.join(' '),
        State: ExitCode === undefined ? State : `${State} (${ExitCode})`,
        Age: humanDuration(context.clock.nowMs() - Date.parse(CreatedAt)),
      }))
    const columns = [
      ['NAME', 'Name'],
      ['NODE', 'Node'],
      ['COMMAND', ({ Command }: (typeof rows)[number]) => truncateCommand(Command)],
      ['STATE', 'State'],
      ['AGE', 'Age'],
    ] as const
    print(context, renderList({ columns, rows }, { ...flags, idField: 'Name' }))
    if (rows.length === 0 && !flags.quiet && flags.format === undefined)
      printError(context, 'No one-off task runs. For the tasks of a service: shoal service ps SERVICE')
  },
})

function truncateCommand(line: string): string {
  const characters = Array.from(line.replace(/\s+/g, ' '))
  return (
    characters.slice(0, COMMAND_COLUMN_WIDTH_MAX).join('') + (characters.length > COMMAND_COLUMN_WIDTH_MAX ? '…' : '')
  )
}

export const TASK_REMOVE = command({
  usage: 'TASK [TASK...]',
  examples: ['shoal task rm "$TASK_ID"  # from \'shoal task ls\''],
  words: [1],
  flags: {},
  run: async (context, { words }) =>
    forEach(context, words, async ref => {
      await context.api().delete(`/shoal/one-offs/${encodeURIComponent(ref)}`)
      return ref
    }),
})
