import type { Entry } from '../../command/command.ts'

export const SYSTEM_ENTRIES: readonly Entry[] = [
  {
    names: ['system df'],
    summary: 'Show disk usage',
    load: async () => (await import('./df.ts')).DISK_USAGE,
  },
  {
    names: ['system events', 'events'],
    summary: 'Stream events from the daemon',
    load: async () => (await import('./events.ts')).EVENTS,
  },
  {
    names: ['system info', 'info'],
    summary: 'Show information about this host and its daemon',
    load: async () => (await import('./info-version.ts')).INFO,
  },
  {
    names: ['system prune'],
    summary: 'Remove unused containers, networks, images and build cache',
    load: async () => (await import('./prune.ts')).SYSTEM_PRUNE,
  },
  {
    names: ['system status', 'status'],
    summary: 'List current troubles, each with its cause and remedy',
    load: async () => (await import('./status.ts')).STATUS,
  },
  {
    names: ['version'],
    summary: 'Show the versions of the client and the daemon',
    load: async () => (await import('./info-version.ts')).VERSIONS,
  },
  {
    names: ['builder prune'],
    summary: 'Remove build cache',
    load: async () => (await import('./prune.ts')).BUILDER_PRUNE,
  },
  {
    names: ['system dial-stdio'],
    summary: "Proxy standard input and output to the daemon's API, for docker -H ssh://…",
    load: async () => (await import('./dial-stdio.ts')).DIAL_STDIO,
  },
]
