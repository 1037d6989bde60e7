import type { Readable } from 'node:stream'
import type { BuildCacheRecord, BuildMessage, BuildRequest, PostedBuild } from '../../api/engine/build-request.ts'
import type { HostConfig } from '../../api/engine/engine-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { parseFilters } from '../convert/filters.ts'
import { ULIMITS } from '../json/container-shapes.ts'
import { parseJson } from '../json/parse-json.ts'
import { list, map, object, shaped, STRINGS, type ShapeOf } from '../json/shape.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { notSupported, requireMethod } from '../server/not-supported.ts'
import type { Query } from '../server/query.ts'
import { empty, progress, type Connection, type Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import { pruneReply } from './prune-reply.ts'
import { CACHE_FILTERS, matchesCache } from '../../api/engine/cache-filter.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** Implemented by the engine's Builder. */
export interface BuildBackend {
  build(request: BuildRequest, context: Readable, signal: AbortSignal): AsyncIterable<BuildMessage>
  /** The same with BuildKit. */
  solve?(request: PostedBuild, context: Readable, signal: AbortSignal): AsyncIterable<BuildMessage>
  cancel(buildId: string): Promise<void>
  prune(options: {
    readonly all: boolean
    readonly keepBytes: number
    readonly maxUsedBytes: number
    readonly minFreeBytes: number
    readonly filters: Filters
  }): Promise<{ readonly CachesDeleted: readonly string[] | null; readonly SpaceReclaimed: number }>
  usage(): Promise<readonly BuildCacheRecord[]>
  /** Serves BuildKit's API on a connection. */
  serve?(connection: Connection): void
  /** A connection on which a client serves its files to a build. */
  /** @param folderKey the client's name for its folder; '' for none */
  addSession?(id: string, connection: Connection, folderKey: string): void
}

/**
 * Carries the secrets of `shoal build`: base64 of JSON, from id to base64 data. Headers are in neither the build
 * context nor a log.
 */
export const SECRETS_HEADER = 'x-shoal-build-secrets'
/** gRPC without TLS. */
const PROTOCOL = 'h2c'
const SESSION_HEADER = 'x-docker-expose-session-uuid'
const FOLDER_KEY_HEADER = 'x-docker-expose-session-sharedkey'
const OUTPUTS = list(object({ Type: 'string', Attrs: map('string') }))
const WAY_OUT = 'set DOCKER_BUILDKIT=0 (and COMPOSE_DOCKER_CLI_BUILD=0) to build without BuildKit, or use "shoal build"'

export function buildRoutes(backend: BuildBackend | undefined): readonly Route[] {
  const builder = (): BuildBackend => {
    if (backend === undefined)
      throw notSupported('building images', 'build elsewhere and bring the image with "docker load"')
    return backend
  }
  return [
    route('POST', '/build', async request => {
      const messages = startBuild(builder(), request)[Symbol.asyncIterator]()
      // An invalid request can still set the status, until the first message is sent.
      const first = await messages.next()
      return progress(continued(first, messages))
    }),
    route('POST', '/build/cancel', async ({ query }) => {
      await builder().cancel(query.text('id'))
      return empty(200)
    }),
    route('POST', '/build/prune', request => prune(builder(), request)),
    // BuildKit's API: on the one connection the daemon is called, on the other the client.
    route('POST', '/grpc', () => {
      const serve = requireMethod(builder(), 'serve', 'BuildKit', WAY_OUT)
      return { kind: 'upgrade', protocol: PROTOCOL, take: serve }
    }),
    route('POST', '/session', request => {
      const addSession = requireMethod(builder(), 'addSession', 'a BuildKit session', WAY_OUT)
      const id = request.header(SESSION_HEADER) ?? ''
      const folderKey = request.header(FOLDER_KEY_HEADER) ?? ''
      return { kind: 'upgrade', protocol: PROTOCOL, take: socket => addSession(id, socket, folderKey) }
    }),
  ]
}

function startBuild(builder: BuildBackend, request: ApiRequest): AsyncIterable<BuildMessage> {
  const { query, body, signal } = request
  const outputs = fromJson<PostedBuild['outputs']>(query, 'outputs', OUTPUTS) ?? []
  if (query.text('version') === '2') {
    const solve = requireMethod(builder, 'solve', 'BuildKit', WAY_OUT)
    return solve({ ...buildRequest(request), outputs, session: query.text('session') }, body, signal)
  }
  if (outputs.length > 0) throw notSupported('an output of the classic builder', 'ask for BuildKit with version=2')
  return builder.build(buildRequest(request), body, signal)
}

async function prune(builder: BuildBackend, request: ApiRequest): Promise<Reply> {
  const { query } = request
  const filters = parseFilters(query.text('filters'), [...CACHE_FILTERS, 'until', 'unused-for'])
  const { until, 'unused-for': unusedFor, ...wanted } = filters
  const caches = Object.keys(wanted).length === 0 ? undefined : await builder.usage()
  const reservedBytes = query.integer('reserved-space') ?? query.integer('keep-storage') ?? 0
  return pruneReply(request, async onDeleted => {
    const report = await builder.prune({
      all: query.flag('all'),
      keepBytes: reservedBytes,
      maxUsedBytes: query.integer('max-used-space') ?? 0,
      minFreeBytes: query.integer('min-free-space') ?? 0,
      filters: {
        ...(until === undefined ? {} : { until }),
        ...(unusedFor === undefined ? {} : { 'unused-for': unusedFor }),
        ...(caches === undefined
          ? {}
          : { id: caches.filter(cache => matchesCache(cache, wanted)).map(({ ID }) => ID) }),
      },
    })
    report.CachesDeleted?.forEach(onDeleted)
    return report
  })
}

/** @throws `bad-parameter`, `bad-header` (invalid-argument), `not-supported` */
export function buildRequest(request: Pick<ApiRequest, 'query' | 'header'>): BuildRequest {
  const { query } = request
  if (query.flag('squash'))
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      'squash is only supported with experimental mode; build in two stages and copy the result into the second',
    )
  if (query.all('securityopt').some(option => option !== '' && option !== 'null' && option !== '[]'))
    throw new ShoalError('invalid-argument', 'bad-parameter', 'security options are not supported on linux')
  const isolation = query.text('isolation')
  if (isolation !== '' && isolation !== 'default')
    throw new ShoalError('invalid-argument', 'bad-parameter', `Unsupported isolation: "${isolation}"`)
  const remote = query.optional('remote')
  const alwaysRemove = query.flag('forcerm')
  return {
    dockerfile: query.text('dockerfile'),
    tags: query.all('t').filter(tag => tag !== ''),
    ...(remote === undefined ? {} : { remote }),
    quiet: query.flag('q'),
    noCache: query.flag('nocache'),
    pull: query.flag('pull'),
    cacheFrom: fromJson<readonly string[]>(query, 'cachefrom', STRINGS) ?? [],
    removeContainers: alwaysRemove || query.text('rm') === '' || query.flag('rm'),
    alwaysRemoveContainers: alwaysRemove,
    buildArgs: buildArgs(query),
    labels: fromJson<Readonly<Record<string, string>>>(query, 'labels', map('string')) ?? {},
    target: query.text('target'),
    platform: query.text('platform'),
    buildId: query.text('buildid'),
    hostConfig: hostConfig(query),
    registryAuth: registryAuth(request.header('x-registry-config')),
    secrets: secrets(request.header(SECRETS_HEADER)),
  }
}

