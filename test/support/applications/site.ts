import assert from 'node:assert/strict'
import { once } from 'node:events'
import { Agent, request, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import { Socket } from 'node:net'
import { text } from 'node:stream/consumers'
import { WebSocket } from 'ws'
import { createLinuxNetworkKernel } from '../../../agent/kernel/linux/linux-network-kernel.ts'

const { sockets } = createLinuxNetworkKernel()
const PATIENCE_MS = 90_000
/** The client closes an idle connection before any server would. */
const IDLE_MS = 1000

export interface Answer {
  readonly headers: IncomingHttpHeaders
  readonly body: string
}

/** A client of a web application, which it reaches through a port of one of a lab's hosts. It repeats no request. */
export class Site {
  /** Sent with each request. A login adds to them. */
  readonly headers: Record<string, string> = {}
  host = 1
  readonly #origin: string
  readonly #agent = new Agent({ keepAlive: true, timeout: IDLE_MS })
  #requests = 0

  constructor(lab: string, domain: string, port: number) {
    this.#origin = `http://${domain}:${port}`
    this.#agent.createConnection = (): Socket =>
      new Socket({ fd: sockets.connect(`/run/netns/${lab}-lan`, `10.99.0.${this.host}`, port) })
  }

  async get(path: string): Promise<Answer> {
    return this.#send('GET', path, undefined, 200)
  }

  async json<T>(path: string): Promise<T> {
    return JSON.parse((await this.get(path)).body) as T
  }

  /** @throws unless the answer has this status */
  async post(path: string, body: string | Readonly<Record<string, string>>, status = 201): Promise<Answer> {
    return this.#send('POST', path, typeof body === 'string' ? body : String(new URLSearchParams(body)), status)
  }

  async openWebSocket(): Promise<WebSocket> {
    const socket = new WebSocket(this.#origin, { agent: this.#agent, handshakeTimeout: PATIENCE_MS })
    await once(socket, 'open')
    return socket
  }

  async #send(method: string, path: string, body: string | undefined, status: number): Promise<Answer> {
    const headers = {
      ...this.headers,
      'content-type': 'application/x-www-form-urlencoded',
      // New and kept connections take turns.
      connection: this.#requests++ % 2 === 0 ? 'keep-alive' : 'close',
    }
    const options = { method, headers, agent: this.#agent, signal: AbortSignal.timeout(PATIENCE_MS) }
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(this.#origin + path, options, resolve)
        .on('error', reject)
        .end(body)
    })
    const answer = await text(response)
    assert(
      response.statusCode === status,
      `${method} ${path}: ${response.statusCode} ${JSON.stringify(answer.slice(0, 120))}`,
    )
    return { headers: response.headers, body: answer }
  }
}
