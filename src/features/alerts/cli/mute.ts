import type { MuteJson, MuteRequest } from '../model.ts'
import { parseDurationWithDaysNs } from '../../../base/duration.ts'
import { print, printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { duration } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { listAlerts } from './channels.ts'

const MUTES = '/shoal/alerts/mutes'
const DEFAULT_NS = 3600e9

export const ALERT_MUTE = command({
  usage: '[OPTIONS] [ALERT|KIND|NAME...]',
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
    const Seconds = Math.ceil((flags.for ?? DEFAULT_NS) / 1e9)
    if (Seconds <= 0) throw badUsage('--for must be at least 1s; to end a mute: shoal alert unmute')
    const { Alerts, Channels } = await listAlerts(context)
    const names = Alerts.flatMap(({ ID, Kind, Subject }) => [ID, Kind, Subject].map(name => name.toLowerCase()))
    const unknown = words.filter(word => !names.includes(word.toLowerCase()))
    // An empty variable of a script must not mute everything.
    if (words.some(word => word === '')) throw badUsage('a name is empty; without any, all alerts are muted')
    const time = unknown.find(word => parseDurationWithDaysNs(word) !== undefined)
    if (time !== undefined) throw badUsage(`the time needs its flag: --for ${time}`)
    await forEach(context, words.length === 0 ? [''] : words, async Match => {
      const { Until } = await context.api().post<MuteJson>(MUTES, { Match, Seconds } satisfies MuteRequest)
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
  words: [0],
  flags: {},
  run: async (context, { words }) => {
    const matches = words.length > 0 ? words : (await listAlerts(context)).Mutes.map(({ Match }) => Match)
    if (matches.length === 0) print(context, 'Nothing is muted.')
    await forEach(context, matches, async match => {
      await context.api().delete(`${MUTES}?match=${encodeURIComponent(match)}`)
      return `Unmuted ${match || 'all alerts'}`
    })
  },
})
