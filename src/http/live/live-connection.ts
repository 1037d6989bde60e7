import type { LiveMessage, LoadRequest, LogsRequest } from '../../api/dashboard/live.ts'
import type { Clock } from '../../base/clock.ts'
import { messageOf } from '../../base/errors.ts'
import type { TaskGroup } from '../../base/async/task-group.ts'
import { CLOSE_INTERNAL_ERROR, CLOSE_POLICY, type MessageSocket } from '../server/message-socket.ts'
import { followLogs } from './follow-logs.ts'
import type { LiveBackend, LoadBackend } from './live-backend.ts'
import { LogSender } from './log-sender.ts'
import { readLiveRequest } from './read-request.ts'
import { RowSender } from './row-sender.ts'
import type { SharedWatch } from './shared-watch.ts'

/** Interval between checks of the host's role and managers. */
const INFO_POLL_MS = 1_000
/** Rate limit: messages from one page per INFO_POLL_MS. Each may start work on all nodes. */
const REQUESTS_MAX = 100

export interface ConnectionDeps {
  readonly backend: LiveBackend
  readonly load: LoadBackend | undefined
  readonly watch: SharedWatch
  readonly group: TaskGroup
  readonly clock: Clock
}

/** The WebSocket connection of one open dashboard page, and its subscriptions, which end with the socket. */
export class LiveConnection {
  readonly #socket: MessageSocket
  readonly #deps: ConnectionDeps
  readonly #rows: RowSender
  readonly #subscriptions = new Map<'load' | 'logs', AbortController>()
  #requests = 0

  constructor(socket: MessageSocket, deps: ConnectionDeps) {
    this.#socket = socket
    this.#deps = deps
    this.#rows = new RowSender(socket, () => deps.watch.whole())
  }

  /** Resolves when the socket has closed. */
  async serve(): Promise<void> {
    const { backend, watch, clock } = this.#deps
    const { closed } = this.#socket
    this.#socket.onMessage(data => this.#receive(data))
    try {
      for (let sent = ''; !closed.aborted; await clock.sleep(INFO_POLL_MS, closed).catch(() => undefined)) {
        this.#requests = 0
        const info = backend.info()
        if (JSON.stringify(info) === sent) continue
        sent = JSON.stringify(info)
        const sending = this.#send({ info: { ...info, nowMs: clock.nowMs() } })
        watch.followRole()
        await sending
      }
    } finally {
      watch.delete(this.#rows)
      for (const subscription of this.#subscriptions.values()) subscription.abort()
    }
  }

  #receive(data: string | Uint8Array): void {
    if (++this.#requests > REQUESTS_MAX)
      return this.#socket.close(CLOSE_POLICY, `more than ${REQUESTS_MAX} messages in a second`)
    try {
      const { watch, load, logs } = readLiveRequest(data)
      if (watch === true) this.#deps.watch.add(this.#rows)
      if (watch === false) {
        this.#deps.watch.delete(this.#rows)
        this.#rows.clear()
      }
      if (load !== undefined) this.#replace('load', load && (async signal => this.#followLoad(load, signal)))
      if (logs !== undefined) this.#replace('logs', logs && (async signal => this.#followLogs(logs, signal)))
    } catch (error) {
      this.#socket.close(CLOSE_POLICY, messageOf(error))
    }
  }

  #replace(kind: 'load' | 'logs', follow: ((signal: AbortSignal) => Promise<void>) | null): void {
    this.#subscriptions.get(kind)?.abort()
    if (follow === null) return
    const subscription = new AbortController()
    this.#subscriptions.set(kind, subscription)
    this.#deps.group.run(`follow ${kind} for the dashboard`, async () =>
      follow(subscription.signal).catch((error: unknown) => {
        if (!subscription.signal.aborted) this.#socket.close(CLOSE_INTERNAL_ERROR, `${kind}: ${messageOf(error)}`)
      }),
    )
  }

  async #followLoad(request: LoadRequest, signal: AbortSignal): Promise<void> {
    for await (const load of this.#deps.load?.followLoad(request, signal) ?? []) {
      if (signal.aborted) return
      await this.#send({ load })
    }
  }

  async #followLogs(request: LogsRequest, signal: AbortSignal): Promise<void> {
    const { backend, clock } = this.#deps
    const sender = new LogSender(request.id, this.#socket, clock)
    signal.addEventListener('abort', () => sender[Symbol.dispose](), { once: true })
    await followLogs(request, { backend, sender, clock }, signal)
  }

  async #send(message: LiveMessage): Promise<void> {
    await this.#socket.send(JSON.stringify(message))
  }
}
