import type { Entry } from '../../command/command.ts'

/** The commands of `secret` and `config`, which share their code. */
export const SECRET_ENTRIES: readonly Entry[] = [
  {
    names: ['secret create'],
    summary: 'Create a secret from a file or standard input',
    load: async () => (await import('./create-update.ts')).SECRET_CREATE,
  },
  {
    names: ['secret ls', 'secret list'],
    summary: 'List secrets',
    load: async () => (await import('./list-inspect.ts')).SECRET_LIST,
  },
  {
    names: ['secret inspect'],
    summary: 'Show the details of secrets, without their data',
    load: async () => (await import('./list-inspect.ts')).SECRET_INSPECT,
  },
  {
    names: ['secret rm', 'secret remove'],
    summary: 'Remove secrets',
    load: async () => (await import('./rm.ts')).SECRET_REMOVE,
  },
  {
    names: ['secret update'],
    summary: 'Give a secret new data; services get it with their next update or restart',
    load: async () => (await import('./create-update.ts')).SECRET_UPDATE,
  },
  {
    names: ['config create'],
    summary: 'Create a config from a file or standard input',
    load: async () => (await import('./create-update.ts')).CONFIG_CREATE,
  },
  {
    names: ['config ls', 'config list'],
    summary: 'List configs',
    load: async () => (await import('./list-inspect.ts')).CONFIG_LIST,
  },
  {
    names: ['config inspect'],
    summary: 'Show the details and data of configs',
    load: async () => (await import('./list-inspect.ts')).CONFIG_INSPECT,
  },
  {
    names: ['config rm', 'config remove'],
    summary: 'Remove configs',
    load: async () => (await import('./rm.ts')).CONFIG_REMOVE,
  },
  {
    names: ['config update'],
    summary: 'Give a config new data; services get it with their next update or restart',
    load: async () => (await import('./create-update.ts')).CONFIG_UPDATE,
  },
]
