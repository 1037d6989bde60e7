import type { Entry } from '../../command/command.ts'

export const SWARM_ENTRIES: readonly Entry[] = [
  {
    names: ['swarm adopt'],
    summary: 'Move a running Docker Swarm to Shoal on the same hosts, stack by stack',
    load: async () => (await import('./adopt.ts')).SWARM_ADOPT,
  },
  {
    names: ['swarm announce'],
    summary: 'Reconnect this node to the swarm after IP addresses changed',
    load: async () => (await import('./announce.ts')).SWARM_ANNOUNCE,
  },
  {
    names: ['swarm backup'],
    summary: "Save only the managers' state to an encrypted file",
    load: async () => (await import('./backup.ts')).SWARM_BACKUP,
  },
  {
    names: ['swarm ca'],
    summary: 'Show or rotate the root CA certificate',
    load: async () => (await import('./ca.ts')).SWARM_CA,
  },
  {
    names: ['swarm init'],
    summary: 'Initialize a swarm with this host as its first manager',
    load: async () => (await import('./init.ts')).SWARM_INIT,
  },
  {
    names: ['swarm join'],
    summary: 'Join a swarm as a worker or manager',
    load: async () => (await import('./membership.ts')).SWARM_JOIN,
  },
  {
    names: ['swarm join-token'],
    summary: 'Show or rotate the join token for workers or managers',
    load: async () => (await import('./membership.ts')).SWARM_JOIN_TOKEN,
  },
  {
    names: ['swarm leave'],
    summary: 'Leave the swarm',
    load: async () => (await import('./membership.ts')).SWARM_LEAVE,
  },
  {
    names: ['swarm recover'],
    summary: 'Recover a swarm that lost its quorum from the manager with the newest log',
    load: async () => (await import('./recover.ts')).SWARM_RECOVER,
  },
  {
    names: ['swarm restore'],
    summary: 'Restore a swarm from a backup, with this node as its only manager',
    load: async () => (await import('./restore.ts')).SWARM_RESTORE,
  },
  {
    names: ['swarm unlock'],
    summary: 'Unlock this manager with the unlock key',
    load: async () => (await import('./unlock.ts')).SWARM_UNLOCK,
  },
  {
    names: ['swarm unlock-key'],
    summary: 'Show or rotate the unlock key',
    load: async () => (await import('./unlock.ts')).SWARM_UNLOCK_KEY,
  },
  {
    names: ['swarm update'],
    summary: 'Update the settings of the swarm',
    load: async () => (await import('./update.ts')).SWARM_UPDATE,
  },
  {
    names: ['swarm verify'],
    summary: 'Verify a backup and display what it contains',
    load: async () => (await import('./backup.ts')).SWARM_VERIFY,
  },
]
