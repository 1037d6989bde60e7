/** Stack files as plain data, which stories keep and the shrinker can simplify key by key. */
import type { StackRequest } from '../../../src/api/engine/stack-json.ts'
import type { ServiceSpec } from '../../../src/api/engine/swarm-json.ts'
import { STACK_IMAGE_LABEL, STACK_LABEL } from '../../../src/api/swarm/stack.ts'
import type { StackContent } from '../../../src/api/generated/stacks.ts'
import { stackContentFromJson } from '../../../src/http/convert/stack.ts'
import { API_VERSION_MAX } from '../../../src/http/server/api-version.ts'
import type { Dice } from './dice.ts'

type TaskSpec = NonNullable<ServiceSpec['TaskTemplate']>

const NS_PER_S = 1e9

/** A key that is absent has Docker's default. */
export interface ServiceFile {
  readonly name: string
  readonly image: string
  readonly mode?: 'global' | 'replicated-job' | 'global-job'
  /** For a replicated job, its completions. */
  readonly replicas?: number
  readonly order?: 'start-first'
  readonly parallelism?: number
  readonly monitorS?: number
  readonly delayS?: number
  readonly failureAction?: 'rollback' | 'continue'
  readonly failureRatio?: number
  readonly restart?: 'none' | 'on-failure'
  readonly restartDelayS?: number
  readonly healthcheck?: true
  readonly network?: true
  readonly port?: number
  readonly hostPort?: number
  readonly secret?: true
  readonly config?: true
  /** Full names, as with `name:` in a stack file. */
  readonly volumes?: readonly { readonly name: string; readonly readOnly?: true }[]
  readonly constraint?: string
  readonly maxPerNode?: number
  readonly memoryGb?: number
  readonly labels?: Readonly<Record<string, string>>
  /** Settings that no invariant of another feature reads, by the words that a story prints for them. */
  readonly extras?: Readonly<Record<string, Extra>>
}

/** Engine API JSON that is merged into a service, and into its stack. Lists are joined. */
export interface Extra {
  readonly service?: ServiceSpec
  readonly stack?: Pick<StackRequest, 'Networks' | 'Secrets' | 'Configs' | 'Volumes'>
}

export function withExtra(service: ServiceFile, words: string, extra: Extra): ServiceFile {
  return { ...service, extras: { ...service.extras, [words]: extra } }
}

/** In a share of the cases, adds one of the extras. */
export function withAnyExtra(
  service: ServiceFile,
  extras: Readonly<Record<string, Extra>>,
  dice: Dice,
  share: number,
): ServiceFile {
  const entry = dice.chance(share) ? dice.pick(Object.entries(extras)) : undefined
  return entry === undefined ? service : withExtra(service, ...entry)
}

export function withLabels(Labels: Readonly<Record<string, string>>): Extra {
  return { service: { Labels } }
}

export function inTask(TaskTemplate: TaskSpec): Extra {
  return { service: { TaskTemplate } }
}

export function inContainer(ContainerSpec: TaskSpec['ContainerSpec']): Extra {
  return inTask({ ContainerSpec })
}

export interface StackFile {
  readonly name: string
  readonly services: readonly ServiceFile[]
  /** The data of the stack's secret and of its config. */
  readonly data?: string
}

/** What the managers get for the file. */
export function contentOf(file: StackFile): StackContent {
  return stackContentFromJson(requestOf(file), API_VERSION_MAX)
}

/** What `shoal stack deploy` sends for the file. */
export function requestOf(file: StackFile): StackRequest {
  const { name, services, data = 'first' } = file
  const own = (key: 'network' | 'secret' | 'config') =>
    services.some(service => service[key] === true) ? [{ Name: `${name}_${key}`, Labels: { [STACK_LABEL]: name } }] : []
  const Data = Buffer.from(data).toString('base64')
  const request: StackRequest = {
    Networks: own('network').map(network => ({ ...network, Driver: 'overlay' })),
    Secrets: own('secret').map(secret => ({ ...secret, Data })),
    Configs: own('config').map(config => ({ ...config, Data })),
    Services: services.map(service =>
      extrasOf(service).reduce((json, extra) => merged(json, extra.service), serviceJson(name, service)),
    ),
  }
  return services.flatMap(extrasOf).reduce((json, extra) => merged(json, extra.stack), request)
}

