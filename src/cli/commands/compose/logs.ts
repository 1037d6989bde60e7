import type { Service } from '../../../api/engine/swarm-json.ts'
import { HELD_REPLICAS_LABEL } from '../../../api/swarm/stack.ts'
import { command } from '../../command/command.ts'
import { text, toggle, unsupported } from '../../command/flag.ts'
import { printLogs, SEARCH_FLAGS } from '../../../features/kept-logs/cli/search-logs.ts'
import { copyLogsOfAll } from '../../output/service-log.ts'
import { FOLDER_FLAGS, openFolderStack, servicesNamed } from './folder-stack.ts'

export const COMPOSE_LOGS = command({
  usage: '[OPTIONS] [SERVICE...]',
  examples: ['shoal compose logs -f web', 'shoal compose logs --since 1h --grep timeout'],
  words: [0],
  flags: {
    ...FOLDER_FLAGS,
    ...SEARCH_FLAGS,
    ...unsupported({ index: 'shoal logs STACK_SERVICE.2 prints the log of one replica' }),
    follow: toggle('Follow the log output', { short: 'f' }),
    'no-color': toggle('Accepted as by Compose: the output has no colors', { isHidden: true }),
    'no-log-prefix': toggle('Do not print the task before each line'),
    tail: text("Number of last lines to print, of each task or of a search's result", { short: 'n', value: 'lines' }),
    timestamps: toggle('Show timestamps', { short: 't' }),
  },
  run: async (baseContext, { words, flags }) => {
    using folder = await openFolderStack(baseContext, flags)
    const { context, stack } = folder
    const services = servicesNamed(folder, words)
    // HELD_REPLICAS_LABEL marks services that `compose stop` or a rollback scaled to zero, so their tasks were removed.
    // Only a search of the nodes' archived logs finds their output, and `since` (here Unix time 1) triggers one.
    const mayHaveRemovedTasks =
      !flags.follow && services.some(({ Spec }) => Spec?.Labels?.[HELD_REPLICAS_LABEL] !== undefined)
    const options = {
      ...flags,
      raw: flags['no-log-prefix'],
      since: flags.since ?? (mayHaveRemovedTasks ? '1' : undefined),
    }
    const streamOf = (selected: readonly Service[]) => (): Promise<void> => copyLogsOfAll(context, selected, options)
    const targets =
      words.length === 0
        ? [{ query: { stack }, stream: streamOf(services) }]
        : services.map(service => ({ query: { service: service.Spec?.Name ?? '' }, stream: streamOf([service]) }))
    await Promise.all(targets.map(async target => printLogs(context, target, options)))
  },
})
