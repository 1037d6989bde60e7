import { ShoalError } from '../../../../base/errors.ts'
import { printError } from '../../../cli-context.ts'
import { command } from '../../../command/command.ts'
import { toggle } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/path-of.ts'

export const CONTAINER_REMOVE = command({
  usage: '[OPTIONS] CONTAINER [CONTAINER...]',
  examples: ['shoal rm web', 'shoal rm --force --volumes web'],
  words: [1],
  flags: {
    force: toggle('Kill and remove running containers', { short: 'f' }),
    link: toggle('Remove a link between containers: CONTAINER/ALIAS', { short: 'l' }),
    volumes: toggle("Also remove the containers' anonymous volumes", { short: 'v' }),
  },
  run: (context, { words, flags: { force, link, volumes } }) =>
    forEach(context, words, async name => {
      try {
        await context.api().delete(containerPath(name), { force, link, v: volumes })
        return name
      } catch (error) {
        // With --force a missing container is not a failure, because cleanup scripts rely on that.
        if (!force || !(error instanceof ShoalError) || error.kind !== 'not-found') throw error
        printError(context, error.message)
        return undefined
      }
    }),
})
