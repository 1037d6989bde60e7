import type { Entry } from '../../command/command.ts'

export const INGRESS_ENTRIES: readonly Entry[] = [
  {
    names: ['ingress check'],
    summary: 'Explain why names do not answer over HTTP or HTTPS (exit status 1 if something is wrong)',
    load: async () => (await import('./check.ts')).INGRESS_CHECK,
  },
  {
    names: ['ingress inspect'],
    summary: 'Show routes, certificate and problems of a host name as JSON',
    load: async () => (await import('./inspect.ts')).INGRESS_INSPECT,
  },
  {
    names: ['ingress ls', 'ingress list'],
    summary: 'List the host names and paths that the HTTP ingress serves',
    load: async () => (await import('./list.ts')).INGRESS_LIST,
  },
]
