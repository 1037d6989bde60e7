import { ShoalError } from '../../../base/errors.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { printLogs, SEARCH_FLAGS } from '../../../features/kept-logs/cli/search-logs.ts'
import { copyLogs, findLogged } from '../../output/service-log.ts'

export const SERVICE_LOGS = command({
  usage: '[OPTIONS] SERVICE|TASK',
  examples: [
    'shoal service logs -f --tail 100 shop_web',
    "shoal service logs --since 12h --grep 'panic|fatal' shop_web",
  ],
  words: [1, 1],
  flags: {
    ...SEARCH_FLAGS,
    details: toggle('Also show the labels and variables that the log driver adds'),
    follow: toggle('Follow the log output', { short: 'f' }),
    'no-resolve': toggle('Print IDs instead of names'),
    'no-task-ids': toggle('Do not show task IDs'),
    'no-trunc': toggle('Print IDs and long columns in full'),
    raw: toggle('Show only the log lines, without the names of tasks'),
    tail: text("Number of last lines to print, of each task or of a search's result (default all)", { short: 'n' }),
    timestamps: toggle('Show timestamps', { short: 't' }),
  },
  run: async (context, { words: [ref = ''], flags }) => {
    const found = await findLogged(context, ref)
    // Pass the not-found error to `printLogs` instead of throwing it: nodes may have archived the logs of a removed
    // service or task.
    const stream =
      found === undefined
        ? new ShoalError('not-found', 'no-such-object', `no such task or service: ${ref}`)
        : async () => copyLogs(context, found, flags)
    await printLogs(context, { query: found?.kind === 'task' ? { task: ref } : { service: ref }, stream }, flags)
  },
})
