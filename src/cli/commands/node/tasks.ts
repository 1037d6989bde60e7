import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/flag-lists.ts'
import { renderList } from '../../output/list.ts'
import { listTasks, TASK_LIST_FLAGS, taskListOptions } from '../../output/task-list.ts'
import { readNode } from './node-api.ts'

export const NODE_PS = command({
  usage: '[OPTIONS] [NODE...]',
  examples: ['shoal node ps --filter desired-state=running gannet'],
  words: [0],
  flags: TASK_LIST_FLAGS,
  run: async (context, { words, flags }) => {
    const refs = words.length === 0 ? ['self'] : words
    const ids = await Promise.all(refs.map(async ref => (await readNode(context, ref)).ID ?? ''))
    const tasks = context.api().get('/tasks', { filters: filtersOf(flags.filter, { node: ids }) })
    print(context, renderList(await listTasks(context, tasks, taskListOptions(flags)), flags))
  },
})
