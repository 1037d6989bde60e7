import type { Duplex } from 'node:stream'
import { ManagerWays } from '../../../../agent/manager-ways.ts'
import { make } from '../../../api/codec/codec.ts'
import { DASHBOARD_RELAY_RPC } from '../../../api/generated/methods.ts'
import type { RelayPart } from '../../../api/generated/relay.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { createLatch } from '../../../base/async/latch.ts'
import type { Logger } from '../../../base/logger.ts'
import type { RpcDialer } from '../../../base/rpc.ts'
import { RelayStream } from '../../../daemon/task-access/relay-stream.ts'

/** For a manager's daemon to take a connection; then the next one is asked. */
const ACCEPT_TIMEOUT_MS = 3_000
/** A manager that has failed is asked last for this long. */
const SHUN_MS = 60_000
const NO_MANAGER = 'No manager of the cluster answers. Try again in a few seconds.\n'
const NO_MANAGER_RESPONSE =
  'HTTP/1.1 503 Service Unavailable\r\nContent-Type: text/plain\r\nCache-Control: no-store\r\nRetry-After: 5\r\n' +
  `Connection: close\r\nContent-Length: ${NO_MANAGER.length}\r\n\r\n${NO_MANAGER}`

export interface DashboardHopParts {
  readonly dialer: RpcDialer
  /** Addresses, the best first. */
  readonly managers: () => readonly string[]
  readonly clock: Clock
  readonly logger: Logger
}

/** Carries the proxy's connections for the dashboard to a manager, in the cluster's mutual TLS. */
export class DashboardHop implements AsyncDisposable {
  readonly #parts: DashboardHopParts
  readonly #ways: ManagerWays
  readonly #failedMs = new Map<string, number>()

  constructor(parts: DashboardHopParts) {
    this.#parts = parts
    this.#ways = new ManagerWays(parts.dialer, parts.clock)
  }

  /** A connection to the first manager that takes it. If none does, it answers 503 itself. */
  connect(): Duplex {
    return new RelayStream({ lingers: false, open: (parts, signal) => this.#relay(parts, signal) })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#ways[Symbol.asyncDispose]()
  }

  async *#relay(parts: AsyncIterable<RelayPart>, signal: AbortSignal): AsyncIterable<RelayPart> {
    for (const address of this.#inOrder()) {
      const attempt = { isAccepted: false }
      try {
        yield* this.#through(address, parts, attempt, signal)
        if (attempt.isAccepted) return
      } catch (error) {
        if (attempt.isAccepted || signal.aborted) throw error
        this.#parts.logger.debug('a manager does not serve the dashboard', { address, reason: messageOf(error) })
      }
      this.#failedMs.set(address, this.#parts.clock.monotonicMs())
    }
    yield make('RelayPart', { data: Buffer.from(NO_MANAGER_RESPONSE) })
  }

  /** Sends nothing of the request before the daemon is there, so no request reaches two managers. */
  async *#through(
    address: string,
    parts: AsyncIterable<RelayPart>,
    attempt: { isAccepted: boolean },
    outer: AbortSignal,
  ): AsyncIterable<RelayPart> {
    using way = this.#ways.take(address)
    const [decided, late] = [createLatch(), new AbortController()]
    const timer = this.#parts.clock.after(ACCEPT_TIMEOUT_MS, () =>
      late.abort(new ShoalError('unavailable', 'node-unreachable', 'it did not answer in time')),
    )
    async function* sent(): AsyncIterable<RelayPart> {
      yield make('RelayPart', {})
      await decided.opened
      if (attempt.isAccepted) yield* parts
    }
    try {
      const signal = AbortSignal.any([outer, late.signal])
      for await (const part of way.client.stream(DASHBOARD_RELAY_RPC.open, sent(), { signal })) {
        if (part.found !== undefined) continue
        attempt.isAccepted = true
        timer.cancel()
        decided.open()
        yield part
      }
    } finally {
      timer.cancel()
      decided.open()
    }
  }

  #inOrder(): readonly string[] {
    const nowMs = this.#parts.clock.monotonicMs()
    for (const [address, atMs] of this.#failedMs) if (nowMs - atMs > SHUN_MS) this.#failedMs.delete(address)
    const failed = (address: string): number => Number(this.#failedMs.has(address))
    return [...new Set(this.#parts.managers())].filter(Boolean).sort((a, b) => failed(a) - failed(b))
  }
}
