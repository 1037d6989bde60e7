import { count, decimal, duration, integer, size, text, toggle, type Flag } from '../command/flag.ts'
import { commandWords } from '../container/values.ts'

/** A flag with a single value, and its path in the service spec. */
export type ValueFlag = readonly [name: string, path: string, flag: Flag]

const CONTAINER = 'TaskTemplate.ContainerSpec'
const LIMITS = 'TaskTemplate.Resources.Limits'
const RESERVATIONS = 'TaskTemplate.Resources.Reservations'

/** Single-value flags that `service create` and `service update` have in common. */
export const VALUE_FLAGS: readonly ValueFlag[] = [
  [
    'endpoint-mode',
    'EndpointSpec.Mode',
    text('Endpoint mode: vip (virtual IP) or dnsrr (DNS round-robin) (default vip)'),
  ],
  ['entrypoint', `${CONTAINER}.Command`, words("Program to run instead of the image's ENTRYPOINT")],
  [
    'health-cmd',
    `${CONTAINER}.Healthcheck.Test`,
    healthCommand('Health check command; a task is unhealthy while it fails'),
  ],
  ['health-interval', `${CONTAINER}.Healthcheck.Interval`, duration('Time between health checks (default 30s)')],
  [
    'health-retries',
    `${CONTAINER}.Healthcheck.Retries`,
    integer('Consecutive failures that make a task unhealthy (default 3)'),
  ],
  [
    'health-start-interval',
    `${CONTAINER}.Healthcheck.StartInterval`,
    duration('Time between health checks during the start period (default 5s)'),
  ],
  [
    'health-start-period',
    `${CONTAINER}.Healthcheck.StartPeriod`,
    duration('Start period, in which failed health checks do not count (default 0s)'),
  ],
  [
    'health-timeout',
    `${CONTAINER}.Healthcheck.Timeout`,
    duration('Time limit for a single health check (default 30s)'),
  ],
  ['hostname', `${CONTAINER}.Hostname`, text('Host name of the containers')],
  [
    'init',
    `${CONTAINER}.Init`,
    toggle('Run an init in each container that forwards signals and reaps zombie processes'),
  ],
  ['isolation', `${CONTAINER}.Isolation`, text('Accepted for compatibility: isolation modes are for Windows')],
  ['limit-cpu', `${LIMITS}.NanoCPUs`, cpus('CPU limit of each task, such as 0.5')],
  ['limit-memory', `${LIMITS}.MemoryBytes`, size('Memory limit of each task, such as 512m')],
  ['limit-pids', `${LIMITS}.Pids`, integer('Maximum number of processes of each task; 0 for unlimited')],
  [
    'log-driver',
    'TaskTemplate.LogDriver.Name',
    text('Log driver: json-file, local, journald, syslog, fluentd, gelf, otlp or none'),
  ],
  [
    'oom-score-adj',
    `${CONTAINER}.OomScoreAdj`,
    integer('OOM score adjustment, from -1000 (killed last) to 1000 (killed first)'),
  ],
  ['read-only', `${CONTAINER}.ReadOnly`, toggle("Mount the containers' root filesystem read-only")],
  [
    'replicas-max-per-node',
    'TaskTemplate.Placement.MaxReplicas',
    count('Maximum number of tasks per node; 0 for unlimited'),
  ],
  ['reserve-cpu', `${RESERVATIONS}.NanoCPUs`, cpus('CPUs to reserve on the node for each task, such as 0.5')],
  ['reserve-memory', `${RESERVATIONS}.MemoryBytes`, size('Memory to reserve on the node for each task, such as 256m')],
  [
    'restart-condition',
    'TaskTemplate.RestartPolicy.Condition',
    text('When to restart tasks that exit: none, on-failure or any (default any)'),
  ],
  [
    'restart-delay',
    'TaskTemplate.RestartPolicy.Delay',
    duration('Wait this long before restarting a task (default 5s)'),
  ],
  [
    'restart-max-attempts',
    'TaskTemplate.RestartPolicy.MaxAttempts',
    count('Maximum number of restarts within the restart window; 0 for unlimited'),
  ],
  ['restart-window', 'TaskTemplate.RestartPolicy.Window', duration('Time window in which restarts count as attempts')],
  ...rolloutFlags('rollback', 'RollbackConfig'),
  [
    'stop-grace-period',
    `${CONTAINER}.StopGracePeriod`,
    duration('Wait this long for a container to stop before killing it (default 10s)'),
  ],
  ['stop-signal', `${CONTAINER}.StopSignal`, text('Signal that stops the containers, such as SIGINT')],
  ['tty', `${CONTAINER}.TTY`, toggle('Allocate a terminal (pseudo-TTY)', { short: 't' })],
  ...rolloutFlags('update', 'UpdateConfig'),
  ['user', `${CONTAINER}.User`, text('User to run as: NAME|UID[:GROUP|GID]', { short: 'u' })],
  ['workdir', `${CONTAINER}.Dir`, text('Working directory in the containers', { short: 'w' })],
]

/**
 * Defaults for a section of the spec, added when a flag with its prefix (such as `--restart-*`) is first used, as in
 * the docker CLI.
 */
export const GROUP_DEFAULTS: readonly (readonly [prefix: string, path: string, defaults: object])[] = [
  ['restart-', 'TaskTemplate.RestartPolicy', { Condition: 'any', Delay: 5e9, MaxAttempts: 0 }],
  ...(['update', 'rollback'] as const).map(
    name =>
      [
        `${name}-`,
        name === 'update' ? 'UpdateConfig' : 'RollbackConfig',
        { Parallelism: 1, FailureAction: 'pause', Monitor: 5e9, MaxFailureRatio: 0, Order: 'stop-first' },
      ] as const,
  ),
]

function rolloutFlags(name: 'update' | 'rollback', path: string): readonly ValueFlag[] {
  const [what, act] = name === 'update' ? ['an update', 'update'] : ['a rollback', 'roll back']
  const actions = name === 'update' ? 'pause, continue or rollback' : 'pause or continue'
  return [
    [`${name}-delay`, `${path}.Delay`, duration(`Wait this long between the steps of ${what} (default 0s)`)],
    [`${name}-failure-action`, `${path}.FailureAction`, text(`Action when ${what} fails: ${actions} (default pause)`)],
    [
      `${name}-max-failure-ratio`,
      `${path}.MaxFailureRatio`,
      decimal(`Ratio of tasks that may fail during ${what}, from 0 to 1 (default 0)`, { value: 'float' }),
    ],
    [`${name}-monitor`, `${path}.Monitor`, duration('Monitor each new task for failures this long (default 5s)')],
    [
      `${name}-order`,
      `${path}.Order`,
      text('Order of task replacement: stop-first or start-first (default stop-first)'),
    ],
    [
      `${name}-parallelism`,
      `${path}.Parallelism`,
      count(`Maximum number of tasks to ${act} at once; 0 for all (default 1)`),
    ],
  ]
}

/** CPUs in billionths, the unit of the API. */
function cpus(help: string): Flag<number | undefined> {
  const flag = decimal(help)
  return {
    ...flag,
    read: (given, before) => {
      const number = flag.read(given, before)
      return number === undefined || number < 0 ? undefined : Math.round(number * 1e9)
    },
  }
}

/** A command line, split as a shell does it. */
export function words(help: string): Flag<readonly string[] | undefined> {
  return { value: 'command', help, initial: undefined, read: commandWords, rule: 'a command' }
}

function healthCommand(help: string): Flag<readonly string[] | undefined> {
  return { ...text(help), initial: undefined, read: given => ['CMD-SHELL', given] }
}
