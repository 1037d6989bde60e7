import { versionNeeded } from '../../../api/swarm/capability.ts'
import { ShoalError } from '../../../base/errors.ts'
import { humanSize } from '../../../base/human-size.ts'
import { printError } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { forEach } from '../../../cli/command/for-each.ts'
import { isUnknownRoute } from '../../../client/api-client.ts'

const EXIT_INCOMPLETE = 1

export const SERVICE_PURGE_LOGS = command({
  usage: 'SERVICE [SERVICE...]',
  examples: ['shoal service purge-logs shop_web'],
  words: [1],
  flags: {},
  run: async (context, { words }) =>
    forEach(context, words, async ref => {
      const { Service, SpaceReclaimed, RunningTasks, Warnings } = await context
        .api()
        .json('DELETE', `/shoal/logs/${encodeURIComponent(ref)}`)
        .catch((error: unknown) => {
          if (!isUnknownRoute(error)) throw error
          const message = `logs are kept only by ${versionNeeded('log-search')}`
          throw new ShoalError('not-implemented', 'not-supported', message)
        })
      for (const { Message } of Warnings) printError(context, `warning: ${Message}; its logs are not deleted`)
      if (Warnings.length > 0) context.setExitCode(EXIT_INCOMPLETE)
      if (RunningTasks > 0)
        printError(
          context,
          `warning: ${RunningTasks} running task(s) keep their own log files. If they have logged sensitive data, ` +
            `replace them with "shoal service update --force ${Service}", and purge again`,
        )
      return `${Service}: deleted ${humanSize(SpaceReclaimed, 3)} of logs`
    }),
})
