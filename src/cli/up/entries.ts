import type { Entry } from '../command/command.ts'

export const UP_ENTRIES: readonly Entry[] = [
  {
    names: ['up'],
    summary: 'Build and deploy the compose.yaml or Dockerfile of this folder',
    load: async () => (await import('./up.ts')).UP,
  },
]
