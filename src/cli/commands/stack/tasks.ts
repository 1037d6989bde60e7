import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/filter-query.ts'
import { renderList } from '../../output/list.ts'
import { listTasks, TASK_LIST_FLAGS, taskListOptions } from '../../output/task-list.ts'
import { nothingFound } from '../../stack/stack-services.ts'

export const STACK_TASKS = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack ps --filter desired-state=running shop'],
  words: [1, 1],
  flags: TASK_LIST_FLAGS,
  run: async (context, { words, flags }) => {
    const [name = ''] = words
    const filters = filtersOf([...flags.filter, `label=${STACK_LABEL}=${name}`])
    const tasks = await context.api().get('/tasks', { filters })
    if (tasks.length === 0) throw nothingFound(name)
    print(context, renderList(await listTasks(context, tasks, taskListOptions(flags)), flags))
  },
})
