/** What roles below admin see of objects. Views name the fields to keep, so a new field is hidden until it is added. */

import { parseFilters } from '../convert/filters.ts'
import { Query } from '../server/query.ts'

export type View = (value: unknown) => unknown
type Fields = Readonly<Record<string, unknown>>

/** Labels that Docker's clients set and need. Others may hold credentials, such as those of basic authentication. */
const VISIBLE_LABEL = /^com\.docker\.(stack\.(namespace|image)|swarm\.[a-z.]+|compose\.(project|service))$/
const EVENT_ATTRIBUTE = new RegExp(
  '^(name|image|type|container|driver|exitCode|signal|execID|node\\.(id|name)|' +
    '(replicas|updatestate|state|availability|role|image)\\.(old|new))$',
)

/** @param whole fields that are kept as they are, separated by spaces @param parts fields with a view of their own */
function keep(whole: string, parts: Readonly<Record<string, View>> = {}): View {
  const names = whole.split(' ')
  return value => {
    if (typeof value !== 'object' || value === null) return value
    const kept: Record<string, unknown> = {}
    for (const name of names) kept[name] = (value as Fields)[name]
    for (const [name, view] of Object.entries(parts)) kept[name] = view((value as Fields)[name])
    return kept
  }
}

function keysLike(...patterns: readonly RegExp[]): View {
  return value =>
    typeof value === 'object' && value !== null
      ? Object.fromEntries(Object.entries(value).filter(([key]) => patterns.some(pattern => pattern.test(key))))
      : value
}

function each(view: View): View {
  return value => (Array.isArray(value) ? value.map(item => view(item)) : undefined)
}

const Labels = keysLike(VISIBLE_LABEL)
const META = 'ID Version CreatedAt UpdatedAt'
const TASK_SPEC = keep('Resources RestartPolicy Placement ForceUpdate Runtime', {
  ContainerSpec: keep('Image TTY Secrets Configs', { Labels }),
})
const SERVICE_SPEC = keep('Name Mode UpdateConfig RollbackConfig EndpointSpec', { Labels, TaskTemplate: TASK_SPEC })
const OUTCOME = keep('State StartedAt EndedAt Reason Service TaskID')

export const SERVICE = keep(`${META} Endpoint UpdateStatus ServiceStatus JobStatus`, {
  Rollout: OUTCOME,
  Spec: SERVICE_SPEC,
  PreviousSpec: SERVICE_SPEC,
})
export const TASK = keep(`${META} Name ServiceID Slot NodeID Status DesiredState JobIteration`, {
  Labels,
  Spec: TASK_SPEC,
})
export const NODE = keep(`${META} Spec Description Status ManagerStatus`)
export const SECRET_OR_CONFIG = keep(`${META} OutdatedServices`, { Spec: keep('Name', { Labels }) })
export const NETWORK = keep('Name Id Created Scope Driver EnableIPv4 EnableIPv6 Internal Attachable Ingress', {
  Labels,
  IPAM: keep('Driver Config'),
})
export const LISTED_CONTAINER = keep('Id Names Image ImageID Created State Status Ports SizeRw SizeRootFs', { Labels })
export const CONTAINER = keep('Id Name Created Image RestartCount Platform', {
  State: keep('Status Running Paused Restarting OOMKilled Dead ExitCode StartedAt FinishedAt', {
    Health: keep('Status FailingStreak'),
  }),
  Config: keep('Hostname Image Tty', { Labels }),
  NetworkSettings: keep('Ports'),
})
export const INFO = keep(
  'ID Name ServerVersion NCPU MemTotal KernelVersion OperatingSystem OSType Architecture SystemTime ' +
    'Containers ContainersRunning ContainersPaused ContainersStopped Images',
  {
    Swarm: keep('NodeID NodeAddr LocalNodeState ControlAvailable Error RemoteManagers Nodes Managers', {
      Cluster: keep(`${META} TLSInfo RootRotationInProgress`),
    }),
  },
)

