import { join } from 'node:path'
import type { Duplex } from 'node:stream'
import type { BuildWorker, ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { Confinement } from '../../../../src/api/engine/build-request.ts'
import { DIRECT_SOLVE_LABEL } from '../../../../src/api/engine/pushed-image-json.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { unaryHandler, type RpcServer } from '../../../../src/base/rpc.ts'
import { VERSION } from '../../../../src/base/version.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import type { Builder } from '../../../engine/engine.ts'
import type { ExportAnswer } from '../../export/export-deps.ts'
import { emulatedArchitectures } from '../../run/emulation.ts'
import { checkDeployerSolve } from '../confined/decisions.ts'
import { confinedServer, idInStack } from '../confined/confined-server.ts'
import { PerStackCache, StackBaseImages } from '../confined/stack-bases.ts'
import { BuildHistory } from '../history/build-history.ts'
import { recordBuild, serveHistory } from '../history/history-calls.ts'
import { PostedBuilds } from '../posted/posted-builds.ts'
import { ClientSessions, type BuildClient } from '../session/client-session.ts'
import { tunnelConnection } from '../session/tunnel-connection.ts'
import { serveCache } from './cache-calls.ts'
import { ClientBuilds, runInBuild, type ClientBuild } from './client-builds.ts'
import type { FindPushedImage } from './cluster-build.ts'
import { dropUnused, finishBuild } from './finish-build.ts'
import { keepingUnknownFields } from './known-fields.ts'
import { LlbBridge, type BridgeDeps } from './llb-bridge.ts'
import { readFilter } from './record-filter.ts'
import { solveFrontend } from './solve-frontend.ts'
import { readSolveRequest } from './solve-request.ts'

const SESSION_HEADER = 'x-docker-expose-session-uuid'
/** The header with BuildKit's shared key, which identifies the client's context folder across builds. */
const FOLDER_KEY_HEADER = 'x-docker-expose-session-sharedkey'
const LABEL = 'org.mobyproject.buildkit.worker'
const BUILDKIT_VERSION = { package: 'shoal', version: VERSION, revision: '' }

export interface BuildkitDeps {
  readonly builder: Builder
  readonly engine: BuilderParts
  readonly clock: Clock
  /** The entitlements, such as network.host, that the daemon lets clients grant their builds with --allow. */
  readonly entitlements: readonly string[]
  /** "amd64" */
  readonly architecture: string
  /** The address that containers have for "host-gateway". */
  readonly hostGateway: () => Promise<string | undefined>
  readonly findPushedImage?: FindPushedImage | undefined
  /** Turns a connection that a client opened into one over which the daemon calls that client. */
  readonly callOver: (connection: Duplex) => BuildClient & Disposable
}

/** BuildKit's API, as `docker build`, buildx and Compose call it, on the daemon's builder. */
export class BuildkitService {
  /** Serves BuildKit builds that arrive by POST /build instead of gRPC. */
  readonly posted: PostedBuilds
  readonly #deps: BuildkitDeps & { readonly builds: ClientBuilds; readonly sessions: ClientSessions }
  readonly #history: BuildHistory
  readonly #bases = new StackBaseImages()
  /** Ids of the images that each stack's builds have produced. */
  readonly #results = new PerStackCache<true>()

  constructor(deps: BuildkitDeps) {
    this.#deps = { ...deps, builds: new ClientBuilds(deps.clock), sessions: new ClientSessions(deps.clock) }
    this.#history = new BuildHistory(join(deps.engine.root, 'history'))
    this.posted = new PostedBuilds({ ...this.#deps, solve: (call, signal) => this.#solve(call, this.#deps, signal) })
  }

  /** Registers a client's session: the connection on which it serves its files, secrets and credentials. */
  addSession(id: string, connection: Duplex, folderKey = ''): void {
    this.#deps.sessions.add(id, this.#deps.callOver(connection), folderKey)
  }

  /** Like addSession(), for a deployer. @returns a function that accepts the connection @throws `bad-parameter` */
  deployerSessionAcceptor(stack: string, id: string, folderKey: string): (connection: Duplex) => void {
    const [ownId, ownKey] = [idInStack(stack, id), idInStack(stack, folderKey)]
    return connection => this.addSession(ownId, connection, ownKey)
  }

  /** Whether a deployer's build for this stack has lately made the image. */
  hasBuilt(stack: string, imageId: string): boolean {
    return this.#results.get(stack, imageId) === true
  }

  /** @param confinement set when this server's callers are deployers; it applies to all of them */
  register(given: Pick<RpcServer, 'handle'>, confinement?: Confinement): void {
    const { builder, clock } = this.#deps
    const server = confinement === undefined ? given : confinedServer(given, confinement.stack)
    const deps = confinement === undefined ? this.#deps : this.#confinedDeps(confinement)
    server.handle(
      CONTROL_RPC.listWorkers,
      unaryHandler(async ({ filter }) => ({
        record: [await this.#worker()].filter(readFilter<BuildWorker>(filter, { id: ({ id }) => id })),
      })),
    )
    server.handle(
      CONTROL_RPC.info,
      unaryHandler(async () => ({ version: BUILDKIT_VERSION })),
    )
    // Another way to open a session: buildx takes it for folders that several builds share.
    server.handle(CONTROL_RPC.session, (messages, { metadata, signal }) => {
      const { connection, answers } = tunnelConnection(messages, signal)
      this.addSession(metadata[SESSION_HEADER] ?? '', connection, metadata[FOLDER_KEY_HEADER])
      return answers
    })
    server.handle(CONTROL_RPC.status, (requests, { signal }) => this.#status(requests, signal))
    server.handle(
      keepingUnknownFields(CONTROL_RPC.solve, 'ControlSolveRequest'),
      unaryHandler(async (request, { signal }) => ({ exporterResponse: await this.#solve(request, deps, signal) })),
    )
    serveCache(server, builder, clock)
    serveHistory(server, this.#history, clock)
    new LlbBridge(deps).register(server)
  }

  #confinedDeps(confinement: Confinement): BridgeDeps {
    const { engine } = this.#deps
    return {
      ...this.#deps,
      engine: { ...engine, registry: engine.registry.guarded(confinement.checkTarget) },
      confined: { ...confinement, bases: this.#bases },
    }
  }

  async #solve(request: ControlSolveRequest, deps: BridgeDeps, signal: AbortSignal): Promise<ExportAnswer> {
    const { builds, engine, clock } = this.#deps
    const build = builds.start(request.ref)
    const recordEnd = request.internal ? undefined : recordBuild(request, build, { clock, history: this.#history })
    const end = async (reason: unknown): Promise<void> => {
      await builds.end(request.ref, reason)
      await dropUnused(build, builds, engine.store)
    }
    let answer: ExportAnswer
    try {
      answer = await this.#run(request, build, deps, AbortSignal.any([signal, build.stop.signal]))
    } catch (error) {
      await end(error).finally(() => recordEnd?.(undefined, error))
      throw error
    }
    if (deps.confined !== undefined) for (const id of build.kept) this.#results.set(deps.confined.stack, id, true)
    const buildEndedError = new ShoalError('failed-precondition', 'no-such-build', `no such job ${request.ref}`)
    await end(buildEndedError).finally(() => recordEnd?.(answer))
    return answer
  }

  async #run(
    request: ControlSolveRequest,
    build: ClientBuild,
    deps: BridgeDeps,
    signal: AbortSignal,
  ): Promise<ExportAnswer> {
    if (deps.confined !== undefined) checkDeployerSolve(request)
    const settings = readSolveRequest(request, this.#deps.entitlements)
    build.entitlements = settings.entitlements
    build.opened.resolve(settings)
    const onClientClosed = (): void =>
      build.stop.abort(new ShoalError('unavailable', 'build-client-left', 'the client of the build has left'))
    this.#deps.sessions.find(settings.session, signal).then(
      client => client.onClose(onClientClosed),
      // Calls that need the session report that it is missing.
      () => undefined,
    )
    const { frontend, frontendAttrs: frontendOpt, frontendInputs } = request
    if (frontend !== '') {
      const call = make('FrontendSolveRequest', { frontend, frontendOpt, frontendInputs })
      build.returned.resolve(await runInBuild(build, () => solveFrontend(call, build, deps, signal)))
    }
    return finishBuild(request.ref, build, deps, signal)
  }

  async *#status(
    requests: AsyncIterable<{ readonly ref: string }>,
    signal: AbortSignal,
  ): ReturnType<ClientBuild['progress']['read']> {
    for await (const { ref } of requests) {
      const ended = await this.#history.statusOf(ref)
      if (ended !== undefined) yield ended
      else yield* this.#deps.builds.get(ref).progress.read(signal)
      return
    }
  }

  async #worker(): Promise<BuildWorker> {
    const { engine, architecture, hostGateway } = this.#deps
    const gateway = await hostGateway()
    return make('BuildWorker', {
      id: 'shoal',
      labels: {
        [`${LABEL}.executor`]: 'shoal',
        [DIRECT_SOLVE_LABEL]: 'true',
        // Without this label, clients refuse outputs of type oci and docker, and push by themselves.
        [`${LABEL}.snapshotter`]: engine.snapshotter.driver,
        ...(gateway === undefined ? {} : { [`${LABEL}.moby.host-gateway-ip`]: gateway }),
      },
      platforms: [architecture, ...(await emulatedArchitectures())].map(name => ({ os: 'linux', architecture: name })),
      version: BUILDKIT_VERSION,
    })
  }
}
