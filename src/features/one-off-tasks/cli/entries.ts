import type { Entry } from '../../../cli/command/command.ts'

export const ONE_OFF_TASK_ENTRIES: readonly Entry[] = [
  {
    names: ['task ls', 'task list'],
    summary: 'List one-off tasks',
    load: async () => (await import('./list-remove.ts')).TASK_LIST,
  },
  {
    names: ['task rm', 'task remove'],
    summary: 'Stop and remove one-off tasks',
    load: async () => (await import('./list-remove.ts')).TASK_REMOVE,
  },
  {
    names: ['task run'],
    summary: "Run a one-off command with a service's image, environment, secrets, networks and volumes",
    load: async () => (await import('./run.ts')).TASK_RUN,
  },
]
