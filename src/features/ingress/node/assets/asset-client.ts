import { Agent, get, type IncomingHttpHeaders, type IncomingMessage } from 'node:http'
import type { Socket } from 'node:net'
import { abortable } from '../../../../base/async/abort.ts'

const CONNECTIONS_MAX = 4

export interface Answer {
  readonly status: number
  readonly headers: IncomingHttpHeaders
  /** Undefined if it is longer than the caller allows. */
  readonly body: Buffer | undefined
}

/** Sends GET requests to one server in the ingress network, over a few connections that it reuses. */
export class AssetClient implements Disposable {
  readonly #agent = new Agent({ keepAlive: true, maxSockets: CONNECTIONS_MAX })
  readonly #headers: Readonly<Record<string, string>>
  readonly #signal: AbortSignal

  constructor(connect: () => Socket, headers: Readonly<Record<string, string>>, signal: AbortSignal) {
    // Through the callback, since the agent also connects from its event handlers, where an error would end the daemon.
    const createConnection = (_: unknown, done: (error: unknown, socket?: Socket) => void): void => {
      try {
        done(null, connect())
      } catch (error) {
        done(error)
      }
    }
    Object.assign(this.#agent, { createConnection })
    this.#headers = headers
    this.#signal = signal
  }

  async get(path: string, bytesMax: number): Promise<Answer> {
    this.#signal.throwIfAborted()
    return abortable(this.#get(path, bytesMax), this.#signal)
  }

  /** Does the work for all items, one for each connection at a time. */
  async forEach<T>(items: readonly T[], work: (item: T) => Promise<void>): Promise<void> {
    const left = items.values()
    const lanes = Array.from({ length: CONNECTIONS_MAX }, async () => {
      for (const item of left) await work(item)
    })
    await Promise.allSettled(lanes)
    await Promise.all(lanes)
  }

  [Symbol.dispose](): void {
    this.#agent.destroy()
  }

  async #get(path: string, bytesMax: number): Promise<Answer> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      get({ agent: this.#agent, path, headers: this.#headers }, resolve).on('error', reject)
    })
    const { statusCode: status = 0, headers } = response
    const parts: Buffer[] = []
    let bytes = 0
    for await (const part of response as AsyncIterable<Buffer>) {
      if ((bytes += part.length) > bytesMax) return { status, headers, body: undefined }
      parts.push(part)
    }
    return { status, headers, body: Buffer.concat(parts) }
  }
}
