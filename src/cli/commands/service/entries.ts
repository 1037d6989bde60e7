import type { Entry } from '../../command/command.ts'

export const SERVICE_ENTRIES: readonly Entry[] = [
  {
    names: ['service create'],
    summary: 'Create a service',
    load: async () => (await import('./create.ts')).SERVICE_CREATE,
  },
  {
    names: ['service inspect'],
    summary: 'Show the details of services',
    load: async () => (await import('./list-inspect.ts')).SERVICE_INSPECT,
  },
  {
    names: ['service logs'],
    summary: 'Print the logs of a service or task',
    load: async () => (await import('./logs.ts')).SERVICE_LOGS,
  },
  {
    names: ['service ls', 'service list'],
    summary: 'List services',
    load: async () => (await import('./list-inspect.ts')).SERVICE_LIST,
  },
  {
    names: ['service pause'],
    summary: 'Pause the running update or rollback of services',
    load: async () => (await import('./update.ts')).SERVICE_PAUSE,
  },
  {
    names: ['service ps'],
    summary: 'List the tasks of services',
    load: async () => (await import('./tasks.ts')).SERVICE_PS,
  },
  {
    names: ['service restart'],
    summary: 'Replace the tasks of services, as in a rolling update',
    load: async () => (await import('./update.ts')).SERVICE_RESTART,
  },
  {
    names: ['service resume'],
    summary: 'Resume the paused update or rollback of services',
    load: async () => (await import('./update.ts')).SERVICE_RESUME,
  },
  {
    names: ['service rm', 'service remove'],
    summary: 'Remove services',
    load: async () => (await import('./remove.ts')).SERVICE_REMOVE,
  },
  {
    names: ['service rollback'],
    summary: 'Roll a service back to its previous configuration',
    load: async () => (await import('./update.ts')).SERVICE_ROLLBACK,
  },
  {
    names: ['service run'],
    summary: 'Run scheduled services now, without waiting for their schedule',
    load: async () => (await import('./run.ts')).SERVICE_RUN,
  },
  {
    names: ['service scale'],
    summary: 'Scale replicated services',
    load: async () => (await import('./scale.ts')).SERVICE_SCALE,
  },
  {
    names: ['service update'],
    summary: 'Change the image or settings of a service',
    load: async () => (await import('./update.ts')).SERVICE_UPDATE,
  },
]
