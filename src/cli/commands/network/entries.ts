import type { Entry } from '../../command/command.ts'

export const NETWORK_ENTRIES: readonly Entry[] = [
  {
    names: ['network ls', 'network list'],
    summary: 'List networks',
    load: async () => (await import('./list-inspect.ts')).NETWORK_LIST,
  },
  {
    names: ['network create'],
    summary: 'Create a network',
    load: async () => (await import('./create.ts')).NETWORK_CREATE,
  },
  {
    names: ['network inspect'],
    summary: 'Show the details of networks',
    load: async () => (await import('./list-inspect.ts')).NETWORK_INSPECT,
  },
  {
    names: ['network rm', 'network remove'],
    summary: 'Remove networks',
    load: async () => (await import('./rm.ts')).NETWORK_REMOVE,
  },
  {
    names: ['network connect'],
    summary: 'Connect a container to a network',
    load: async () => (await import('./connect.ts')).NETWORK_CONNECT,
  },
  {
    names: ['network disconnect'],
    summary: 'Disconnect a container from a network',
    load: async () => (await import('./connect.ts')).NETWORK_DISCONNECT,
  },
  {
    names: ['network prune'],
    summary: 'Remove unused networks',
    load: async () => (await import('./rm.ts')).NETWORK_PRUNE,
  },
  {
    names: ['network doctor'],
    summary: 'Diagnose connection problems: the cause, the node and the remedy',
    load: async () => (await import('./doctor.ts')).NETWORK_DOCTOR,
  },
]
