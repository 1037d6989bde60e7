import { print, printError } from '../../cli-context.ts'
import { clientVersion } from '../../client-version.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { INSPECT_FORMAT, renderObject } from '../../output/format.ts'
import { infoText } from '../../output/info-text.ts'

export const INFO = command({
  usage: '[OPTIONS]',
  examples: ['shoal info', "shoal info -f '{{.Swarm.LocalNodeState}}'"],
  words: [0, 0],
  flags: { format: text(INSPECT_FORMAT, { short: 'f' }) },
  run: async (context, { flags: { format = '' } }) => {
    const client = clientVersion(context)
    if (format === '') print(context, `Client:\n Version:    ${client.Version}\n\nServer:`)
    const info = await context.api().get('/info')
    if (format !== '') return print(context, renderObject({ ...info, ClientInfo: { ...client, Plugins: [] } }, format))
    print(context, `${infoText(info)}\n`)
    for (const warning of info.Warnings ?? []) printError(context, warning)
  },
})
