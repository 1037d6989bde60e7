import type { Entry } from '../../command/command.ts'

export const BUILD_ENTRIES: readonly Entry[] = [
  {
    names: ['image build', 'build', 'builder build', 'buildx build', 'buildx b'],
    summary: 'Build an image from a Dockerfile',
    load: async () => (await import('./build.ts')).IMAGE_BUILD,
  },
]
