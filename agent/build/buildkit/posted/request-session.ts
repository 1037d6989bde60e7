import type { Readable } from 'node:stream'
import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import { createDeferred } from '../../../engine/runtime/deferred.ts'
import type { BuildClient } from '../session/client-session.ts'

/** The session of one POST /build: the request's archive and credentials, plus the client's own session if any. */
export class RequestSession implements BuildClient, Disposable {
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

  /** Throws `not-found`, so that a build continues without optional secrets and credentials. */
  #requireClient(): BuildClient {
    if (this.#client !== undefined) return this.#client
    throw new ShoalError('not-found', 'no-build-session', 'no active sessions: this build needs one of POST /session')
  }
}
