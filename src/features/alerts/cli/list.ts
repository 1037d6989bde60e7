import type { AlertJson, ChannelJson, MuteJson } from '../model.ts'
import { humanDuration } from '../../../base/duration.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { FORMAT_HELP, renderList, type ListOptions } from '../../../cli/output/list.ts'
import { listAlerts, NO_CHANNEL } from './channels.ts'

export const ALERT_LIST = command({
  usage: '[OPTIONS]',
  words: [0, 0],
  flags: {
    alerts: toggle('Only the open alerts'),
    channels: toggle('Only the channels (the default with --format and --quiet)'),
    format: text(FORMAT_HELP),
    mutes: toggle('Only the mutes'),
    quiet: toggle('Only names, or ids of alerts', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const chosen = (['channels', 'alerts', 'mutes'] as const).filter(name => flags[name])
    if (chosen.length > 1) throw badUsage('choose one of --alerts, --channels and --mutes')
    const { Alerts, Channels, Mutes } = await listAlerts(context)
    const nowMs = context.clock.nowMs()
    const lists = {
      channels: () => renderChannels(Channels, nowMs, flags),
      alerts: () => renderAlerts(Alerts, nowMs, flags),
      mutes: () => renderMutes(Mutes, nowMs, flags),
    }
    const [only = flags.quiet || flags.format !== undefined ? 'channels' : undefined] = chosen
    if (only !== undefined) return print(context, lists[only]())
    const parts = [
      Channels.length > 0 ? lists.channels() : '',
      Channels.flatMap(({ Name, Error: error }) => (error === undefined ? [] : `${Name}: ${error}`)).join('\n'),
      Alerts.length > 0 ? lists.alerts() : 'No alert is open.',
      Mutes.length > 0 ? lists.mutes() : '',
    ]
    print(context, parts.filter(part => part !== '').join('\n\n'))
    if (Channels.length === 0) printError(context, NO_CHANNEL)
  },
})

function renderChannels(channels: readonly ChannelJson[], nowMs: number, options: ListOptions): string {
  const rows = channels.map(({ Name, Kind, Logs, Waiting, SentAt, FailingSince, Error: error = '' }) => ({
    ...{ Name, Kind, Logs, Waiting: String(Waiting), Error: error },
    LastSent: SentAt === undefined ? 'never' : `${age(SentAt, nowMs)} ago`,
    State: FailingSince !== undefined ? 'failing' : SentAt === undefined ? 'untested' : 'ok',
  }))
  const columns = [
    ['CHANNEL', 'Name'],
    ['KIND', ({ Kind, Logs }: (typeof rows)[number]) => (Logs ? `${Kind}, with logs` : Kind)],
    ['STATE', 'State'],
    ['WAITING', 'Waiting'],
    ['LAST SENT', 'LastSent'],
  ] as const
  return renderList({ columns, rows }, { ...options, idField: 'Name' })
}

function renderAlerts(alerts: readonly AlertJson[], nowMs: number, options: ListOptions): string {
  const rows = alerts.map(alert => ({ ...alert, Age: age(alert.Since, nowMs) }))
  const columns = [
    ['ALERT', 'Title'],
    ['KIND', 'Kind'],
    ['SUBJECT', 'Subject'],
    ['STATE', 'State'],
    ['AGE', 'Age'],
  ] as const
  return renderList({ columns, rows }, options)
}

function renderMutes(mutes: readonly MuteJson[], nowMs: number, options: ListOptions): string {
  const rows = mutes.map(mute => ({ ...mute, Left: humanDuration(Date.parse(mute.Until) - nowMs) }))
  const columns = [
    ['MUTED', ({ Match }: MuteJson) => Match || 'all alerts'],
    ['ENDS IN', 'Left'],
  ] as const
  return renderList({ columns, rows }, { ...options, idField: 'Match' })
}

function age(time: string, nowMs: number): string {
  return humanDuration(nowMs - Date.parse(time))
}
