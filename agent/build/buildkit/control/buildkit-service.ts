import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { BuildUsageRecord, BuildWorker, PruneBuildsRequest } from '../../../../src/api/buildkit/control.ts'
import { CONTROL_RPC } from '../../../../src/api/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { BuildCacheRecord } from '../../../../src/api/engine/build-request.ts'
import { matchesCache } from '../../../../src/api/engine/cache-filter.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { unaryHandler, type RpcServer } from '../../../../src/base/rpc.ts'
import { VERSION } from '../../../../src/base/version.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import { checkCache } from '../../export/cache/export-cache.ts'
import { readOutput } from '../../export/output.ts'
import { ClientBuilds, type ClientBuild } from './client-builds.ts'
import { connectionOver } from '../session/connection-over.ts'
import { ClientSessions, type BuildClient } from '../session/client-session.ts'
import { readEntitlements } from './entitlements.ts'
import { emulatedArchitectures } from '../../run/emulation.ts'
import { BuildHistory } from '../history/build-history.ts'
import { noteBuild, serveHistory } from '../history/history-calls.ts'
import { finishBuild } from './finish-build.ts'
import { LlbBridge } from './llb-bridge.ts'
import { readCacheFilter } from './read-cache-filter.ts'

const SESSION_HEADER = 'x-docker-expose-session-uuid'
/** The client's name for its folder, the same for each build. */
const FOLDER_KEY_HEADER = 'x-docker-expose-session-sharedkey'
const NANOS_PER_SECOND = 1e9

export interface BuildkitParts {
  readonly builder: Builder
  readonly engine: BuilderParts
  readonly clock: Clock
  /** What clients may grant their builds. */
  readonly entitlements: readonly string[]
  /** "amd64" */
  readonly architecture: string
  /** Makes a connection that a client has opened one on which it is called. */
  readonly callOver: (connection: Duplex) => BuildClient & Disposable
}

/** BuildKit's API, as `docker build`, buildx and Compose call it, on the daemon's builder. */
export class BuildkitService {
  readonly #parts: BuildkitParts
  readonly #builds: ClientBuilds
  readonly #sessions: ClientSessions
  readonly #history: BuildHistory

  constructor(parts: BuildkitParts) {
    this.#parts = parts
    this.#builds = new ClientBuilds(parts.clock)
    this.#sessions = new ClientSessions(parts.clock)
    this.#history = new BuildHistory(join(parts.engine.root, 'history'))
  }

  /** A connection on which a client serves its files, secrets and credentials. */
  addSession(id: string, connection: Duplex, folderKey = ''): void {
    this.#sessions.add(id, this.#parts.callOver(connection), folderKey)
  }

