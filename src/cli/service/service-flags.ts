import { count, text, texts, toggle, type Flag, type Flags } from '../command/flag.ts'
import { TAKE_PORTS_FLAG } from '../swarm/confirm-ports.ts'
import { ENV_FLAG, LIST_FLAGS, type ListFlag } from './list-flags.ts'
import { VALUE_FLAGS, words } from './value-flags.ts'

/** Flags of both `service create` and `service update`. */
const COMMON_FLAGS = {
  ...Object.fromEntries(VALUE_FLAGS.map(([name, , flag]) => [name, flag])),
  'cap-add': texts('Add a Linux capability, such as NET_ADMIN, or ALL'),
  'cap-drop': texts('Drop a Linux capability, such as CHOWN, or ALL'),
  'credential-spec': text('Credential spec of a managed service account (Windows only): file://… or config://…', {
    value: 'credential-spec',
  }),
  detach: toggle('Exit immediately instead of waiting until the tasks run', { short: 'd' }),
  'log-opt': texts('Log driver option, such as max-size=10m'),
  'max-concurrent': count('Maximum number of job tasks that run at the same time (default: all)'),
  'no-healthcheck': toggle("Disable the image's HEALTHCHECK"),
  'no-resolve-image': toggle('Do not pin the image to its digest and platforms'),
  quiet: toggle('Do not show progress', { short: 'q' }),
  replicas: count('Number of tasks'),
  'update-pause-after': count("Pause each update after this many new tasks, until 'service resume'; 0 for no pause"),
  'with-registry-auth': toggle('Send your registry credentials to the nodes that pull the image'),
  ...TAKE_PORTS_FLAG,
} satisfies Flags

export const CREATE_FLAGS = {
  ...COMMON_FLAGS,
  ...Object.fromEntries([ENV_FLAG, ...LIST_FLAGS].map(flag => [flag.name, listFlag('Add', flag)])),
  'env-file': texts('Read environment variables from a file, one NAME=VALUE per line'),
  mode: text('Service mode: replicated, global, replicated-job or global-job (default replicated)'),
  name: text('Name of the service'),
}

export const UPDATE_FLAGS = {
  ...COMMON_FLAGS,
  ...Object.fromEntries([ENV_FLAG, ...LIST_FLAGS].flatMap(twins)),
  args: words("Arguments for the service's command"),
  force: toggle('Replace all tasks even if the configuration does not change'),
  image: text('Image of the service: NAME[:TAG]'),
  rollback: toggle('Roll back to the previous configuration'),
}

/** `--mount-add` and `--mount-rm` */
function twins(flag: ListFlag): readonly (readonly [name: string, Flag])[] {
  const [added, removed] = [`${flag.name}-add`, `${flag.name}-rm`]
  const value = ['placement-pref', 'publish'].includes(flag.name) ? flag.value : 'list'
  const { short: _, ...longOnly } = flag
  return [
    [added, listFlag('Add or update', longOnly)],
    [removed, texts(`Remove ${flag.what}${flag.key === undefined ? '' : ` by its ${flag.key}`}`, { value })],
  ]
}

function listFlag(verb: string, { what, form = '', value, short }: Omit<ListFlag, 'path'>): Flag {
  return texts(`${verb} ${what}${form}`, {
    value,
    ...(short === undefined ? {} : { short }),
  })
}
