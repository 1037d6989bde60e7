import type { Entry } from '../../command/command.ts'

export const NODE_ENTRIES: readonly Entry[] = [
  {
    names: ['node demote'],
    summary: 'Demote managers to workers',
    load: async () => (await import('./update.ts')).NODE_DEMOTE,
  },
  {
    names: ['node drain'],
    summary: 'Move all tasks off a node, and wait until they have left',
    load: async () => (await import('./update.ts')).NODE_DRAIN,
  },
  {
    names: ['node inspect'],
    summary: 'Show the details of nodes',
    load: async () => (await import('./list-inspect.ts')).NODE_INSPECT,
  },
  {
    names: ['node ls', 'node list'],
    summary: 'List the nodes of the swarm',
    load: async () => (await import('./list-inspect.ts')).NODE_LIST,
  },
  {
    names: ['node promote'],
    summary: 'Promote workers to managers',
    load: async () => (await import('./update.ts')).NODE_PROMOTE,
  },
  {
    names: ['node ps'],
    summary: 'List the tasks of nodes (default: this node)',
    load: async () => (await import('./tasks.ts')).NODE_PS,
  },
  {
    names: ['node rm', 'node remove'],
    summary: 'Remove nodes from the swarm',
    load: async () => (await import('./remove.ts')).NODE_REMOVE,
  },
  {
    names: ['node update'],
    summary: 'Update the role, availability or labels of a node',
    load: async () => (await import('./update.ts')).NODE_UPDATE,
  },
]
