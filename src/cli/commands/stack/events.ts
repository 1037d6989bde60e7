import type { EventMessage } from '../../../api/engine/engine-json.ts'
import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { valueOfJson } from '../../../base/go-template/value.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { momentQuery } from '../../command/moment.ts'
import { eventText } from '../../output/event-text.ts'
import { Format, INSPECT_FORMAT_HELP } from '../../output/format.ts'
import { jsonLines } from '../../../base/text/json-lines.ts'

const STACK_OBJECT_TYPES = ['service', 'network', 'secret', 'config', 'container']

export const STACK_EVENTS = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack events --since 10m shop'],
  words: [1, 1],
  flags: {
    format: text(INSPECT_FORMAT_HELP),
    since: text('Show events since a time, such as 2026-03-01T18:30:00, or 10m for ten minutes ago', { value: 'time' }),
    until: text('Show events until this time, then exit', { value: 'time' }),
  },
  run: async (context, { words, flags }) => {
    const [stack = ''] = words
    const { format } = flags
    const template = format === undefined ? undefined : new Format(format === 'json' ? '{{json .}}' : format)
    const nowMs = context.clock.nowMs()
    const stream = await context.api().stream('GET', '/events', {
      query: {
        since: momentQuery('since', flags.since, nowMs),
        until: momentQuery('until', flags.until, nowMs),
        filters: JSON.stringify({ type: STACK_OBJECT_TYPES }),
      },
      signal: context.signal,
    })
    for await (const event of jsonLines<EventMessage>(stream))
      if (isOfStack(event, stack) && !isExecEvent(event))
        print(
          context,
          template === undefined ? eventText(withoutInternalLabels(event)) : template.render(valueOfJson(event)),
        )
    context.signal.throwIfAborted()
  },
})

/** Exec events are hidden, because health checks cause several a second and would drown out the others. */
function isExecEvent({ Action = '' }: EventMessage): boolean {
  return Action.startsWith('exec_')
}

function withoutInternalLabels(event: EventMessage): EventMessage {
  const attributes = Object.entries(event.Actor?.Attributes ?? {}).filter(([name]) => !name.startsWith('com.docker.'))
  return { ...event, Actor: { ...event.Actor, Attributes: Object.fromEntries(attributes) } }
}

/** Only events of containers have labels; other objects match by the stack's name prefix. */
function isOfStack({ Actor }: EventMessage, stack: string): boolean {
  const { [STACK_LABEL]: label, name = '' } = Actor?.Attributes ?? {}
  return label === undefined ? name.startsWith(`${stack}_`) : label === stack
}