/** Null marks a variable without a value at the client. */
function buildArgs(query: Query): Readonly<Record<string, string | undefined>> {
  const given = fromJson<Readonly<Record<string, unknown>>>(query, 'buildargs', map('any')) ?? {}
  return Object.fromEntries(
    Object.entries(given).map(([name, value]) => {
      if (typeof value !== 'string' && value !== null && value !== undefined)
        throw new ShoalError('invalid-argument', 'bad-parameter', `error reading build args: ${name} must be a text`)
      return [name, value ?? undefined]
    }),
  )
}

function hostConfig(query: Query): Partial<HostConfig> {
  const numbers = {
    Memory: query.integer('memory'),
    MemorySwap: query.integer('memswap'),
    CpuShares: query.integer('cpushares'),
    CpuPeriod: query.integer('cpuperiod'),
    CpuQuota: query.integer('cpuquota'),
    ShmSize: query.integer('shmsize'),
  }
  const texts = {
    CpusetCpus: query.text('cpusetcpus'),
    CpusetMems: query.text('cpusetmems'),
    CgroupParent: query.text('cgroupparent'),
    NetworkMode: query.text('networkmode'),
  }
  const ulimits = fromJson<HostConfig['Ulimits']>(query, 'ulimits', ULIMITS)
  const hosts = query
    .all('extrahosts')
    .flatMap(text => (text.startsWith('[') ? parsed<readonly string[]>(text, 'extrahosts', STRINGS) : [text]))
    .filter(host => host !== '' && host !== 'null')
  return {
    ...Object.fromEntries(
      Object.entries({ ...numbers, ...texts }).filter(
        ([, value]) => value !== undefined && value !== '' && value !== 0,
      ),
    ),
    ...(hosts.length === 0 ? {} : { ExtraHosts: hosts }),
    ...((ulimits ?? []).length === 0 ? {} : { Ulimits: ulimits }),
  }
}

