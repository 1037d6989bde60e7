import type { Entry } from '../../command/command.ts'

export const PLUGIN_ENTRIES: readonly Entry[] = [
  {
    names: ['plugin ls', 'plugin list'],
    summary: 'List plugins',
    load: async () => (await import('./list-inspect.ts')).PLUGIN_LIST,
  },
  {
    names: ['plugin install'],
    summary: 'Install a plugin from a registry, and enable it',
    load: async () => (await import('./install.ts')).PLUGIN_INSTALL,
  },
  {
    names: ['plugin inspect'],
    summary: 'Show the details of plugins',
    load: async () => (await import('./list-inspect.ts')).PLUGIN_INSPECT,
  },
  {
    names: ['plugin enable'],
    summary: 'Start a plugin, now and at each boot',
    load: async () => (await import('./lifecycle.ts')).PLUGIN_ENABLE,
  },
  {
    names: ['plugin disable'],
    summary: 'Stop a plugin',
    load: async () => (await import('./lifecycle.ts')).PLUGIN_DISABLE,
  },
  {
    names: ['plugin set'],
    summary: 'Change the settings of a disabled plugin',
    load: async () => (await import('./lifecycle.ts')).PLUGIN_SET,
  },
  {
    names: ['plugin upgrade'],
    summary: 'Upgrade a disabled plugin, keeping its settings and data',
    load: async () => (await import('./install.ts')).PLUGIN_UPGRADE,
  },
  {
    names: ['plugin create'],
    summary: 'Create a plugin from a folder with config.json and rootfs/',
    load: async () => (await import('./create-push.ts')).PLUGIN_CREATE,
  },
  {
    names: ['plugin push'],
    summary: 'Upload a plugin to a registry',
    load: async () => (await import('./create-push.ts')).PLUGIN_PUSH,
  },
  {
    names: ['plugin rm', 'plugin remove'],
    summary: 'Remove plugins',
    load: async () => (await import('./lifecycle.ts')).PLUGIN_REMOVE,
  },
]
