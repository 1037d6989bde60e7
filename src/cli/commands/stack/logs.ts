import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { printLogs, SEARCH_FLAGS } from '../../../features/kept-logs/cli/search-logs.ts'
import { copyLogsOfAll } from '../../output/service-log.ts'
import { nothingFound, stackServices } from '../../stack/stack-services.ts'

export const STACK_LOGS = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack logs -f shop', 'shoal stack logs --since 1h --grep timeout shop'],
  words: [1, 1],
  flags: {
    ...SEARCH_FLAGS,
    follow: toggle('Follow the log output', { short: 'f' }),
    'no-trunc': toggle('Print IDs and long columns in full'),
    tail: text("Number of last lines to print, of each task or of a search's result", { short: 'n', value: 'lines' }),
    timestamps: toggle('Show timestamps', { short: 't' }),
  },
  run: async (context, { words: [stack = ''], flags }) => {
    const services = await stackServices(context, stack)
    const copyAll = (): Promise<void> => copyLogsOfAll(context, services, flags)
    await printLogs(context, { query: { stack }, stream: services.length === 0 ? nothingFound(stack) : copyAll }, flags)
  },
})
