import type { Entry } from '../../command/command.ts'

export const TASK_ENTRIES: readonly Entry[] = [
  {
    names: ['task ls', 'task list'],
    summary: 'List one-off tasks',
    load: async () => (await import('../../../features/one-off-tasks/cli/list.ts')).TASK_LIST,
  },
  {
    names: ['task rm', 'task remove'],
    summary: 'Stop and remove one-off tasks',
    load: async () => (await import('../../../features/one-off-tasks/cli/remove.ts')).TASK_REMOVE,
  },
  {
    names: ['task run'],
    summary: "Run a one-off command with a service's image, environment, secrets, networks and volumes",
    load: async () => (await import('../../../features/one-off-tasks/cli/run.ts')).TASK_RUN,
  },
  {
    names: ['task why'],
    summary: 'Explain why a task is pending: what it waits for and what each node lacks',
    load: async () => (await import('./why.ts')).TASK_WHY,
  },
]
