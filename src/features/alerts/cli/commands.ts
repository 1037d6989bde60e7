/** The `shoal alert` commands. */
import { humanDuration, parseDurationWithDaysNs } from '../../../base/duration.ts'
import { ShoalError } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text/decode-text.ts'
import { askHidden } from '../../../cli/ask.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { duration, text, toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { FORMAT_HELP, renderList, type ListOptions } from '../../../cli/output/list.ts'
import {
  INVALID_CHANNEL_NAME_MESSAGE,
  isChannelName,
  type AddChannelRequest,
  type AlertJson,
  type AlertsOverviewJson,
  type ChannelJson,
  type MuteJson,
  type MuteRequest,
} from '../model.ts'

const CHANNELS_PATH = '/shoal/alerts/channels'
/** Limit for an address on stdin. Higher than the daemon's limit, so that users see the daemon's more exact error. */
const STDIN_ADDRESS_BYTES_MAX = 16 * 1024
const MUTES_PATH = '/shoal/alerts/mutes'
const DEFAULT_MUTE_DURATION_NS = 3600e9

export const ALERT_ADD = command({
  usage: '[OPTIONS] NAME [ADDRESS|-]',
  examples: [
    'shoal alert add ops  # prompts for the address',
    'shoal alert add --kind heartbeat pulse https://monitor.example.com/ping/shop',
  ],
  words: [1, 2],
  flags: {
    kind: text('webhook, slack, discord, telegram, ntfy, mail, heartbeat or apprise (default: by the address)'),
    logs: toggle("Add a failed task's last log lines to messages; they may hold passwords"),
    replace: toggle('Replace the channel of this name, keeping its queued messages'),
  },
  run: async (context, { words: [Name = '', given = '-'], flags }) => {
    validateChannelNames([Name])
    const Address = given === '-' ? await readAddress(context) : given
    const request: AddChannelRequest = {
      Name,
      Address,
      Kind: flags.kind ?? '',
      Logs: flags.logs,
      Replace: flags.replace,
    }
    const { Kind, SigningKey, Warnings } = await context.api().post(CHANNELS_PATH, request)
    for (const warning of Warnings) printError(context, warning)
    print(context, `Added ${Name} (${Kind}). To try it: shoal alert test ${Name}`)
    if (SigningKey !== undefined) print(context, `Its signing key, which is not shown again: ${SigningKey}`)
  },
})

export const ALERT_REMOVE = command({
  usage: 'NAME [NAME...]',
  examples: ['shoal alert rm ops'],
  words: [1],
  flags: {},
  run: async (context, { words }) => {
    validateChannelNames(words)
    const { Channels } = await fetchAlertsOverview(context)
    await forEach(context, words, async name => {
      await context.api().delete(`${CHANNELS_PATH}/${name}`)
      const waiting = Channels.find(({ Name }) => Name === name)?.Waiting ?? 0
      if (waiting > 0) printError(context, `Messages not delivered to ${name}: ${waiting}`)
      return name
    })
  },
})

export const ALERT_TEST = command({
  usage: '[NAME...]',
  examples: ['shoal alert test ops'],
  words: [0],
  flags: {},
  run: async (context, { words }) => {
    validateChannelNames(words)
    const names = words.length > 0 ? words : (await fetchAlertsOverview(context)).Channels.map(({ Name }) => Name)
    if (names.length === 0) throw new ShoalError('not-found', 'no-such-channel', NO_CHANNEL_HINT)
    await forEach(context, names, async name => {
      const { Node, Error: error } = await context.api().post(`${CHANNELS_PATH}/${name}/test`, {})
      if (error === undefined) return `${name}: delivered from ${Node}`
      throw new ShoalError('unavailable', 'channel-failed', `${name}: not delivered from ${Node}: ${error}`)
    })
  },
})

const NO_CHANNEL_HINT = 'No channel yet, so nobody is notified. To add one: shoal alert add NAME ADDRESS'

function fetchAlertsOverview(context: CliContext): Promise<AlertsOverviewJson> {
  return context.api().get('/shoal/alerts')
}

function validateChannelNames(names: readonly string[]): void {
  if (!names.every(isChannelName)) throw badUsage(INVALID_CHANNEL_NAME_MESSAGE)
}

async function readAddress(context: CliContext): Promise<string> {
  if (context.stdin.isTTY === true) return askHidden({ ...context, stdout: context.stderr }, 'Address: ')
  let bytes = Buffer.alloc(0)
  for await (const chunk of context.stdin) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk as Buffer)])
    if (bytes.length > STDIN_ADDRESS_BYTES_MAX) throw badUsage('standard input is too long for an address')
  }
  const address = decodeText(bytes)
  if (typeof address !== 'string') throw badUsage('standard input is not text')
  if (address.trim() === '') throw badUsage('an address is required, as an argument or on standard input')
  return address
}

