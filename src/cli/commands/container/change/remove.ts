import { ShoalError } from '../../../../base/errors.ts'
import { printError } from '../../../cli-context.ts'
import { command } from '../../../command/command.ts'
import { filterQuery, filters } from '../../../command/flag-lists.ts'
import { toggle } from '../../../command/flag.ts'
import { forEach } from '../../../command/for-each.ts'
import { containerPath } from '../../../container/container-path.ts'
import { confirmPrune, printReclaimed, prune } from '../../../prune.ts'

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

export const CONTAINER_PRUNE = command({
  usage: '[OPTIONS]',
  examples: ['shoal container prune --filter until=24h'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the containers to remove, such as until=24h or label=temporary'),
    force: toggle('Do not ask for confirmation', { short: 'f' }),
  },
  run: async (context, { flags: { filter, force } }) => {
    if (!(await confirmPrune(context, force, 'This will remove all stopped containers.'))) return
    printReclaimed(context, await prune(context, 'containers', { filters: filterQuery(filter) }))
  },
})
