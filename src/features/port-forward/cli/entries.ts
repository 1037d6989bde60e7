import type { Entry } from '../../../cli/command/command.ts'

export const PORT_FORWARD_ENTRIES: readonly Entry[] = [
  {
    names: ['service port-forward'],
    summary: 'Forward local ports to TCP ports of a service, which need not be published',
    load: async () => (await import('./port-forward.ts')).SERVICE_PORT_FORWARD,
  },
]