function fromJson<T>(query: Query, name: string, shape: ShapeOf<T>): T | undefined {
  const text = query.text(name)
  return text === '' || text === 'null' ? undefined : parsed<T>(text, name, shape)
}

function parsed<T>(text: string, name: string, shape: ShapeOf<T>): T {
  let value: unknown
  try {
    value = parseJson(text)
  } catch (cause) {
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      `error reading ${name === 'buildargs' ? 'build args' : name}: it is not JSON`,
      { cause },
    )
  }
  return shaped(shape, value) as T
}

/**
 * Splits X-Registry-Config, base64 of {"registry": {username, password, …}}, into an X-Registry-Auth value for each
 * registry.
 */
function registryAuth(text: string | undefined): Readonly<Record<string, string>> {
  if (text === undefined || text === '') return {}
  return Object.fromEntries(
    Object.entries(headerJson(text, 'X-Registry-Config')).map(([host, auth]) => [
      host,
      Buffer.from(JSON.stringify(auth)).toString('base64url'),
    ]),
  )
}

function secrets(text: string | undefined): ReadonlyMap<string, Uint8Array> {
  if (text === undefined || text === '') return new Map()
  return new Map(
    Object.entries(headerJson(text, 'X-Shoal-Build-Secrets')).map(([id, contents]) => [
      id,
      Buffer.from(String(contents), 'base64'),
    ]),
  )
}

/** The error message must not quote the header, which has credentials. */
function headerJson(text: string, name: string): Readonly<Record<string, unknown>> {
  let value: unknown
  try {
    value = parseJson(Buffer.from(text, 'base64').toString('utf8'))
  } catch {
    value = undefined
  }
  // Go encodes an uninitialized map as null.
  if (value === null) return {}
  if (typeof value !== 'object' || Array.isArray(value))
    throw new ShoalError('invalid-argument', 'bad-header', `the header ${name} is not base64 of a JSON object`)
  return value as Readonly<Record<string, unknown>>
}

async function* continued<T>(first: IteratorResult<T>, rest: AsyncIterator<T>): AsyncIterable<T> {
  try {
    for (let next = first; next.done !== true; next = await rest.next()) yield next.value
  } finally {
    await rest.return?.()
  }
}
