import type { EventMessage } from '../../../api/engine/engine-json.ts'
import { valueOfJson } from '../../../base/go-template/value.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filterQuery, filters } from '../../command/flag-lists.ts'
import { text } from '../../command/flag.ts'
import { momentQuery } from '../../command/moment.ts'
import { eventText } from '../../output/event-text.ts'
import { Format, INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'

export const EVENTS = command({
  usage: '[OPTIONS]',
  examples: ['shoal events --since 10m --filter type=container --filter event=die'],
  words: [0, 0],
  flags: {
    filter: filters('Filter the events, such as type=container or event=die', { short: 'f' }),
    format: text(INSPECT_FORMAT_HELP),
    since: text('Show events since a time, such as 2026-03-01T18:30:00, or 10m for ten minutes ago'),
    until: text('Show events until this time, then exit'),
  },
  run: async (context, { flags }) => {
    const { format } = flags
    const template = format === undefined ? undefined : new Format(format === 'json' ? '{{json .}}' : format)
    const nowMs = context.clock.nowMs()
    const stream = await context.api().stream('GET', '/events', {
      query: {
        since: momentQuery('since', flags.since, nowMs),
        until: momentQuery('until', flags.until, nowMs),
        filters: filterQuery(flags.filter),
      },
      signal: context.signal,
    })
    for await (const event of jsonLines<EventMessage>(stream))
      print(context, template === undefined ? eventText(event) : template.render(valueOfJson(event)))
    context.signal.throwIfAborted()
  },
})
