import type { Entry } from '../../../cli/command/command.ts'

export const IMAGE_UPDATE_ENTRIES: readonly Entry[] = [
  {
    names: ['service updates'],
    summary: 'List the services with the label shoal.update, and their newer images',
    load: async () => (await import('./updates.ts')).SERVICE_UPDATES,
  },
]
