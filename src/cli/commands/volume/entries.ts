import type { Entry } from '../../command/command.ts'

export const VOLUME_ENTRIES: readonly Entry[] = [
  {
    names: ['volume ls', 'volume list'],
    summary: 'List volumes',
    load: async () => (await import('./list-inspect.ts')).VOLUME_LIST,
  },
  {
    names: ['volume create'],
    summary: 'Create a volume',
    load: async () => (await import('./create-update.ts')).VOLUME_CREATE,
  },
  {
    names: ['volume inspect'],
    summary: 'Show the details of volumes',
    load: async () => (await import('./list-inspect.ts')).VOLUME_INSPECT,
  },
  {
    names: ['volume rm', 'volume remove'],
    summary: 'Remove volumes',
    load: async () => (await import('./rm.ts')).VOLUME_REMOVE,
  },
  {
    names: ['volume prune'],
    summary: 'Remove unused anonymous volumes',
    load: async () => (await import('./rm.ts')).VOLUME_PRUNE,
  },
  {
    names: ['volume update'],
    summary: 'Change the availability of a cluster volume',
    load: async () => (await import('./create-update.ts')).VOLUME_UPDATE,
  },
]
