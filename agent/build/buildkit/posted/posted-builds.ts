import type { Readable } from 'node:stream'
import { encode } from '../../../../src/api/codec/codec.ts'
import type { BuildMessage, BuildRequest, PostedBuild } from '../../../../src/api/engine/build-request.ts'
import type { ControlSolveRequest } from '../../../../src/api/generated/buildkit/control.ts'
import { abortable } from '../../../../src/base/async/abort.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { createHexId } from '../../../../src/base/ids.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import { createDeferred } from '../../../engine/runtime/deferred.ts'
import type { ExportAnswer } from '../../export/export-deps.ts'
import type { ClientBuild, ClientBuilds } from '../control/client-builds.ts'
import type { BuildClient, ClientSessions } from '../session/client-session.ts'
import { hasArchive, isImageOutput, toSolveRequest, UPLOAD_REQUEST } from './to-solve-request.ts'

interface PostedDeps {
  readonly builds: ClientBuilds
  readonly sessions: ClientSessions
  readonly engine: Pick<BuilderParts, 'random'>
  readonly solve: (request: ControlSolveRequest, signal: AbortSignal) => Promise<ExportAnswer>
}

/** Builds of POST /build?version=2, by which SDKs ask for BuildKit. Each becomes one Control.Solve. */
export class PostedBuilds {
  readonly #deps: PostedDeps
  /** Running builds, with the ids by which their clients may cancel them. */
  readonly #running = new Map<ClientBuild, string>()

  constructor(deps: PostedDeps) {
    this.#deps = deps
  }

  async *build(request: PostedBuild, body: Readable, signal: AbortSignal): AsyncGenerator<BuildMessage, void> {
    const { sessions, engine } = this.#deps
    const { buildId, remote } = request
    if (buildId.startsWith(`${UPLOAD_REQUEST}:`)) return await this.#offerUpload(request, body, signal)
    using upload = remote === UPLOAD_REQUEST ? await this.#findUpload(buildId, signal) : undefined
    const call = toSolveRequest(request, createHexId(engine.random).slice(0, 25))
    const client = request.session === '' ? undefined : await sessions.find(request.session, signal)
    using session = new RequestSession(request, upload?.body ?? body, client)
    sessions.add(call.session, session, client === undefined ? '' : sessions.folderKeyOf(client))
    const answer = yield* this.#solve(request, call, session, signal)
    const id = call.exporters.some(({ type }) => isImageOutput(type))
      ? answer['containerimage.config.digest']
      : undefined
    if (request.quiet) yield { stream: `${id ?? ''}\n` }
    else if (id !== undefined) yield { id: 'moby.image.id', aux: { ID: id } }
  }

  cancel(buildId: string): void {
    for (const [build, id] of this.#running)
      if (id === buildId) build.stop.abort(new ShoalError('cancelled', 'build-cancelled', 'build cancelled'))
  }

  /** Runs the build and yields its progress. A quiet build yields progress only if it fails. */
  async *#solve(
    request: PostedBuild,
    call: ControlSolveRequest,
    session: RequestSession,
    signal: AbortSignal,
  ): AsyncGenerator<BuildMessage, ExportAnswer> {
    const build = this.#deps.builds.get(call.ref)
    if (request.buildId !== '') this.#running.set(build, request.buildId)
    const answer = this.#deps.solve(call, signal).finally(() => this.#running.delete(build))
    const ended = Promise.allSettled([answer])
    if (request.quiet && (await ended)[0].status === 'fulfilled') return await answer
    // Wait for the archive first: proxies may stop forwarding a request body once the response has begun.
    if (hasArchive(request)) await Promise.race([session.received.promise, ended])
    for await (const status of build.progress.read(signal))
      yield { id: 'moby.buildkit.trace', aux: Buffer.from(encode('BuildStatus', status)).toString('base64') }
    return await answer
  }

  /**
   * Handles the separate POST /build that uploads another request's context archive. Keeps it open until that build has
   * ended.
   */
  async #offerUpload(request: PostedBuild, body: Readable, signal: AbortSignal): Promise<void> {
    using upload = new RequestSession(request, body)
    this.#deps.sessions.add(uploadKey(request.buildId), upload, '')
    await abortable(upload.closed.promise, signal)
  }

  async #findUpload(buildId: string, signal: AbortSignal): Promise<RequestSession | undefined> {
    const found = await this.#deps.sessions.find(uploadKey(`${UPLOAD_REQUEST}:${buildId}`), signal)
    return found instanceof RequestSession ? found : undefined
  }
}

/** The id of an upload's session. The slash keeps it apart from those of deployers, which are "STACK:ID". */
function uploadKey(buildId: string): string {
  return `/${buildId}`
}

/** The session of one POST /build: the request's archive and credentials, plus the client's own session if any. */
class RequestSession implements BuildClient, Disposable {
  readonly posted: NonNullable<BuildClient['posted']>
  /** Resolved when the solver has read the body. */
  readonly received = createDeferred<void>()
  readonly closed = createDeferred<void>()
  readonly body: Readable
  readonly #client: BuildClient | undefined

  constructor({ registryAuth, secrets }: BuildRequest, body: Readable, client?: BuildClient) {
    this.body = body
    this.#client = client
    this.posted = { registryAuth, secrets, archive: this.#archive() }
  }

  readonly unary: BuildClient['unary'] = async (...call) => this.#requireClient().unary(...call)
  readonly stream: BuildClient['stream'] = (...call) => this.#requireClient().stream(...call)
  readonly batches: BuildClient['batches'] = (...call) => this.#requireClient().batches(...call)

  onClose(action: () => void): void {
    void this.closed.promise.then(action)
  }

  [Symbol.dispose](): void {
    this.body.resume()
    this.closed.resolve()
  }

  async *#archive(): AsyncIterable<Uint8Array> {
    try {
      // Destroying the body would close the connection that the response needs.
      yield* this.body.iterator({ destroyOnReturn: false })
    } finally {
      this.received.resolve()
    }
  }

  /**
   * Returns the client's own session. If there is none, throws `not-found`, so that a build continues without optional
   * secrets and credentials.
   */
  #requireClient(): BuildClient {
    if (this.#client !== undefined) return this.#client
    throw new ShoalError('not-found', 'no-build-session', 'no active sessions: this build needs one of POST /session')
  }
}
