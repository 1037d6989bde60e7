import type { Entry } from '../../../cli/command/command.ts'

export const KEPT_LOGS_ENTRIES: readonly Entry[] = [
  {
    names: ['service purge-logs'],
    summary: 'Delete the logs of services on all nodes, also of removed services',
    load: async () => (await import('./purge-logs.ts')).SERVICE_PURGE_LOGS,
  },
]
