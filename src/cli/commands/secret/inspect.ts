import type { Config, Secret } from '../../../api/engine/swarm-json.ts'
import { command, type Command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { forEach } from '../../command/for-each.ts'
import { inspectEach } from '../../command/inspect-each.ts'
import { badUsage } from '../../command/parse.ts'
import { INSPECT_FORMAT } from '../../output/format.ts'
import { describeConfig, describeSecret } from '../../output/secret-list.ts'

export const SECRET_INSPECT = inspectCommand<Secret>('secret', describeSecret)
export const CONFIG_INSPECT = inspectCommand<Config>('config', describeConfig)

function inspectCommand<Found>(kind: 'secret' | 'config', describe: (found: Found) => string): Command {
  const word = kind.toUpperCase()
  return command({
    usage: `[OPTIONS] ${word} [${word}...]`,
    examples: [`shoal ${kind} inspect --pretty web_settings`],
    words: [1],
    flags: {
      format: text(INSPECT_FORMAT, { short: 'f' }),
      pretty: toggle('Print a readable summary instead of JSON'),
    },
    run: async (context, { words, flags: { format, pretty } }) => {
      const get = async (name: string): Promise<Found> =>
        context.api().get(`/${kind}s/${encodeURIComponent(name)}`) as Promise<Found>
      if (pretty && format !== undefined && format !== 'pretty')
        throw badUsage('--pretty and --format are mutually exclusive')
      if (pretty || format === 'pretty') await forEach(context, words, async name => describe(await get(name)))
      else await inspectEach(context, words, format, get)
    },
  })
}
