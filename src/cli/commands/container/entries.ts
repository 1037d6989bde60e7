import type { Entry } from '../../command/command.ts'

export const CONTAINER_ENTRIES: readonly Entry[] = [
  {
    names: ['container attach', 'attach'],
    summary: "Attach the terminal to a running container's input and output",
    load: async () => (await import('./start-attach.ts')).CONTAINER_ATTACH,
  },
  {
    names: ['container commit', 'commit'],
    summary: "Create an image from a container's changes",
    load: async () => (await import('./change/commit.ts')).CONTAINER_COMMIT,
  },
  {
    names: ['container cp', 'cp'],
    summary: 'Copy files between a container and this host',
    load: async () => (await import('./copy.ts')).CONTAINER_COPY,
  },
  {
    names: ['container create', 'create'],
    summary: 'Create a container without starting it',
    load: async () => (await import('./create-run.ts')).CONTAINER_CREATE,
  },
  {
    names: ['container diff', 'diff'],
    summary: 'List the files that a container added (A), changed (C) and deleted (D)',
    load: async () => (await import('./inspect.ts')).CONTAINER_DIFF,
  },
  {
    names: ['container exec', 'exec'],
    summary: 'Run a command in a running container',
    load: async () => (await import('./exec.ts')).CONTAINER_EXEC,
  },
  {
    names: ['container export', 'export'],
    summary: "Export a container's filesystem as a tar archive",
    load: async () => (await import('./export.ts')).CONTAINER_EXPORT,
  },
  {
    names: ['container inspect'],
    summary: 'Show the details of containers',
    load: async () => (await import('./inspect.ts')).CONTAINER_INSPECT,
  },
  {
    names: ['inspect'],
    summary: 'Show the details of containers, images and other objects',
    load: async () => (await import('./inspect.ts')).INSPECT,
  },
  {
    names: ['container kill', 'kill'],
    summary: 'Kill running containers, or send them a signal',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_KILL,
  },
  {
    names: ['container logs', 'logs'],
    summary: 'Print the logs of a container',
    load: async () => (await import('./logs.ts')).CONTAINER_LOGS,
  },
  {
    names: ['container ls', 'container list', 'container ps', 'ps'],
    summary: 'List containers',
    load: async () => (await import('./list.ts')).CONTAINER_LIST,
  },
  {
    names: ['container pause', 'pause'],
    summary: 'Pause the processes of containers',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_PAUSE,
  },
  {
    names: ['container port', 'port'],
    summary: 'List the published ports of a container',
    load: async () => (await import('./inspect.ts')).CONTAINER_PORT,
  },
  {
    names: ['container prune'],
    summary: 'Remove all stopped containers',
    load: async () => (await import('./change/remove.ts')).CONTAINER_PRUNE,
  },
  {
    names: ['container rename', 'rename'],
    summary: 'Rename a container',
    load: async () => (await import('./change/update.ts')).CONTAINER_RENAME,
  },
  {
    names: ['container restart', 'restart'],
    summary: 'Restart containers',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_RESTART,
  },
  {
    names: ['container rm', 'container remove', 'rm'],
    summary: 'Remove containers',
    load: async () => (await import('./change/remove.ts')).CONTAINER_REMOVE,
  },
  {
    names: ['container run', 'run'],
    summary: 'Create a container from an image and run it',
    load: async () => (await import('./create-run.ts')).CONTAINER_RUN,
  },
  {
    names: ['container start', 'start'],
    summary: 'Start stopped containers',
    load: async () => (await import('./start-attach.ts')).CONTAINER_START,
  },
  {
    names: ['container stats', 'stats'],
    summary: 'Show the resource usage of containers, live',
    load: async () => (await import('./stats.ts')).CONTAINER_STATS,
  },
  {
    names: ['container stop', 'stop'],
    summary: 'Stop running containers',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_STOP,
  },
  {
    names: ['container top', 'top'],
    summary: 'List the processes of a container',
    load: async () => (await import('./top.ts')).CONTAINER_TOP,
  },
  {
    names: ['container unpause', 'unpause'],
    summary: 'Resume paused containers',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_UNPAUSE,
  },
  {
    names: ['container update', 'update'],
    summary: 'Update the resource limits and restart policy of containers',
    load: async () => (await import('./change/update.ts')).CONTAINER_UPDATE,
  },
  {
    names: ['container wait', 'wait'],
    summary: 'Wait until containers stop, then print their exit statuses',
    load: async () => (await import('./change/lifecycle.ts')).CONTAINER_WAIT,
  },
]