function extrasOf({ extras = {} }: ServiceFile): readonly Extra[] {
  return Object.values(extras)
}

/** Merges objects key by key, and joins lists. An element of a list replaces an earlier one with the same `Name`. */
function merged<T>(base: T, more: T | undefined): T {
  if (typeof base !== 'object' || typeof more !== 'object' || base === null || more === null) return more ?? base
  if (Array.isArray(base) && Array.isArray(more)) {
    const all = [...base, ...more] as readonly { readonly Name?: string }[]
    return all.filter(({ Name }, at) => Name === undefined || all.findLastIndex(each => each.Name === Name) === at) as T
  }
  const keys = Object.keys(more) as (keyof T)[]
  return { ...base, ...Object.fromEntries(keys.map(key => [key, merged<unknown>(base[key], more[key])])) }
}

function serviceJson(stack: string, service: ServiceFile): ServiceSpec {
  const { mode, replicas = 1, port, hostPort, constraint, memoryGb } = service
  const File = { Name: 'file', UID: '0', GID: '0', Mode: 0o444 }
  const rollout = {
    Order: service.order ?? 'stop-first',
    Parallelism: service.parallelism ?? 1,
    Monitor: (service.monitorS ?? 5) * NS_PER_S,
    Delay: (service.delayS ?? 0) * NS_PER_S,
    MaxFailureRatio: service.failureRatio ?? 0,
  }
  return {
    Name: `${stack}_${service.name}`,
    Labels: { ...service.labels, [STACK_LABEL]: stack, [STACK_IMAGE_LABEL]: service.image },
    TaskTemplate: {
      ContainerSpec: {
        Image: service.image,
        Labels: { [STACK_LABEL]: stack },
        Healthcheck: service.healthcheck && { Test: ['CMD', 'check'] },
        Secrets: service.secret && [{ SecretName: `${stack}_secret`, File }],
        Configs: service.config && [{ ConfigName: `${stack}_config`, File }],
        Mounts: service.volumes?.map(({ name, readOnly }) => ({
          Type: 'volume',
          Source: name,
          Target: `/${name}`,
          ReadOnly: readOnly,
          VolumeOptions: { Labels: { [STACK_LABEL]: stack } },
        })),
      },
      Resources: memoryGb === undefined ? {} : { Reservations: { MemoryBytes: memoryGb * 2 ** 30 } },
      RestartPolicy: { Condition: service.restart ?? 'any', Delay: (service.restartDelayS ?? 5) * NS_PER_S },
      Placement: { Constraints: constraint === undefined ? [] : [constraint], MaxReplicas: service.maxPerNode },
      Networks: service.network && [{ Target: `${stack}_network`, Aliases: [service.name] }],
    },
    Mode: {
      replicated: { Replicated: { Replicas: replicas } },
      global: { Global: {} },
      'replicated-job': { ReplicatedJob: { TotalCompletions: replicas, MaxConcurrent: service.parallelism || 1 } },
      'global-job': { GlobalJob: {} },
    }[mode ?? 'replicated'],
    ...(mode?.endsWith('job') !== true && {
      UpdateConfig: { ...rollout, FailureAction: service.failureAction ?? 'pause' },
      RollbackConfig: { ...rollout, FailureAction: 'pause' },
    }),
    EndpointSpec: {
      Ports: [
        ...(port === undefined ? [] : [{ TargetPort: 80, PublishedPort: port, PublishMode: 'ingress' as const }]),
        ...(hostPort === undefined ? [] : [{ TargetPort: 80, PublishedPort: hostPort, PublishMode: 'host' as const }]),
      ],
    },
  }
}

/** The file for a story, one line for each service. */
export function describeFile({ services, data }: StackFile): string {
  const lines = services.map(({ name, labels, volumes, extras = {}, ...keys }) => {
    const mounts = volumes?.map(volume => `${volume.name}${volume.readOnly === true ? ':ro' : ''}`).join()
    const all = Object.entries({ ...keys, ...(mounts !== undefined && { volumes: mounts }), ...labels })
    const words = all.map(([key, value]) => (value === true ? key : `${key}=${value}`))
    return `${name}: ${[...words, ...Object.keys(extras)].join(' ')}`
  })
  return [...lines, ...(data === undefined ? [] : [`data of its secret and config: ${data}`])]
    .map(line => `\n    ${line}`)
    .join('')
}
