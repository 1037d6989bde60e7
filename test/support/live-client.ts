import { once } from 'node:events'
import { WebSocket } from 'ws'
import type {
  EventRow,
  LiveInfo,
  LiveMessage,
  LiveRequest,
  LogLine,
  NodeRow,
  ServiceRow,
  TaskRow,
} from '../../src/api/dashboard/live.ts'
import { eventually } from './until.ts'

/** A client of `GET /shoal/live` that keeps what a page would. */
export class LiveClient implements Disposable {
  readonly socket: WebSocket
  readonly messages: LiveMessage[] = []
  readonly nodes = new Map<string, NodeRow>()
  readonly services = new Map<string, ServiceRow>()
  readonly tasks = new Map<string, TaskRow>()
  readonly lines: LogLine[] = []
  readonly closed: Promise<{ readonly code: number; readonly reason: string }>
  events: EventRow[] = []
  info: LiveInfo | undefined
  stale: LiveMessage['stale'] = null

  private constructor(socket: WebSocket) {
    this.socket = socket
    socket.on('message', (data: Buffer) => this.#take(JSON.parse(data.toString()) as LiveMessage))
    this.closed = new Promise(resolve =>
      socket.on('close', (code, reason) => resolve({ code, reason: String(reason) })),
    )
  }

  static async open(socketPath: string, request?: LiveRequest, protocols: string[] = []): Promise<LiveClient> {
    const client = new LiveClient(new WebSocket(`ws+unix://${socketPath}:/shoal/live`, protocols))
    await once(client.socket, 'open')
    if (request !== undefined) client.send(request)
    return client
  }

  send(request: LiveRequest): void {
    this.socket.send(JSON.stringify(request))
  }

  node(name: string): NodeRow | undefined {
    return [...this.nodes.values()].find(row => row.name === name)
  }
  service(name: string): ServiceRow | undefined {
    return [...this.services.values()].find(row => row.name === name)
  }
  tasksOf(name: string, state?: string): TaskRow[] {
    const id = this.service(name)?.id
    return [...this.tasks.values()].filter(row => row[1] === id && (state === undefined || row[4] === state))
  }
  /** Texts of the events of the object with this name. */
  texts(name: string): string[] {
    return this.events.filter(event => event.name === name).map(({ text }) => text)
  }

  /** Waits until the probe returns neither undefined nor false. */
  async sees<T>(probe: () => T | undefined | false, timeoutMs = 60_000): Promise<T> {
    return eventually(probe.toString(), timeoutMs, async () => probe() || undefined, 10)
  }

  [Symbol.dispose](): void {
    this.socket.terminate()
  }

  #take(message: LiveMessage): void {
    this.messages.push(message)
    const tables = [this.nodes, this.services, this.tasks]
    if (message.reset === true) {
      for (const table of tables) table.clear()
      this.events = []
    }
    for (const row of message.nodes ?? []) this.nodes.set(row.id, row)
    for (const row of message.services ?? []) this.services.set(row.id, row)
    for (const row of message.tasks ?? []) this.tasks.set(row[0], row)
    for (const id of message.removed ?? []) for (const table of tables) table.delete(id)
    this.events.push(...(message.events ?? []))
    for (const line of message.logs?.lines ?? []) this.lines.push(line)
    this.info = message.info ?? this.info
    if (message.stale !== undefined) this.stale = message.stale
  }
}
