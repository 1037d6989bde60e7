/** Formats the plan of `shoal up` with Compose keys. Hides most values, because plans end up in CI logs. */
import type { StackChange, StackFieldChange, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import type { PortProtocol } from '../../api/generated/specs.ts'
import { hostIpsOf } from '../../api/swarm/host/endpoint-options.ts'
import { HOLD_MS } from '../../api/swarm/http/held-requests.ts'
import { BESIDE_LABEL } from '../../api/swarm/labels/beside.ts'
import {
  COMPOSE_SERVICE_LABEL,
  FOLDER_VERSION_LABEL,
  HELD_REPLICAS_LABEL,
  STOPPED_LABEL,
} from '../../api/swarm/stack.ts'
import { HOST_LABEL } from '../../features/removed-services/model.ts'
import { isStopped } from '../service/stopped.ts'
import { fieldLines, formatChanges } from '../stack/show-changes.ts'

type Spec = ServiceSpec | undefined | null

/** Formatters for the keys whose values are shown in Compose syntax, which needs the whole service spec. */
const VALUE_FORMATTERS: Readonly<Record<string, (spec: Spec) => string>> = {
  Image: spec => (spec?.TaskTemplate?.ContainerSpec?.Image ?? '').replace(/(?<=@sha256:\w{12})\w+$/, ''),
  ports: portsOf,
  volumes: spec =>
    (spec?.TaskTemplate?.ContainerSpec?.Mounts ?? [])
      .map(({ Source = '', Target, ReadOnly }) => [Source.replace(/@.*/, ''), Target, ReadOnly && 'ro'])
      .map(parts => parts.filter(Boolean).join(':'))
      .join(', '),
  secrets: spec => (spec?.TaskTemplate?.ContainerSpec?.Secrets ?? []).map(({ SecretName }) => SecretName).join(', '),
  configs: spec => (spec?.TaskTemplate?.ContainerSpec?.Configs ?? []).map(({ ConfigName }) => ConfigName).join(', '),
  restart: spec => {
    const { Condition = 'any', MaxAttempts } = spec?.TaskTemplate?.RestartPolicy ?? {}
    return { any: 'always', none: 'no' }[Condition] ?? `on-failure${MaxAttempts ? `:${MaxAttempts}` : ''}`
  },
}

const CONTAINER = 'TaskTemplate.ContainerSpec.'
/** Maps prefixes of API field paths to Compose keys. The first match wins, and the rest of the path is appended. */
const COMPOSE_KEYS: readonly (readonly [path: string, key: string])[] = [
  [`${CONTAINER}Image`, 'Image'],
  ['Labels."com.docker.stack.image"', 'Image'],
  ['Labels."shoal.depends-on"', 'depends_on'],
  [`${CONTAINER}Env`, 'environment'],
  [`${CONTAINER}Args`, 'command'],
  [`${CONTAINER}Command`, 'entrypoint'],
  [`${CONTAINER}Dir`, 'working_dir'],
  [`${CONTAINER}Mounts`, 'volumes'],
  [`${CONTAINER}Hosts`, 'extra_hosts'],
  [`${CONTAINER}Groups`, 'group_add'],
  [`${CONTAINER}OpenStdin`, 'stdin_open'],
  [`${CONTAINER}CapabilityAdd`, 'cap_add'],
  [`${CONTAINER}CapabilityDrop`, 'cap_drop'],
  [`${CONTAINER}DNSConfig`, 'dns'],
  [`${CONTAINER}HostConfig.HostIps`, 'ports'],
  [`${CONTAINER}HostConfig.ExposedPorts`, 'expose'],
  [`${CONTAINER}HostConfig.`, ''],
  [CONTAINER, ''],
  ['TaskTemplate.RestartPolicy.Condition', 'restart'],
  ['TaskTemplate.RestartPolicy.MaxAttempts', 'restart'],
  ['TaskTemplate.LogDriver', 'logging'],
  ['TaskTemplate.Networks', 'networks'],
  ['TaskTemplate.', 'deploy.'],
  ['EndpointSpec.Ports', 'ports'],
  ['EndpointSpec.Mode', 'deploy.endpoint_mode'],
  ['Mode.Replicated.', 'deploy.'],
  ['', 'deploy.'],
]
/** Keys whose values are safe to print: they hold no application text, and so no passwords. */
const NON_SECRET_KEYS =
  /^(depends_on|networks|expose|init|read_only|user|working_dir|cap_\w+|secrets|configs|stop_\w+|deploy\.(?!labels))/
/** Maps with user-chosen keys, which must not be converted to snake case. */
const USER_MAP_KEYS = /^(environment|labels|deploy\.labels|sysctls)$/
const ROUTE_LABEL = /^(shoal\.http|traefik\.http\.routers)(\.|$)/
const KEYS_SHOWN_ON_CREATE = ['Image', 'ports', 'deploy.replicas']

export interface PlanOptions {
  readonly request: StackRequest
  readonly running: readonly Service[]
  readonly showsValues: boolean
}

export function formatPlan(changes: readonly StackChange[], { request, running, showsValues }: PlanOptions): string {
  return formatChanges(
    changes.map(change => withoutNodes(change, request)),
    ({ Kind, Name, Action, Fields, Restarts = 0 }) => {
      const deployed = running.find(({ Spec }) => Kind === 'service' && Spec?.Name === Name)
      if (Action === 'remove') return lostHostLines(deployed?.Spec, request)
      if (Action === 'create' && Kind !== 'service') return []
      if (Kind !== 'service') return Fields.flatMap(field => valueLines(field, showsValues))
      const before = deployed?.Spec
      const after = request.Services?.find(spec => spec.Name === Name)
      const fields = Fields.map(field => ({ ...field, Path: composeKeyOf(field.Path) }))
      const lines = fields
        .filter(({ Path, After }) => Action !== 'create' || (KEYS_SHOWN_ON_CREATE.includes(Path) && After !== 1))
        .flatMap(field => serviceLines(field, { before, after, showsValues }))
      const host = Action === 'create' ? after?.Labels?.[HOST_LABEL] : undefined
      return [
        ...(Action === 'update' && Fields.length === 0 ? ['    starts again'] : new Set(lines)),
        ...(host === undefined ? [] : [`    --host: ${host}`]),
        ...(Restarts > 0 && deployed?.ServiceStatus?.RunningTasks === 1 ? downtimeLines(after, request) : []),
      ]
    },
  )
}

/** Warns that a removed service's --host is no longer served, because a renamed service does not inherit it. */
function lostHostLines(spec: Spec, { Services }: StackRequest): readonly string[] {
  const host = spec?.Labels?.[HOST_LABEL]
  if (host === undefined || Services?.some(({ Labels }) => Labels?.[HOST_LABEL] === host)) return []
  return [`    ! ${host} is no longer served. To keep it after a rename, add --host SERVICE=${host}`]
}

/** Warns of downtime while the only task of a service with routes, ports or writable volumes is replaced. */
function downtimeLines(spec: Spec, { Services }: StackRequest): readonly string[] {
  const writableVolumesOf = (each: Spec): readonly string[] =>
    (each?.TaskTemplate?.ContainerSpec?.Mounts ?? []).flatMap(({ Type, Source, ReadOnly }) =>
      Type === 'volume' && Source && !ReadOnly ? Source : [],
    )
  const [hasRoutes, hasPorts, written] = [
    Object.keys(spec?.Labels ?? {}).some(label => ROUTE_LABEL.test(label)),
    portsOf(spec) !== '',
    writableVolumesOf(spec),
  ]
  const isReplaced = spec?.Mode?.Replicated != null && spec.Mode.Replicated.Replicas !== 0
  if (!isReplaced || !(hasRoutes || hasPorts || written.length > 0)) return []
  if (spec.UpdateConfig?.Order === 'start-first') {
    const port = spec.EndpointSpec?.Ports?.find(
      each => each.PublishMode === 'host' && each.PublishedPort,
    )?.PublishedPort
    return port === undefined
      ? []
      : [`    is unavailable while its task is replaced, unless another node has port ${port} free`]
  }
  const heldRequestsNote = hasRoutes ? `; requests to its host names wait for up to ${HOLD_MS / 1000} s` : ''
  const shared = written.filter(name =>
    Services?.some(other => other !== spec && writableVolumesOf(other).includes(name)),
  )
  const suggestsReadOnlyMount = (hasRoutes || hasPorts) && shared.length > 0 && shared.length === written.length
  return [
    `    is unavailable from the stop of its task until the new one is ready${heldRequestsNote}`,
    ...(suggestsReadOnlyMount
      ? [`    if it only reads ${shared.join(' and ')}, mount that with :ro to avoid the gap`]
      : []),
  ]
}

/**
 * Drops the predicted placement from a change. The prediction assumes that all tasks start at once, but Compose
 * services wait for their dependencies.
 */
function withoutNodes(change: StackChange, { Services }: StackRequest): StackChange {
  const { ReplicatedJob, GlobalJob } = Services?.find(({ Name }) => Name === change.Name)?.Mode ?? {}
  // For Swarm's job modes the predicted nodes stay in the change, because formatChanges() derives "runs again" from
  // them.
  if (ReplicatedJob != null || GlobalJob != null) return change
  return {
    ...change,
    Nodes: [],
    Volumes: change.Volumes?.map(line => line.replace(/(?<=starts empty) on node .*/, '')),
  }
}

function serviceLines(
  field: StackFieldChange,
  { before, after, showsValues }: { readonly before: Spec; readonly after: Spec; readonly showsValues: boolean },
): readonly string[] {
  const { Path: key } = field
  if (key === `deploy.labels.${COMPOSE_SERVICE_LABEL}`)
    return ['    from now on, its jobs, restarts, volumes and own name work as under Compose']
  if (key.startsWith(`labels.${FOLDER_VERSION_LABEL}`)) return ['    the files of a mounted folder have changed']
  if (key === `deploy.labels.${BESIDE_LABEL}`)
    return [`    shares its node with: ${after?.Labels?.[BESIDE_LABEL] ?? '(none)'}`]
  if (key === `deploy.labels.${STOPPED_LABEL}`) return isStopped(before) ? ['    starts, since it was stopped'] : []
  // This label saves the replica count of a stopped service, or of a run-to-completion Compose service that a rollback
  // scaled down.
  if (key === `deploy.labels.${HELD_REPLICAS_LABEL}`)
    return [before, after].some(spec => spec?.Labels?.[STOPPED_LABEL])
      ? []
      : ['    runs again, since its last run was rolled back']
  if (key === 'deploy.replicas' && before?.Labels?.[HELD_REPLICAS_LABEL] !== undefined) return []
  const valueOf = VALUE_FORMATTERS[key]
  if (valueOf === undefined || field.Before === '(hidden)')
    return valueLines(field, showsValues || NON_SECRET_KEYS.test(key))
  const [was, is] = [before && valueOf(before), valueOf(after)]
  if (was === is) return [`    ${key}: changed`]
  return [`    ${key}: ${was == null ? '' : `${was || '(none)'} -> `}${is || '(none)'}`]
}

function valueLines(field: StackFieldChange, isShown: boolean): readonly string[] {
  if (isShown) return fieldLines(field)
  const what = field.Before === undefined ? 'added' : field.After === undefined ? 'removed' : 'changed'
  return [`    ${field.Path.replace(/\[\d+\]$/, '')}: ${what}`]
}

/** "environment.PORT" for "TaskTemplate.ContainerSpec.Env.PORT". */
export function composeKeyOf(path: string): string {
  if (path.includes(' ') && !path.includes('"')) return path.toLowerCase()
  const [start = '', key = ''] = COMPOSE_KEYS.find(([each]) => path.startsWith(each)) ?? []
  if (key in VALUE_FORMATTERS) return key
  const [, head = '', name = ''] = /^([^.[]*)(.*)$/.exec(path.slice(start.length)) ?? []
  const top = `${key}${snakeCase(head)}`
  // Omit the rest of the path: it holds an argument's text up to "=", which may be part of a secret.
  if (top === 'command' || top === 'entrypoint') return top
  return top + (USER_MAP_KEYS.test(top) ? name.replaceAll('"', '') : snakeCase(name))
}

function snakeCase(text: string): string {
  return text.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toLowerCase()
}

/** The published ports, as a Compose file has them. */
export function portsOf(spec: Spec): string {
  const hostIps = spec?.TaskTemplate?.ContainerSpec?.HostConfig?.HostIps ?? undefined
  return (spec?.EndpointSpec?.Ports ?? [])
    .flatMap(({ PublishedPort: publishedPort = 0, TargetPort: targetPort = 0, Protocol: protocol = 'tcp' }) => {
      const ips = hostIpsOf(hostIps, { publishedPort, targetPort, protocol: protocol as PortProtocol })
      const numbers = publishedPort === 0 ? targetPort : `${publishedPort}:${targetPort}`
      const ports = protocol === 'tcp' ? `${numbers}` : `${numbers}/${protocol}`
      return ips.length === 0 ? ports : ips.map(ip => `${ip.includes(':') ? `[${ip}]` : ip}:${ports}`)
    })
    .join(', ')
}
