import { print, printError } from '../../cli-context.ts'
import { clientVersion } from '../../client-version.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { INSPECT_FORMAT_HELP, renderObject } from '../../output/format.ts'
import { infoText } from '../../output/info-text.ts'
import { clientVersionText, serverVersionText } from '../../output/version-text.ts'

export const INFO = command({
  usage: '[OPTIONS]',
  examples: ['shoal info', "shoal info -f '{{.Swarm.LocalNodeState}}'"],
  words: [0, 0],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { flags: { format = '' } }) => {
    const client = clientVersion(context)
    if (format === '') print(context, `Client:\n Version:    ${client.Version}\n\nServer:`)
    const info = await context.api().get('/info')
    if (format !== '') return print(context, renderObject({ ...info, ClientInfo: { ...client, Plugins: [] } }, format))
    print(context, `${infoText(info)}\n`)
    for (const warning of info.Warnings ?? []) printError(context, warning)
  },
})

export const VERSIONS = command({
  usage: '[OPTIONS]',
  examples: ['shoal version'],
  words: [0, 0],
  flags: { format: text(INSPECT_FORMAT_HELP, { short: 'f' }) },
  run: async (context, { flags: { format = '' } }) => {
    const Client = clientVersion(context)
    if (format === '') print(context, `${clientVersionText(Client)}\n`)
    // The client's version needs no daemon.
    else if (/^\{\{\s*\.Client\.\w+\s*\}\}$/.test(format)) return print(context, renderObject({ Client }, format))
    const Server = await context.api().get('/version')
    // The daemon's fields are also at the top level: `{{.Version}}`.
    print(context, format === '' ? serverVersionText(Server) : renderObject({ ...Server, Client, Server }, format))
  },
})
