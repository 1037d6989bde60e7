import type { Entry } from '../../command/command.ts'

export const VOLUME_ENTRIES: readonly Entry[] = [
  {
    names: ['volume ls', 'volume list'],
    summary: 'List volumes',
    load: async () => (await import('./list.ts')).VOLUME_LIST,
  },
  {
    names: ['volume create'],
    summary: 'Create a volume',
    load: async () => (await import('./create.ts')).VOLUME_CREATE,
  },
  {
    names: ['volume cp'],
    summary: 'Copy files into or out of a volume on any node',
    load: async () => (await import('../../../features/volumes/cli/copy.ts')).VOLUME_COPY,
  },
  {
    names: ['volume inspect'],
    summary: 'Show the details of volumes',
    load: async () => (await import('./inspect.ts')).VOLUME_INSPECT,
  },
  {
    names: ['volume rm', 'volume remove'],
    summary: 'Remove volumes',
    load: async () => (await import('./rm.ts')).VOLUME_REMOVE,
  },
  {
    names: ['volume prune'],
    summary: 'Remove unused anonymous volumes',
    load: async () => (await import('./prune.ts')).VOLUME_PRUNE,
  },
  {
    names: ['volume status'],
    summary: "Show on which nodes the data of services' volumes lies, with copies and problems",
    load: async () => (await import('../../../features/volumes/cli/status.ts')).VOLUME_STATUS,
  },
  {
    names: ['volume move'],
    summary: 'Move a volume with its services to another node, or continue from a copy',
    load: async () => (await import('../../../features/volumes/cli/move.ts')).VOLUME_MOVE,
  },
  {
    names: ['volume use'],
    summary: 'Choose the data that services get for a volume, or bring back a removed one',
    load: async () => (await import('../../../features/volumes/cli/use.ts')).VOLUME_USE,
  },
  {
    names: ['volume follow'],
    summary: 'Make the volumes of existing services sticky, without a restart',
    load: async () => (await import('../../../features/volumes/cli/follow.ts')).VOLUME_FOLLOW,
  },
  {
    names: ['volume backup'],
    summary: 'Save a volume of the swarm in an encrypted repository',
    load: async () => (await import('../../../features/volumes/cli/backup.ts')).VOLUME_BACKUP,
  },
  {
    names: ['volume backups'],
    summary: 'List the backups in a repository',
    load: async () => (await import('../../../features/volumes/cli/backups.ts')).VOLUME_BACKUPS,
  },
  {
    names: ['volume backup-status'],
    summary: 'Show the last and the next backup of each volume',
    load: async () => (await import('../../../features/volumes/cli/backup-status.ts')).VOLUME_BACKUP_STATUS,
  },
  {
    names: ['volume restore'],
    summary: 'Restore a volume of the swarm from a backup',
    load: async () => (await import('../../../features/volumes/cli/restore.ts')).VOLUME_RESTORE,
  },
  {
    names: ['volume update'],
    summary: 'Change the availability of a cluster volume',
    load: async () => (await import('./update.ts')).VOLUME_UPDATE,
  },
]
