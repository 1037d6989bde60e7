import type { Entry } from '../../command/command.ts'

export const IMAGE_ENTRIES: readonly Entry[] = [
  {
    names: ['image ls', 'image list', 'images'],
    summary: 'List images',
    load: async () => (await import('./list.ts')).IMAGE_LIST,
  },
  {
    names: ['image rm', 'image remove', 'rmi'],
    summary: 'Remove images',
    load: async () => (await import('./rm.ts')).IMAGE_REMOVE,
  },
  {
    names: ['image pull', 'pull'],
    summary: 'Download an image from a registry',
    load: async () => (await import('./pull-push.ts')).IMAGE_PULL,
  },
  {
    names: ['image push', 'push'],
    summary: 'Upload an image to a registry',
    load: async () => (await import('./pull-push.ts')).IMAGE_PUSH,
  },
  {
    names: ['image save', 'save'],
    summary: 'Save images to a tar archive',
    load: async () => (await import('./archive.ts')).IMAGE_SAVE,
  },
  {
    names: ['image load', 'load'],
    summary: 'Load images from a tar archive',
    load: async () => (await import('./archive.ts')).IMAGE_LOAD,
  },
  {
    names: ['image import', 'import'],
    summary: 'Create an image from a tar archive of a filesystem',
    load: async () => (await import('./archive.ts')).IMAGE_IMPORT,
  },
  {
    names: ['image tag', 'tag'],
    summary: 'Create a tag for an image',
    load: async () => (await import('./tag.ts')).IMAGE_TAG,
  },
  {
    names: ['image history', 'history'],
    summary: 'Show the history of an image',
    load: async () => (await import('./inspect.ts')).IMAGE_HISTORY,
  },
  {
    names: ['image inspect'],
    summary: 'Show the details of images',
    load: async () => (await import('./inspect.ts')).IMAGE_INSPECT,
  },
  {
    names: ['image prune'],
    summary: 'Remove unused images',
    load: async () => (await import('./rm.ts')).IMAGE_PRUNE,
  },
]
