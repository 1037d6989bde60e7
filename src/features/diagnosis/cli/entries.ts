import type { Entry } from '../../../cli/command/command.ts'

export const DIAGNOSIS_ENTRIES: readonly Entry[] = [
  {
    names: ['service why'],
    summary: 'Say why a service is slow or failing, with its response times, CPU and memory',
    load: async () => (await import('./why.ts')).SERVICE_WHY,
  },
]
