import { pipeline } from 'node:stream/promises'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { containerPath } from '../../container/container-path.ts'
import { writeAtomically } from '../../files.ts'

export const CONTAINER_EXPORT = command({
  usage: '[OPTIONS] CONTAINER',
  examples: ['shoal export -o web.tar web'],
  words: [1, 1],
  flags: { output: text('Write to this file instead of standard output', { short: 'o' }) },
  run: async (context, { words: [name = ''], flags: { output } }) => {
    if (output === undefined && context.stdout.isTTY === true)
      throw badUsage('refusing to write an archive to a terminal; use -o FILE, or > FILE')
    const { signal } = context
    const stream = await context.api().stream('GET', `${containerPath(name)}/export`, { signal })
    if (output === undefined) await pipeline(stream, context.stdout, { end: false, signal })
    else await writeAtomically(stream, output, signal)
  },
})
