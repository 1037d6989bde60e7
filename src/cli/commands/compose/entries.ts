import type { Entry } from '../../command/command.ts'

export const COMPOSE_ENTRIES: readonly Entry[] = [
  {
    names: ['compose up'],
    summary: "Build and deploy this folder's stack, as 'shoal up' does",
    load: async () => {
      const { UP, COMPOSE_UP_FLAGS: flags } = await import('../../up/up.ts')
      const note = "Unlike 'shoal up', it builds a service that has both image and build only as pull_policy says."
      return { ...UP, flags, note, examples: ['shoal compose up', 'shoal compose up --build web'] }
    },
  },
  {
    names: ['compose down'],
    summary: "Remove this folder's stack, or some of its services",
    load: async () => (await import('./down.ts')).COMPOSE_DOWN,
  },
  {
    names: ['compose ps'],
    summary: "List the containers of this folder's stack, on all nodes",
    load: async () => (await import('./ps.ts')).COMPOSE_PS,
  },
  {
    names: ['compose logs'],
    summary: "Print the logs of this folder's services",
    load: async () => (await import('./logs.ts')).COMPOSE_LOGS,
  },
  {
    names: ['compose exec'],
    summary: 'Run a command in a running container of a service',
    load: async () => (await import('./exec.ts')).COMPOSE_EXEC,
  },
  {
    names: ['compose run'],
    summary: 'Run a command in a new container of a service',
    load: async () => (await import('./exec.ts')).COMPOSE_RUN,
  },
  {
    names: ['compose restart'],
    summary: 'Replace the containers of services, as in an update',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_RESTART,
  },
  {
    names: ['compose config'],
    summary: "Print this folder's Compose file, merged and with its variables replaced",
    load: async () => (await import('./config.ts')).COMPOSE_CONFIG,
  },
  {
    names: ['compose stop'],
    summary: 'Stop services, and keep their data and settings',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_STOP,
  },
  {
    names: ['compose start'],
    summary: 'Start stopped services',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_START,
  },
  {
    names: ['compose kill'],
    summary: 'Send a signal to the containers of services',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_KILL,
  },
  {
    names: ['compose rm'],
    summary: 'Remove stopped services',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_RM,
  },
  {
    names: ['compose scale'],
    summary: 'Set the number of replicas of services',
    load: async () => (await import('./lifecycle.ts')).COMPOSE_SCALE,
  },
  {
    names: ['compose pull'],
    summary: "Look for newer images, which the next 'up' deploys",
    load: async () => (await import('./images.ts')).COMPOSE_PULL,
  },
  {
    names: ['compose build'],
    summary: 'Build images in the cluster, and deploy nothing',
    load: async () => (await import('./images.ts')).COMPOSE_BUILD,
  },
  {
    names: ['compose push'],
    summary: 'Build images, and push them to their registries',
    load: async () => (await import('./images.ts')).COMPOSE_PUSH,
  },
  {
    names: ['compose cp'],
    summary: 'Copy files between a service and this computer',
    load: async () => (await import('./exec.ts')).COMPOSE_CP,
  },
  {
    names: ['compose top'],
    summary: 'List the processes of services',
    load: async () => (await import('./inspect.ts')).COMPOSE_TOP,
  },
  {
    names: ['compose stats'],
    summary: 'Show the resource usage of services',
    load: async () => (await import('./inspect.ts')).COMPOSE_STATS,
  },
  {
    names: ['compose images'],
    summary: 'List the images that the services run',
    load: async () => (await import('./inspect.ts')).COMPOSE_IMAGES,
  },
  {
    names: ['compose port'],
    summary: 'Print the published port for a port of a service',
    load: async () => (await import('./inspect.ts')).COMPOSE_PORT,
  },
  {
    names: ['compose events'],
    summary: "Print the events of this folder's stack",
    load: async () => (await import('./inspect.ts')).COMPOSE_EVENTS,
  },
  {
    names: ['compose ls'],
    summary: 'List stacks',
    load: async () => (await import('./inspect.ts')).COMPOSE_LS,
  },
  {
    names: ['compose version'],
    summary: 'Print the version',
    load: async () => (await import('./inspect.ts')).COMPOSE_VERSION,
  },
  {
    names: ['compose create'],
    summary: "Deploy services without starting them, as 'up --no-start' does",
    load: async () => {
      const { UP, COMPOSE_UP_FLAGS } = await import('../../up/up.ts')
      const flags = {
        ...COMPOSE_UP_FLAGS,
        'no-start': { ...COMPOSE_UP_FLAGS['no-start'], initial: true, isHidden: true },
      }
      return { ...UP, flags, examples: ['shoal compose create'] }
    },
  },
  {
    names: ['__guard-down'],
    summary: "Fail if this folder's stack is deployed, for 'shoal down'",
    isHidden: true,
    load: async () => (await import('./down.ts')).GUARD_DOWN,
  },
]
