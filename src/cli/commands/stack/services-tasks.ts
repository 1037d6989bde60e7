import { STACK_LABEL } from '../../../api/swarm/stack.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/flag-lists.ts'
import { text, texts, toggle } from '../../command/flag.ts'
import { FORMAT_HELP, renderList } from '../../output/list.ts'
import { listServices } from '../../output/service-list.ts'
import { listTasks, TASK_LIST_FLAGS, taskListOptions } from '../../output/task-list.ts'
import { nothingFound } from '../../stack/stack-services.ts'

export const STACK_SERVICES = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack services shop'],
  words: [1, 1],
  flags: {
    filter: texts('Filter the list, such as name=web', { short: 'f', value: 'filter' }),
    format: text(FORMAT_HELP),
    quiet: toggle('Only show IDs', { short: 'q' }),
  },
  run: async (context, { words, flags }) => {
    const [name = ''] = words
    const filters = filtersOf([...flags.filter, `label=${STACK_LABEL}=${name}`])
    const services = await context.api().get('/services', { status: true, filters })
    if (services.length === 0) throw nothingFound(name)
    print(context, renderList(listServices(services), flags))
  },
})

export const STACK_TASKS = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack ps --filter desired-state=running shop'],
  words: [1, 1],
  flags: TASK_LIST_FLAGS,
  run: async (context, { words, flags }) => {
    const [name = ''] = words
    const filters = filtersOf([...flags.filter, `label=${STACK_LABEL}=${name}`])
    const listing = await listTasks(context, context.api().get('/tasks', { filters }), taskListOptions(flags))
    if (listing.rows.length === 0) throw nothingFound(name)
    print(context, renderList(listing, flags))
  },
})
