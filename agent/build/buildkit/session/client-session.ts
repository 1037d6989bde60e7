import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import { HEALTH_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { RpcMethod } from '../../../../src/base/rpc.ts'

/** Clients open their session before they start a build, so the timeout can be short. */
const OPEN_TIMEOUT_MS = 10_000

const HEALTH_INTERVAL_MS = 5_000
/** A client may be busy with a large context, or stopped for a moment (Ctrl-Z). */
const HEALTH_TIMEOUT_MS = 15_000
const MISSES_MAX = 2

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
  /** Registers a callback that runs once, when the connection has ended. */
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

  /** @param folderKey BuildKit's shared key, which identifies the client's context folder across builds; '' for none */
  add(id: string, client: BuildClient & Disposable, folderKey: string): void {
    this.#folderKeys.set(client, folderKey)
    this.#open.set(id, client)
    // The health check rejects when the connection closes, which is expected.
    watchClient(client, this.#clock).catch(() => undefined)
    client.onClose(() => {
      if (this.#open.get(id) === client) this.#open.delete(id)
    })
    for (const wake of this.#waiting.get(id) ?? []) wake()
  }

  folderKeyOf(client: BuildClient): string {
    return this.#folderKeys.get(client) ?? ''
  }

  /** Waits for a session. @throws `no-build-session` (failed-precondition) if the client does not open it in time */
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

/** Undefined when the client does not have what it was asked for, or does not know the method. */
export async function unlessMissing<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response
  } catch (error) {
    if (error instanceof ShoalError && ['not-found', 'not-implemented'].includes(error.kind)) return undefined
    throw error
  }
}

/** Health-checks a client and closes its session if it stops responding: a dead connection can stay open for hours. */
export async function watchClient(client: BuildClient & Disposable, clock: Clock): Promise<void> {
  const closed = new AbortController()
  client.onClose(() => closed.abort())
  for (let misses = 0; misses < MISSES_MAX;) {
    await clock.sleep(HEALTH_INTERVAL_MS, closed.signal)
    const limit = new AbortController()
    const timer = clock.after(HEALTH_TIMEOUT_MS, () => limit.abort())
    try {
      await client.unary(HEALTH_RPC.check, { service: '' }, { signal: limit.signal })
      misses = 0
    } catch {
      // Only a timeout is a miss. An error response is fine, since old clients lack this method.
      misses = limit.signal.aborted ? misses + 1 : 0
    } finally {
      timer.cancel()
    }
  }
  client[Symbol.dispose]()
}
