import { print } from '../../cli-context.ts'
import { command, type Command } from '../../command/command.ts'
import { readData, warnOfCertificate } from './create.ts'

export const SECRET_UPDATE = updateCommand('secret')
export const CONFIG_UPDATE = updateCommand('config')

/** Defines the command that replaces the data of a secret or config. Running containers keep the old data. */
function updateCommand(kind: 'secret' | 'config'): Command {
  return command({
    usage: `${kind.toUpperCase()} FILE|-`,
    examples: [`shoal ${kind} update web_settings ./settings.json`],
    words: [2, 2],
    flags: {},
    run: async (context, { words: [name = '', file = ''] }) => {
      const Data = await readData(context, file)
      const api = context.api()
      const { ID, Version, Spec } = await api.get(`/${kind}s/${encodeURIComponent(name)}`)
      await api.json('POST', `/${kind}s/${ID}/update`, {
        query: { version: Version?.Index ?? 0 },
        body: { ...Spec, Data },
      })
      if (kind === 'secret') warnOfCertificate(context, Data)
      print(context, name)
    },
  })
}
