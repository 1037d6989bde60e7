import type { ContainerInspectResponse } from '../../../api/engine/engine-json.ts'
import type { Service } from '../../../api/engine/swarm-json.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { momentQuery } from '../../command/moment.ts'
import { delegate } from '../../command/parse.ts'
import { fallBackToService, serviceBehind } from '../../service/service-names.ts'
import { copyOutput } from '../../terminal/relay-stdio.ts'
import { containerPath } from '../../container/container-path.ts'

export const CONTAINER_LOGS = command({
  usage: '[OPTIONS] CONTAINER|SERVICE',
  examples: ['shoal logs -f --tail 100 web', 'shoal logs --since 10m web'],
  words: [1, 1],
  flags: {
    details: toggle('Also show the labels and variables that the log driver adds'),
    follow: toggle('Follow the log output', { short: 'f' }),
    since: text('Show logs since a time, such as 2026-01-31T15:04:05, or 10m for ten minutes ago'),
    tail: text('Number of last lines to print (default all)', { short: 'n' }),
    timestamps: toggle('Show timestamps', { short: 't' }),
    until: text('Show logs before a time, in the format of --since'),
  },
  run: async (context, { words: [name = ''], flags }) => {
    const [path, nowMs] = [containerPath(name), context.clock.nowMs()]
    const showService = async ({ ID = '' }: Service): Promise<void> =>
      delegate(context, (await import('../service/logs.ts')).SERVICE_LOGS, [ID], flags)
    let container: ContainerInspectResponse
    try {
      container = await context.api().get(`${path}/json`)
    } catch (error) {
      return showService(await fallBackToService(context, name, error))
    }
    const service = await serviceBehind(context, name, container)
    if (service !== undefined) return showService(service)
    const stream = await context.api().stream('GET', `${path}/logs`, {
      query: {
        stdout: true,
        stderr: true,
        details: flags.details,
        follow: flags.follow,
        tail: flags.tail ?? 'all',
        timestamps: flags.timestamps,
        since: momentQuery('since', flags.since, nowMs),
        until: momentQuery('until', flags.until, nowMs),
      },
      signal: context.signal,
    })
    await copyOutput(context, stream, container.Config?.Tty === true)
  },
})
