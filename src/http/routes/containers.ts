import type { Answers } from '../../api/engine/answers.ts'
import type {
  ContainerConfig,
  ContainerCreateResponse,
  ContainerInspectResponse,
  ContainerSummary,
  ContainerWaitResponse,
  HostConfig,
  NetworkingConfig,
  Resources,
} from '../../api/engine/engine-json.ts'
import type { WaitCondition } from '../../api/engine/engine-calls.ts'
import { ShoalError } from '../../base/errors.ts'
import { parseFilters, parsePruneFilters } from '../convert/filters.ts'
import {
  emptyBindingWarnings,
  hostConfigFor,
  updateFor,
  withLegacyAliases,
  withoutRemovedFields,
} from '../convert/container-versions.ts'
import { completeContainer, completeContainerInspect } from '../convert/summaries.ts'
import { CONTAINER_CREATE, CONTAINER_UPDATE } from '../json/container-shapes.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import { afterFirstValue } from '../server/first-value.ts'
import { requireMethod } from '../server/not-supported.ts'
import { array, empty, json, nullIfEmpty, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { pruneReply } from './prune-reply.ts'
import { terminalSize } from './terminal-size.ts'
import type { Filters } from '../../api/engine/filters.ts'

export interface StopOptions {
  readonly signal?: string
  readonly timeoutSeconds?: number
}
/** Body of POST /containers/{id}/update. */
export type ContainerUpdate = Pick<HostConfig, keyof Resources | 'RestartPolicy'>

/** Implemented by the engine's Containers. Missing optional methods answer 501. */
export interface ContainersBackend {
  create(request: {
    readonly name?: string
    readonly config: ContainerConfig
    readonly hostConfig?: HostConfig
    readonly networkingConfig?: NetworkingConfig
    readonly platform?: string
    readonly shallowReadOnly?: boolean
  }): Promise<{ readonly Id: string; readonly Warnings: readonly string[] }>
  start(ref: string): Promise<void>
  stop(ref: string, options?: StopOptions): Promise<void>
  restart(ref: string, options?: StopOptions): Promise<void>
  kill(ref: string, signal?: string): Promise<void>
  pause(ref: string): Promise<void>
  unpause(ref: string): Promise<void>
  rename(ref: string, name: string): Promise<void>
  resize(ref: string, size: { readonly height: number; readonly width: number }): Promise<void>
  remove(ref: string, options?: { readonly force?: boolean; readonly volumes?: boolean }): Promise<void>
  removeLink?(ref: string): Promise<void>
  inspect(ref: string, options?: { readonly size?: boolean }): Promise<ContainerInspectResponse>
  list(options: {
    readonly all?: boolean
    readonly limit?: number
    readonly size?: boolean
    readonly filters?: Filters
  }): Promise<readonly ContainerSummary[]>
  wait(
    ref: string,
    condition: WaitCondition,
    signal?: AbortSignal,
  ): Promise<{ readonly result: Promise<ContainerWaitResponse> }>
  top(
    ref: string,
    psArgs?: string,
  ): Promise<{ readonly Titles: readonly string[]; readonly Processes: readonly (readonly string[])[] }>
  stats(
    ref: string,
    options: { readonly stream: boolean; readonly oneShot: boolean },
    signal?: AbortSignal,
  ): AsyncIterable<Readonly<Record<string, unknown>>>
  prune(
    filters: Filters,
    signal?: AbortSignal,
    onDeleted?: (id: string) => void,
  ): Promise<{ readonly ContainersDeleted: readonly string[]; readonly SpaceReclaimed: number }>
  update?(ref: string, changes: ContainerUpdate): Promise<{ readonly Warnings: readonly string[] }>
}

const LIST_FILTERS = [
  'annotation',
  'ancestor',
  'before',
  'exited',
  'expose',
  'health',
  'id',
  'is-task',
  'isolation',
  'label',
  'label!',
  'name',
  'network',
  'publish',
  'since',
  'status',
  'volume',
]

/**
 * Lifecycle and lists. Streams are in container-streams.ts, files in container-files.ts.
 * @param turn awaited before each list, so that concurrent lists do not block other requests
 */
export function containerRoutes(backend: ContainersBackend, turn = async (): Promise<void> => {}): readonly Route[] {
  return [
    route('GET', '/containers/json', async ({ query, version }) => {
      await turn()
      return array(
        await backend.list({
          all: query.flag('all'),
          size: query.flag('size'),
          ...limitOf(query.integer('limit')),
          filters: withLegacy(parseFilters(query.text('filters'), LIST_FILTERS), {
            since: query.optional('since'),
            before: query.optional('before'),
          }),
        }),
        container => completeContainer(container, version),
      )
    }),
    route('POST', '/containers/create', request => create(backend, request)),
    route('POST', '/containers/prune', request => {
      const filters = parsePruneFilters(request.query.text('filters'))
      return pruneReply(request, async onDeleted => {
        const { ContainersDeleted, SpaceReclaimed } = await backend.prune(filters, request.signal, onDeleted)
        return { ContainersDeleted: nullIfEmpty(ContainersDeleted), SpaceReclaimed }
      })
    }),
    route('GET', '/containers/{id}/json', async ({ params, query, version, writtenFor }) => {
      const container = await backend.inspect(params.id ?? '', { size: query.flag('size') })
      return json(withoutRemovedFields(withLegacyAliases(completeContainerInspect(container), version), writtenFor))
    }),
    route('GET', '/containers/{id}/top', async ({ params, query }) =>
      json(await backend.top(params.id ?? '', query.optional('ps_args'))),
    ),
    route('GET', '/containers/{id}/stats', request => stats(backend, request)),
    route(
      'POST',
      '/containers/{id}/start',
      act(request => backend.start(idOf(request))),
    ),
    route(
      'POST',
      '/containers/{id}/stop',
      act(request => backend.stop(idOf(request), stopOptions(request))),
    ),
    route(
      'POST',
      '/containers/{id}/restart',
      act(request => backend.restart(idOf(request), stopOptions(request))),
    ),
    route(
      'POST',
      '/containers/{id}/kill',
      act(request => backend.kill(idOf(request), request.query.optional('signal'))),
    ),
    route(
      'POST',
      '/containers/{id}/pause',
      act(request => backend.pause(idOf(request))),
    ),
    route(
      'POST',
      '/containers/{id}/unpause',
      act(request => backend.unpause(idOf(request))),
    ),
    route(
      'POST',
      '/containers/{id}/rename',
      act(request => backend.rename(idOf(request), request.query.text('name'))),
    ),
    route('POST', '/containers/{id}/resize', async request => {
      await backend.resize(idOf(request), terminalSize(request.query))
      return empty(200)
    }),
    route('POST', '/containers/{id}/wait', request => wait(backend, request)),
    route('POST', '/containers/{id}/update', async request => {
      const update = requireMethod(backend, 'update', 'changing the limits of a container')
      const changes = updateFor(await request.json<ContainerUpdate>(CONTAINER_UPDATE), request)
      return json({ Warnings: nullIfEmpty((await update(idOf(request), changes)).Warnings) })
    }),
    route(
      'DELETE',
      '/containers/{id}',
      act(request => {
        if (request.query.flag('link'))
          return requireMethod(backend, 'removeLink', 'removing a link between containers')(idOf(request))
        return backend.remove(idOf(request), { force: request.query.flag('force'), volumes: request.query.flag('v') })
      }),
    ),
  ]
}

async function create(
  backend: ContainersBackend,
  request: ApiRequest,
): Promise<Reply<Answers['POST /containers/create']>> {
  const {
    HostConfig: hostConfig,
    NetworkingConfig: networkingConfig,
    ...config
  } = await request.json<ContainerConfig & { HostConfig?: HostConfig; NetworkingConfig?: NetworkingConfig }>(
    CONTAINER_CREATE,
  )
  if (Object.keys(config).length === 0)
    throw new ShoalError('invalid-argument', 'bad-parameter', 'config cannot be empty in order to create a container')
  try {
    const { Id, Warnings } = await backend.create({
      config,
      ...named(request.query.optional('name')),
      ...platformOf(request.query.optional('platform')),
      ...hostConfigFor(hostConfig, request),
      ...(isAtLeast(request.version, 44) ? {} : { shallowReadOnly: true }),
      ...(networkingConfig === undefined ? {} : { networkingConfig }),
    })
    const warnings = [...Warnings, ...emptyBindingWarnings(hostConfig, request.version)]
    return json({ Id, Warnings: warnings } satisfies ContainerCreateResponse, 201)
  } catch (error) {
    throw onlyImageMissing(error)
  }
}

/** On 404, clients pull the image. So only a missing image may answer 404, not a missing network or container. */
function onlyImageMissing(error: unknown): unknown {
  if (!(error instanceof ShoalError) || error.kind !== 'not-found' || error.code === 'no-such-image') return error
  return new ShoalError('invalid-argument', error.code, error.message, { cause: error })
}

async function wait(
  backend: ContainersBackend,
  request: ApiRequest,
): Promise<Reply<Answers['POST /containers/{id}/wait']>> {
  const condition = request.query.text('condition') || 'not-running'
  if (condition !== 'not-running' && condition !== 'next-exit' && condition !== 'removed') {
    throw new ShoalError('invalid-argument', 'bad-parameter', `invalid condition: "${condition.slice(0, 100)}"`)
  }
  const { result } = await backend.wait(idOf(request), condition, request.signal)
  return { kind: 'later', body: result }
}

async function stats(backend: ContainersBackend, request: ApiRequest): Promise<Reply<never>> {
  const stream = request.query.flag('stream', true)
  const values = backend.stats(idOf(request), { stream, oneShot: request.query.flag('one-shot') }, request.signal)
  return { kind: 'lines', values: await afterFirstValue(values), progress: false }
}

function act(work: (request: ApiRequest) => Promise<void>): (request: ApiRequest) => Promise<Reply<void>> {
  return async request => {
    await work(request)
    return empty(204)
  }
}

function idOf({ params }: ApiRequest): string {
  return params.id ?? ''
}

function stopOptions({ query }: ApiRequest): StopOptions {
  const signal = query.optional('signal')
  const timeoutSeconds = query.integer('t')
  return { ...(signal === undefined ? {} : { signal }), ...(timeoutSeconds === undefined ? {} : { timeoutSeconds }) }
}

function limitOf(limit: number | undefined): { readonly limit?: number } {
  return limit === undefined || limit <= 0 ? {} : { limit }
}

function named(name: string | undefined): { readonly name?: string } {
  return name === undefined ? {} : { name }
}

function platformOf(platform: string | undefined): { readonly platform?: string } {
  return platform === undefined || platform === '' ? {} : { platform }
}

function withLegacy(filters: Filters, legacy: Readonly<Record<string, string | undefined>>): Filters {
  const added = Object.entries(legacy).flatMap(([name, value]) =>
    value === undefined ? [] : [[name, [value]] as const],
  )
  return { ...filters, ...Object.fromEntries(added) }
}