export const ALERT_LIST = command({
  usage: '[OPTIONS]',
  examples: ['shoal alert ls', 'shoal alert ls --alerts'],
  words: [0, 0],
  flags: {
    alerts: toggle('Only the open alerts'),
    channels: toggle('Only the channels (the default with --format and --quiet)'),
    format: text(FORMAT_HELP),
    mutes: toggle('Only the mutes'),
    quiet: toggle('Only show names, or the IDs of alerts', { short: 'q' }),
  },
  run: async (context, { flags }) => {
    const chosen = (['channels', 'alerts', 'mutes'] as const).filter(name => flags[name])
    if (chosen.length > 1) throw badUsage('choose one of --alerts, --channels and --mutes')
    const { Alerts, Channels, Mutes } = await fetchAlertsOverview(context)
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
    if (Channels.length === 0) printError(context, NO_CHANNEL_HINT)
  },
})

function renderChannels(channels: readonly ChannelJson[], nowMs: number, options: ListOptions): string {
  const rows = channels.map(({ Name, Kind, Logs, Waiting, SentAt, FailingSince, Error: error = '' }) => ({
    ...{ Name, Kind, Logs, Waiting: String(Waiting), Error: error },
    LastSent: SentAt === undefined ? 'never' : `${formatAge(SentAt, nowMs)} ago`,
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
  const rows = alerts.map(alert => ({ ...alert, Age: formatAge(alert.Since, nowMs) }))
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

function formatAge(time: string, nowMs: number): string {
  return humanDuration(nowMs - Date.parse(time))
}

export const ALERT_HISTORY = command({
  usage: '[OPTIONS]',
  examples: ['shoal alert history'],
  words: [0, 0],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { flags }) => {
    const { History = [], Channels } = await fetchAlertsOverview(context)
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
    if (Channels.length === 0) printError(context, NO_CHANNEL_HINT)
  },
})

export const ALERT_MUTE = command({
  usage: '[OPTIONS] [ALERT|KIND|NAME...]',
  examples: ['shoal alert mute --for 2h  # all alerts', 'shoal alert mute --for 1d shop_web'],
  words: [0],
  flags: {
    for: {
      ...duration('How long, such as 30m or 2d (default 1h)'),
      read: parseDurationWithDaysNs,
      rule: 'a duration such as 30m, 4h or 2d',
    },
  },
  run: async (context, { words: given, flags }) => {
    const words = given.map(word => word.trim())
    const Seconds = Math.ceil((flags.for ?? DEFAULT_MUTE_DURATION_NS) / 1e9)
    if (Seconds <= 0) throw badUsage('--for must be at least 1s; to end a mute: shoal alert unmute')
    const { Alerts, Channels } = await fetchAlertsOverview(context)
    const names = Alerts.flatMap(({ ID, Kind, Subject }) => [ID, Kind, Subject].map(name => name.toLowerCase()))
    const unknown = words.filter(word => !names.includes(word.toLowerCase()))
    // An unset variable in a script must not mute all alerts.
    if (words.some(word => word === '')) throw badUsage('a name is empty; without any, all alerts are muted')
    const time = unknown.find(word => parseDurationWithDaysNs(word) !== undefined)
    if (time !== undefined) throw badUsage(`the time needs its flag: --for ${time}`)
    await forEach(context, words.length === 0 ? [''] : words, async Match => {
      const { Until } = await context.api().post(MUTES_PATH, { Match, Seconds } satisfies MuteRequest)
      if (Channels.some(({ Name }) => Name === Match))
        printError(context, `The channel ${Match} still gets messages: this mutes the alerts about that name.`)
      else if (unknown.includes(Match))
        printError(context, `No alert matches ${Match} now. The mute applies to those that will.`)
      return `Muted ${Match || 'all alerts'} until ${Until.slice(0, 16).replace('T', ' ')} UTC`
    })
  },
})

export const ALERT_UNMUTE = command({
  usage: '[ALERT|KIND|NAME...]',
  examples: ['shoal alert unmute shop_web', 'shoal alert unmute  # removes all mutes'],
  words: [0],
  flags: {},
  run: async (context, { words }) => {
    const matches = words.length > 0 ? words : (await fetchAlertsOverview(context)).Mutes.map(({ Match }) => Match)
    if (matches.length === 0) print(context, 'Nothing is muted.')
    await forEach(context, matches, async match => {
      await context.api().delete(`${MUTES_PATH}?match=${encodeURIComponent(match)}`)
      return `Unmuted ${match || 'all alerts'}`
    })
  },
})
