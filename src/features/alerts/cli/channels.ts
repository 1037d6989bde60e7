import {
  CHANNEL_NAME_RULE,
  isChannelName,
  type AddChannelRequest,
  type AddChannelResponse,
  type AlertsJson,
  type TestChannelResponse,
} from '../model.ts'
import { decodeText } from '../../../base/text/decode-text.ts'
import { ShoalError } from '../../../base/errors.ts'
import { askHidden } from '../../../cli/ask.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { text, toggle } from '../../../cli/command/flag.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { badUsage } from '../../../cli/command/parse.ts'

const CHANNELS = '/shoal/alerts/channels'
/** Above the limit of the daemon, whose message names it. */
const INPUT_BYTES_MAX = 16 * 1024

export const ALERT_ADD = command({
  usage: '[OPTIONS] NAME [ADDRESS|-]',
  words: [1, 2],
  flags: {
    kind: text('webhook, slack, discord, telegram, ntfy, mail, heartbeat or apprise (default: by the address)'),
    logs: toggle("Add a failed task's last log lines to messages; they may hold passwords"),
    replace: toggle('Replace a channel of this name, which keeps its waiting messages'),
  },
  run: async (context, { words: [Name = '', given = '-'], flags }) => {
    checkNames([Name])
    const Address = given === '-' ? await readAddress(context) : given
    const request: AddChannelRequest = {
      Name,
      Address,
      Kind: flags.kind ?? '',
      Logs: flags.logs,
      Replace: flags.replace,
    }
    const { Kind, SigningKey, Warnings } = await context.api().post<AddChannelResponse>(CHANNELS, request)
    for (const warning of Warnings) printError(context, warning)
    print(context, `Added ${Name} (${Kind}). To try it: shoal alert test ${Name}`)
    if (SigningKey !== undefined) print(context, `The key of its signatures, which is not shown again: ${SigningKey}`)
  },
})

export const ALERT_REMOVE = command({
  usage: 'NAME [NAME...]',
  words: [1],
  flags: {},
  run: async (context, { words }) => {
    checkNames(words)
    const { Channels } = await listAlerts(context)
    await forEach(context, words, async name => {
      await context.api().delete(`${CHANNELS}/${name}`)
      const waiting = Channels.find(({ Name }) => Name === name)?.Waiting ?? 0
      if (waiting > 0) printError(context, `Messages that ${name} has not got: ${waiting}`)
      return name
    })
  },
})

export const ALERT_TEST = command({
  usage: '[NAME...]',
  words: [0],
  flags: {},
  run: async (context, { words }) => {
    checkNames(words)
    const names = words.length > 0 ? words : (await listAlerts(context)).Channels.map(({ Name }) => Name)
    if (names.length === 0) throw new ShoalError('not-found', 'no-such-channel', NO_CHANNEL)
    await forEach(context, names, async name => {
      const { Node, Error: error } = await context.api().post<TestChannelResponse>(`${CHANNELS}/${name}/test`, {})
      if (error === undefined) return `${name}: delivered from ${Node}`
      throw new ShoalError('unavailable', 'channel-failed', `${name}: not delivered from ${Node}: ${error}`)
    })
  },
})

export const NO_CHANNEL = 'No channel yet, so nobody is told anything. To add one: shoal alert add NAME ADDRESS'

export function listAlerts(context: CliContext): Promise<AlertsJson> {
  return context.api().get<AlertsJson>('/shoal/alerts')
}

function checkNames(names: readonly string[]): void {
  if (!names.every(isChannelName)) throw badUsage(CHANNEL_NAME_RULE)
}

async function readAddress(context: CliContext): Promise<string> {
  if (context.stdin.isTTY === true) return askHidden({ ...context, stdout: context.stderr }, 'Address: ')
  let bytes = Buffer.alloc(0)
  for await (const chunk of context.stdin) {
    bytes = Buffer.concat([bytes, Buffer.from(chunk as Buffer)])
    if (bytes.length > INPUT_BYTES_MAX) throw badUsage('standard input is too long for an address')
  }
  const address = decodeText(bytes)
  if (typeof address !== 'string') throw badUsage('standard input is no text')
  if (address.trim() === '') throw badUsage('an address is required, as an argument or on standard input')
  return address
}
