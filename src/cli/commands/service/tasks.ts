import { messageOf, ShoalError } from '../../../base/errors.ts'
import { print } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { filtersOf } from '../../command/flag-lists.ts'
import { renderList } from '../../output/list.ts'
import { listTasks, TASK_LIST_FLAGS, taskListOptions } from '../../output/task-list.ts'
import { getService } from '../../service/service-api.ts'

export const SERVICE_PS = command({
  usage: '[OPTIONS] SERVICE [SERVICE...]',
  examples: ['shoal service ps shop_web', 'shoal service ps --no-trunc shop_web  # shows errors in full'],
  words: [1],
  flags: TASK_LIST_FLAGS,
  run: async (context, { words, flags }) => {
    const found = await Promise.allSettled(words.map(async ref => (await getService(context, ref)).ID ?? ''))
    const ids = found.flatMap(result => (result.status === 'fulfilled' ? [result.value] : []))
    const missing = found.flatMap(result => (result.status === 'rejected' ? [messageOf(result.reason)] : []))
    if (ids.length > 0) {
      const tasks = context.api().get('/tasks', { filters: filtersOf(flags.filter, { service: ids }) })
      print(context, renderList(await listTasks(context, tasks, taskListOptions(flags)), flags))
    }
    if (missing.length > 0) throw new ShoalError('not-found', 'some-failed', missing.join('\n'))
  },
})
