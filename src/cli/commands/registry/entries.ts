import type { Entry } from '../../command/command.ts'

export const REGISTRY_ENTRIES: readonly Entry[] = [
  {
    names: ['login'],
    summary: 'Log in to a registry',
    load: async () => (await import('./login.ts')).LOGIN,
  },
  {
    names: ['logout'],
    summary: 'Log out from a registry',
    load: async () => (await import('./login.ts')).LOGOUT,
  },
  {
    names: ['search'],
    summary: 'Search Docker Hub or another registry for images',
    load: async () => (await import('./search.ts')).SEARCH,
  },
]
