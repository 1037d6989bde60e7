import type { Session } from '../../api/dashboard/access.ts'
import type { LiveMessage, LiveRequest, LogsMessage } from '../../api/dashboard/live.ts'
import { ClusterState } from '../model/cluster-state.ts'
import { openSocket, request, RequestError } from './session.ts'

const RECONNECT_MS = 1_000
const UNAUTHORIZED = 401

/** The connection to `/shoal/live`. It reconnects by itself, and subscribes again. */
export class LiveFeed {
  readonly state = new ClusterState()
  /** Since when and why there is no connection. */
  outage: { readonly sinceMs: number; readonly reason: string } | undefined
  isSignedOut = false
  onChange: () => void = () => undefined
  /** Receives log lines. Called without a message after connecting, when all lines will be sent again. */
  onLogs: (message?: LogsMessage) => void = () => undefined
  readonly #session: Session
  #socket: WebSocket
  #subscriptions: LiveRequest = { watch: true }
  #clockOffsetMs = 0
  #logsId = 0

  constructor(session: Session) {
    this.#session = session
    this.#socket = this.#connect()
  }

  /** The current time by the daemon's clock, which the timestamps in the rows come from. */
  nowMs(): number {
    return Date.now() + this.#clockOffsetMs
  }

  subscribe(change: LiveRequest): void {
    const numbered = change.logs ? { ...change, logs: { ...change.logs, id: ++this.#logsId } } : change
    this.#subscriptions = { ...this.#subscriptions, ...numbered }
    if (this.#socket.readyState === WebSocket.OPEN) this.#socket.send(JSON.stringify(numbered))
  }

  #connect(): WebSocket {
    const socket = openSocket(this.#session, '/shoal/live')
    socket.onopen = () => {
      this.onLogs()
      socket.send(JSON.stringify(this.#subscriptions))
    }
    socket.onmessage = ({ data }: MessageEvent<string>) => this.#receive(JSON.parse(data) as LiveMessage)
    socket.onclose = () => void this.#reconnect()
    return socket
  }

  #receive(message: LiveMessage): void {
    this.outage = undefined
    if (message.info !== undefined) this.#clockOffsetMs = message.info.nowMs - Date.now()
    if (message.logs?.id === this.#logsId) this.onLogs(message.logs)
    this.state.apply(message)
    this.onChange()
  }

  /** Browsers do not tell why a WebSocket failed, so a plain request finds out. */
  async #reconnect(): Promise<void> {
    if (this.isSignedOut) return
    const sinceMs = this.outage?.sinceMs ?? this.nowMs()
    let reason = 'The live connection was closed; a proxy on the way must pass WebSockets'
    try {
      await request(this.#session, 'GET', '/version')
    } catch (error) {
      this.isSignedOut = error instanceof RequestError && error.status === UNAUTHORIZED
      reason = error instanceof RequestError ? error.message : '"shoal dashboard" or the daemon does not answer'
    }
    this.outage = { sinceMs, reason }
    this.onChange()
    if (!this.isSignedOut) setTimeout(() => (this.#socket = this.#connect()), RECONNECT_MS)
  }
}
