import type { Entry } from '../../../cli/command/command.ts'

export const BACKUP_ENTRIES: readonly Entry[] = [
  {
    names: ['backup enable'],
    summary: 'Turn on backups of the whole cluster, or change their settings',
    load: async () => (await import('./enable.ts')).BACKUP_ENABLE,
  },
  {
    names: ['backup disable'],
    summary: 'Stop making backups of the cluster, and keep the stored ones',
    load: async () => (await import('./enable.ts')).BACKUP_DISABLE,
  },
  {
    names: ['backup status'],
    summary: 'Show the last backup and test of each stack, and what is left out',
    load: async () => (await import('./status.ts')).BACKUP_STATUS,
  },
  {
    names: ['backup ls', 'backup list'],
    summary: 'List the backups in the repository',
    load: async () => (await import('./status.ts')).BACKUP_LS,
  },
  {
    names: ['backup create'],
    summary: 'Back up the cluster or one stack now',
    load: async () => (await import('./runs.ts')).BACKUP_CREATE,
  },
  {
    names: ['backup test'],
    summary: 'Start each stack from its backup, apart from the real one',
    load: async () => (await import('./runs.ts')).BACKUP_TEST,
  },
  {
    names: ['backup restore'],
    summary: 'Restore everything onto a new cluster, or one stack with its data',
    load: async () => (await import('./runs.ts')).BACKUP_RESTORE,
  },
]