  register(server: RpcServer): void {
    const worker = make('BuildWorker', this.#worker())
    server.handle(
      CONTROL_RPC.listWorkers,
      unaryHandler(async () => {
        const emulated = (await emulatedArchitectures()).map(name =>
          make('BuildPlatform', { os: 'linux', architecture: name }),
        )
        return { record: [{ ...worker, platforms: [...worker.platforms, ...emulated] }] }
      }),
    )
    server.handle(
      CONTROL_RPC.info,
      unaryHandler(async () => ({ version: worker.version })),
    )
    // Another way to open a session: buildx takes it for folders that several builds share.
    server.handle(CONTROL_RPC.session, (messages, { metadata, signal }) => {
      const { connection, answers } = connectionOver(messages, signal)
      this.addSession(metadata[SESSION_HEADER] ?? '', connection, metadata[FOLDER_KEY_HEADER])
      return answers
    })
    server.handle(CONTROL_RPC.status, (requests, { signal }) => this.#status(requests, signal))
    server.handle(
      CONTROL_RPC.solve,
      unaryHandler(async (request, { signal }) => {
        const build = this.#builds.get(request.ref)
        const end = request.internal ? undefined : noteBuild(request, build, { ...this.#parts, history: this.#history })
        build.startLimit.cancel()
        build.session = request.session
        const exporters =
          request.exporters.length > 0 || request.oldExporter === ''
            ? request.exporters
            : [{ type: request.oldExporter, attrs: request.oldExporterAttrs }]
        try {
          build.cacheTo = request.cache?.exports ?? []
          build.cacheFrom = request.cache?.imports ?? []
          for (const place of build.cacheTo) checkCache(place, '--cache-to')
          for (const place of build.cacheFrom) checkCache(place, '--cache-from')
          build.entitlements = readEntitlements(request.entitlements, this.#parts.entitlements)
          build.outputs = exporters.map(readOutput)
          build.opened.resolve()
          const exporterResponse = await finishBuild(
            request.ref,
            build,
            { ...this.#parts, builds: this.#builds, sessions: this.#sessions },
            AbortSignal.any([signal, build.stop.signal]),
          )
          await this.#builds.end(request.ref)
          await end?.(exporterResponse)
          return { exporterResponse }
        } catch (error) {
          build.stop.abort(error)
          await this.#builds.end(request.ref)
          await end?.(undefined, error)
          throw error
        }
      }),
    )
    server.handle(
      CONTROL_RPC.diskUsage,
      unaryHandler(async ({ filter }) => ({ record: (await this.#usage(filter)).map(usageRecord) })),
    )
    serveHistory(server, this.#history, this.#parts.clock)
    server.handle(CONTROL_RPC.prune, requests => this.#prune(requests))
    new LlbBridge({ ...this.#parts, builds: this.#builds, sessions: this.#sessions }).register(server)
  }

  async *#status(
    requests: AsyncIterable<{ readonly ref: string }>,
    signal: AbortSignal,
  ): ReturnType<ClientBuild['progress']['read']> {
    for await (const { ref } of requests) {
      const ended = await this.#history.statusOf(ref)
      if (ended !== undefined) yield ended
      else yield* this.#builds.get(ref).progress.read(signal)
      return
    }
  }

  async #usage(filter: readonly string[]): Promise<readonly BuildCacheRecord[]> {
    const filters = readCacheFilter(filter)
    return (await this.#parts.builder.usage()).filter(cache => matchesCache(cache, filters))
  }

  async *#prune(requests: AsyncIterable<PruneBuildsRequest>): AsyncIterable<BuildUsageRecord> {
    for await (const { all, filter, keepDuration, reservedSpace, maxUsedSpace } of requests) {
      const matching = await this.#usage(filter)
      const { CachesDeleted } = await this.#parts.builder.prune({
        all,
        keepBytes: Math.max(reservedSpace, maxUsedSpace),
        filters: {
          id: matching.map(({ ID }) => ID),
          ...(keepDuration > 0 ? { until: [`${Math.ceil(keepDuration / NANOS_PER_SECOND)}s`] } : {}),
        },
      })
      yield* matching.filter(({ ID }) => CachesDeleted?.includes(ID) === true).map(usageRecord)
      return
    }
  }

  #worker(): Pick<BuildWorker, 'id' | 'labels' | 'platforms' | 'version'> {
    return {
      id: 'shoal',
      labels: {
        'org.mobyproject.buildkit.worker.executor': 'shoal',
        // Without it, clients refuse outputs of type oci and docker, and push by themselves.
        'org.mobyproject.buildkit.worker.snapshotter': this.#parts.engine.snapshotter.driver,
      },
      platforms: [{ os: 'linux', architecture: this.#parts.architecture, variant: '' }],
      version: { package: 'shoal', version: VERSION, revision: '' },
    }
  }
}

function usageRecord(record: BuildCacheRecord): BuildUsageRecord {
  const time = (text: string): BuildUsageRecord['createdAt'] => ({
    seconds: Math.floor(Date.parse(text) / 1000),
    nanos: 0,
  })
  return make('BuildUsageRecord', {
    id: record.ID,
    mutable: true,
    inUse: record.InUse,
    size: record.Size,
    createdAt: time(record.CreatedAt),
    lastUsedAt: time(record.LastUsedAt),
    usageCount: record.UsageCount,
    description: record.Description,
    recordType: record.Type,
    shared: record.Shared,
  })
}
