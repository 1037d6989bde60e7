import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { RpcMethod } from '../../../../src/base/rpc.ts'
import { watchClient } from './watch-client.ts'

/** Clients open their session before they start a build, so the timeout can be short. */
const OPEN_TIMEOUT_MS = 10_000

interface CallOptions {
  readonly metadata?: Readonly<Record<string, string | readonly string[]>>
  readonly signal?: AbortSignal
}

/** Calls back to the client that started a build, over its session, for files, secrets and credentials. */
export interface BuildClient {
  /** What the client has sent with POST /build. */
  readonly posted?: Pick<BuildRequest, 'registryAuth' | 'secrets'> & { readonly archive: AsyncIterable<Uint8Array> }
  unary<Req, Res>(method: RpcMethod<Req, Res>, request: Req, options?: CallOptions): Promise<Res>
  stream<Req, Res>(method: RpcMethod<Req, Res>, requests: AsyncIterable<Req>, options?: CallOptions): AsyncIterable<Res>
  /** Like `stream`, but batches many small messages in both directions. Responses are left encoded. */
  batches<Req>(
    method: RpcMethod<Req, unknown>,
    requests: AsyncIterable<readonly Req[]>,
    options?: CallOptions,
  ): AsyncIterable<Iterable<Uint8Array>>
  /** Called once, when the connection has ended. */
  onClose(action: () => void): void
}

/** Clients' sessions by id. A session is opened separately from the builds that use it. */
export class ClientSessions {
  readonly #clock: Clock
  readonly #open = new Map<string, BuildClient>()
  readonly #folderKeys = new WeakMap<BuildClient, string>()
  readonly #waiting = new Map<string, Set<() => void>>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @param folderKey the client's name for its folder, the same for each build; '' for none */
  add(id: string, client: BuildClient & Disposable, folderKey: string): void {
    this.#folderKeys.set(client, folderKey)
    this.#open.set(id, client)
    // Ends with the connection.
    watchClient(client, this.#clock).catch(() => undefined)
    client.onClose(() => {
      if (this.#open.get(id) === client) this.#open.delete(id)
    })
    for (const wake of this.#waiting.get(id) ?? []) wake()
  }

  folderKeyOf(client: BuildClient): string {
    return this.#folderKeys.get(client) ?? ''
  }

  /** @throws `no-build-session` (failed-precondition) when the client does not open it */
  async find(id: string, signal: AbortSignal): Promise<BuildClient> {
    const known = this.#open.get(id)
    if (known !== undefined) return known
    const waiting = this.#waiting.get(id) ?? new Set()
    this.#waiting.set(id, waiting)
    let wake = (): void => undefined
    const opened = new Promise<void>(resolve => (wake = resolve))
    waiting.add(wake)
    const timeout = this.#clock.after(OPEN_TIMEOUT_MS, wake)
    signal.addEventListener('abort', wake, { once: true })
    try {
      await opened
    } finally {
      timeout.cancel()
      signal.removeEventListener('abort', wake)
      waiting.delete(wake)
      if (waiting.size === 0) this.#waiting.delete(id)
    }
    signal.throwIfAborted()
    const client = this.#open.get(id)
    if (client === undefined)
      throw new ShoalError('failed-precondition', 'no-build-session', `no active session for ${id}: the client left`)
    return client
  }
}
