import type { Entry } from '../../command/command.ts'

export const TASK_ENTRIES: readonly Entry[] = [
  {
    names: ['task why'],
    summary: 'Explain why a task is pending: what it waits for and what each node lacks',
    load: async () => (await import('./why.ts')).TASK_WHY,
  },
]
