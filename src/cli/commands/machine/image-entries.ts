import type { Entry } from '../../command/command.ts'

export const MACHINE_IMAGE_ENTRIES: readonly Entry[] = [
  {
    names: ['machine images'],
    summary: 'List the images that were pushed to a cluster',
    load: async () => (await import('./push.ts')).MACHINE_IMAGES,
  },
  {
    names: ['machine push'],
    summary: 'Send local images to a cluster, without a registry',
    load: async () => (await import('./push.ts')).MACHINE_PUSH,
  },
  {
    names: ['machine rmi'],
    summary: 'Remove pushed images from a cluster',
    load: async () => (await import('./push.ts')).MACHINE_RMI,
  },
]
