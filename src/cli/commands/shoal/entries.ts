import type { Entry } from '../../command/command.ts'

/** Commands that run host programs, shell completion, and hidden internal commands. */
export const SHOAL_ENTRIES: readonly Entry[] = [
  { names: ['daemon'], summary: 'Run the Shoal daemon on this host', load: async () => programOf('daemon') },
  {
    names: ['down'],
    summary: 'Stop the daemon, all containers and the manager of this host',
    load: async () => programOf('down'),
  },
  {
    names: ['demo'],
    summary: 'Run a demo cluster with an example stack on this machine',
    load: async () => programOf('demo'),
  },
  {
    names: ['completion'],
    summary: 'Print the completion script for a shell',
    load: async () => (await import('./completion.ts')).COMPLETION,
  },
  {
    names: ['__names'],
    summary: 'Print names for completion',
    isHidden: true,
    load: async () => (await import('./names.ts')).NAMES,
  },
  {
    names: ['docker-cli-plugin-metadata'],
    summary: 'Print the plugin metadata for the docker CLI',
    isHidden: true,
    load: async () => (await import('./plugin-metadata.ts')).PLUGIN_METADATA,
  },
]

async function programOf(name: 'daemon' | 'down' | 'demo') {
  return (await import('./program.ts')).programCommand(name)
}
