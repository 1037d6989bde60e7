import type { Entry } from '../../../cli/command/command.ts'

export const VOLUME_DATA_ENTRIES: readonly Entry[] = [
  {
    names: ['volume cp'],
    summary: 'Copy files into or out of a volume on any node',
    load: async () => (await import('./copy.ts')).VOLUME_COPY,
  },
  {
    names: ['volume status'],
    summary: "Show the nodes, copies and problems of services' volumes",
    load: async () => (await import('./status.ts')).VOLUME_STATUS,
  },
  {
    names: ['volume move'],
    summary: 'Move a volume with its services to another node, or fail over to a copy',
    load: async () => (await import('./move.ts')).VOLUME_MOVE,
  },
  {
    names: ['volume use'],
    summary: 'Choose the data that services get for a volume, or bring back a removed one',
    load: async () => (await import('./use.ts')).VOLUME_USE,
  },
  {
    names: ['volume follow'],
    summary: 'Keep existing services on the nodes with their data (sticky volumes), without a restart',
    load: async () => (await import('./follow.ts')).VOLUME_FOLLOW,
  },
  {
    names: ['volume backup'],
    summary: 'Back up a single volume now, without its services',
    load: async () => (await import('./backup.ts')).VOLUME_BACKUP,
  },
  {
    names: ['volume backups'],
    summary: 'List the backups in a repository',
    load: async () => (await import('./backups.ts')).VOLUME_BACKUPS,
  },
  {
    names: ['volume backup-status'],
    summary: 'Show the last and the next backup of each volume',
    load: async () => (await import('./backup-status.ts')).VOLUME_BACKUP_STATUS,
  },
  {
    names: ['volume restore'],
    summary: 'Restore a volume of the swarm from a backup',
    load: async () => (await import('./restore.ts')).VOLUME_RESTORE,
  },
]
