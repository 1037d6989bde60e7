import { command, type Command } from '../../../command/command.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'

export const CONTAINER_PAUSE = pauseCommand('pause')
export const CONTAINER_UNPAUSE = pauseCommand('unpause')

function pauseCommand(action: 'pause' | 'unpause'): Command {
  return command({
    usage: 'CONTAINER [CONTAINER...]',
    examples: [`shoal ${action} web`],
    words: [1],
    flags: {},
    run: (context, { words }) =>
      forEach(context, words, async name => {
        await context.api().post(`${containerPath(name)}/${action}`)
        return name
      }),
  })
}