export const STACK = keep('Name Services Revision UpdatedAt RunningTasks DesiredTasks', {
  Revisions: each(
    keep('Number CreatedAt Client Message RollbackTo Unconfirmed Unapproved Person Rotations IsRotation', {
      Commit: keep('ID Subject'),
      Origin: keep('Commit Subject Modified Person'),
      Outcome: OUTCOME,
    }),
  ),
})
export const STACK_DIFF = keep('Name From To', {
  Changes: each(keep('Kind Name Action', { Fields: each(fieldChange) })),
})

/**
 * Filters one changed field of a stack diff. Only the image and the replica count keep their values. Other fields keep
 * just their path, cut off before user-chosen keys such as variable names.
 */
function fieldChange(value: unknown): unknown {
  const path = String((value as Fields)['Path'])
  if (path === 'TaskTemplate.ContainerSpec.Image' || path === 'Mode.Replicated.Replicas') return value
  return { Path: /^(TaskTemplate\.(ContainerSpec\.)?)?[\w ]+/.exec(path)?.[0] ?? '' }
}

export const DEPLOYER_INFO = keep('Name ServerVersion OSType Architecture', {
  Swarm: keep('NodeID NodeAddr LocalNodeState ControlAvailable Error Nodes Managers'),
})
/** What a deployer sees of its own tasks' containers. Host paths are omitted. */
export const DEPLOYER_CONTAINER = keep('Id Name Created Image RestartCount State Config', {
  Mounts: mounts => (Array.isArray(mounts) ? mounts.map(keep('Type Name Destination RW')) : mounts),
})

/** The action of an exec has its command after a colon. */
const withoutCommand: View = action => (typeof action === 'string' ? action.replace(/^(exec_\w+):.*/s, '$1') : action)
const EVENT = keep('Type scope time timeNano id from', {
  Action: withoutCommand,
  status: withoutCommand,
  Actor: keep('ID', { Attributes: keysLike(EVENT_ATTRIBUTE, VISIBLE_LABEL) }),
})

const EVENT_TYPES = new Set<unknown>(['container', 'service', 'node', 'network', 'secret', 'config', 'daemon'])

/** Filters an event. Drops image, volume and plugin events, which would reveal those objects' names. */
export function event(value: unknown): unknown {
  const { Type, Action, Actor } = value as Fields
  if (Type !== 'audit') return EVENT_TYPES.has(Type) ? EVENT(value) : undefined
  return isAboutHidden(Action) ? { ...(value as Fields), Actor: { ...(Actor as Fields), ID: '' } } : value
}

export function auditEntry(value: unknown): unknown {
  return isAboutHidden((value as Fields)['Action']) ? { ...(value as Fields), Object: '' } : value
}

/**
 * Whether an audit entry concerns a kind of object whose names are hidden from roles below admin.
 * @param action a name such as "volume create", or the route of a refused read
 */
function isAboutHidden(action: unknown): boolean {
  return /^(volume|image|plugin|machine) |\/(volumes|images|plugins|distribution|backups)\b/.test(String(action))
}

/**
 * The first filter on a field that views hide, without its value. Filters run before views, so such a filter would let
 * a role below admin confirm guesses of hidden values.
 */
export function hiddenFilter(query: Query): string | undefined {
  for (const [name, values] of Object.entries(parseFilters(query.text('filters'))))
    for (const value of values) {
      const [key = ''] = value.split('=', 1)
      if ((name === 'label' || name === 'label!') && !VISIBLE_LABEL.test(key)) return `${name}=${key}`
      if (name === 'annotation' || name === 'volume') return name
      if (name === 'event' && /^exec_\w+:/.test(value)) return 'event with a command'
    }
  return undefined
}

/** Turns off the `details` of log lines, which contain environment values and labels. */
export function withoutDetails(query: Query): Query {
  return withDetails(query, '0')
}

/** Limits log `details` to the service, task and node ids, which clients need to name each line's source. */
export function withContextOnly(query: Query): Query {
  return withDetails(query, 'context')
}

function withDetails(query: Query, value: string): Query {
  if (!query.flag('details')) return query
  const params = new URLSearchParams(query.toString())
  params.set('details', value)
  return new Query(params.toString())
}
