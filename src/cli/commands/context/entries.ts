import type { Entry } from '../../command/command.ts'

export const CONTEXT_ENTRIES: readonly Entry[] = [
  {
    names: ['context create'],
    summary: 'Create a context: a name for the address of a daemon',
    load: async () => (await import('./create.ts')).CONTEXT_CREATE,
  },
  {
    names: ['context export'],
    summary: 'Export a context with its certificates to a tar archive',
    load: async () => (await import('./archive.ts')).CONTEXT_EXPORT,
  },
  {
    names: ['context import'],
    summary: 'Import a context from a tar archive',
    load: async () => (await import('./archive.ts')).CONTEXT_IMPORT,
  },
  {
    names: ['context inspect'],
    summary: 'Show the details of contexts (default: the current one)',
    load: async () => (await import('./list-inspect.ts')).CONTEXT_INSPECT,
  },
  {
    names: ['context ls', 'context list'],
    summary: 'List contexts',
    load: async () => (await import('./list-inspect.ts')).CONTEXT_LIST,
  },
  {
    names: ['context rm', 'context remove'],
    summary: 'Remove contexts',
    load: async () => (await import('./remove.ts')).CONTEXT_REMOVE,
  },
  {
    names: ['context show'],
    summary: 'Print the name of the current context',
    load: async () => (await import('./current.ts')).CONTEXT_SHOW,
  },
  {
    names: ['context update'],
    summary: 'Update a context',
    load: async () => (await import('./create.ts')).CONTEXT_UPDATE,
  },
  {
    names: ['context use'],
    summary: 'Set the current context',
    load: async () => (await import('./current.ts')).CONTEXT_USE,
  },
]
