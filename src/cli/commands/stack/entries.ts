import type { Entry } from '../../command/command.ts'

export const STACK_ENTRIES: readonly Entry[] = [
  {
    names: ['stack config'],
    summary: 'Print the merged and interpolated stack file, or a revision of a stack',
    load: async () => (await import('./config.ts')).STACK_CONFIG,
  },
  {
    names: ['stack deploy', 'stack up'],
    summary: 'Deploy a new stack or update an existing one',
    load: async () => (await import('./deploy.ts')).STACK_DEPLOY,
  },
  {
    names: ['stack diff'],
    summary: 'Show the changes between two revisions of a stack, or against a stack file',
    load: async () => (await import('./plan-diff.ts')).STACK_DIFF,
  },
  {
    names: ['stack events'],
    summary: 'Stream the events of a stack',
    load: async () => (await import('./events.ts')).STACK_EVENTS,
  },
  {
    names: ['stack history'],
    summary: 'List the revisions of a stack',
    load: async () => (await import('./history.ts')).STACK_HISTORY,
  },
  {
    names: ['stack logs'],
    summary: 'Print the logs of all services of a stack',
    load: async () => (await import('./logs.ts')).STACK_LOGS,
  },
  {
    names: ['stack ls', 'stack list'],
    summary: 'List stacks',
    load: async () => (await import('./list.ts')).STACK_LIST,
  },
  {
    names: ['stack plan'],
    summary: 'Show what a deployment would change (exit status 2 if it changes anything)',
    load: async () => (await import('./plan-diff.ts')).STACK_PLAN,
  },
  {
    names: ['stack ps'],
    summary: 'List the tasks of a stack',
    load: async () => (await import('./services-tasks.ts')).STACK_TASKS,
  },
  {
    names: ['stack rm', 'stack remove', 'stack down'],
    summary: 'Remove stacks',
    load: async () => (await import('./remove.ts')).STACK_REMOVE,
  },
  {
    names: ['stack rollback'],
    summary: 'Roll a stack back to an earlier revision, with its secrets and configs',
    load: async () => (await import('./rollback.ts')).STACK_ROLLBACK,
  },
  {
    names: ['stack services'],
    summary: 'List the services of a stack',
    load: async () => (await import('./services-tasks.ts')).STACK_SERVICES,
  },
]
