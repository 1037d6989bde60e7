import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text } from '../../../cli/command/flag.ts'
import { FORMAT_HELP, renderList } from '../../../cli/output/list.ts'
import { listAlerts, NO_CHANNEL } from './channels.ts'

export const ALERT_HISTORY = command({
  usage: '[OPTIONS]',
  words: [0, 0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { flags }) => {
    const { History = [], Channels } = await listAlerts(context)
    const rows = History.map(alert => ({
      ...alert,
      Channels: alert.Channels.map(({ Name, State }) => `${Name}: ${State}`).join(', '),
    }))
    const columns = [
      ['TIME (UTC)', ({ Time }: (typeof rows)[number]) => Time.slice(0, 19).replace('T', ' ')],
      ['STATUS', 'Status'],
      ['SEVERITY', 'Severity'],
      ['ALERT', 'Title'],
      ['CHANNELS', 'Channels'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
    if (Channels.length === 0) printError(context, NO_CHANNEL)
  },
})
