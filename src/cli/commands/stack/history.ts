import type { StackRevision } from '../../../api/engine/stack-json.ts'
import { humanDuration } from '../../../base/duration.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { needStacks, pathOf } from '../../stack/deploy/stack-services.ts'

export const STACK_HISTORY = command({
  usage: '[OPTIONS] STACK',
  words: [1, 1],
  flags: { format: text(FORMAT_HELP) },
  run: async (context, { words, flags }) => {
    await needStacks(context)
    const revisions = await context.api().get<readonly StackRevision[]>(pathOf(words[0] ?? '', 'revisions'))
    const rows = revisions.map(({ Number: number, CreatedAt, Client, Message, Services }) => ({
      Revision: String(number),
      CreatedSince: `${humanDuration(context.clock.nowMs() - Date.parse(CreatedAt))} ago`,
      CreatedAt,
      Client,
      Services: String(Services.length),
      Message,
    }))
    const columns = [
      ['REVISION', 'Revision'],
      ['CREATED', 'CreatedSince'],
      ['CLIENT', 'Client'],
      ['SERVICES', 'Services'],
      ['MESSAGE', 'Message'],
    ] as const
    print(context, renderList({ columns, rows }, flags))
  },
})
