import type { IncomingMessage, ServerResponse } from 'node:http'
import { pipeline } from 'node:stream/promises'
import type { LightAbort } from '../../base/async/abort.ts'
import { assertNever, messageOf } from '../../base/errors.ts'
import type { Clock } from '../../base/clock.ts'
import { errorReply } from './http-status.ts'
import { hijack, upgrade } from './hijack.ts'
import type { Lendable } from './lend-body.ts'
import { sendBody } from './lend-socket.ts'
import { formatLine } from './line-format.ts'
import { serveMessages } from './message-socket.ts'
import { ITEMS_AT_ONCE, type Reply } from './reply.ts'
import { acceptTerminalSocket } from './terminal-socket.ts'
import type { WebSocketUpgrader } from './websocket.ts'

export interface Exchange {
  readonly incoming: IncomingMessage
  readonly response: ServerResponse
  /** Aborted when the client disconnects. */
  readonly gone: LightAbort
  readonly lendable?: Lendable | undefined
}

/** Sends replies. Resolves when the reply is written or the client has disconnected. */
export class ReplySender {
  readonly #clock: Clock
  readonly #webSockets: WebSocketUpgrader

  constructor(clock: Clock, webSockets: WebSocketUpgrader) {
    this.#clock = clock
    this.#webSockets = webSockets
  }

  async send(exchange: Exchange, reply: Reply): Promise<void> {
    const { incoming, response } = exchange
    switch (reply.kind) {
      case 'json':
        return sendText(response, reply.status, 'application/json', `${JSON.stringify(reply.body)}\n`, reply.headers)
      case 'array':
        return sendArray(exchange, reply.items, this.#clock)
      case 'text':
        return sendText(response, reply.status, 'text/plain; charset=utf-8', reply.body, reply.headers)
      case 'empty':
        response.writeHead(reply.status, reply.headers).end()
        return
      case 'later':
        return sendLater(response, reply.body)
      case 'lines':
        return sendLines(exchange, reply)
      case 'stream':
        response.writeHead(200, { 'Content-Type': reply.contentType, ...reply.headers })
        response.flushHeaders()
        return ignoreCut(
          exchange,
          sendBody(reply.stream, response, () => exchange.gone.signal),
        )
      case 'answer':
        response.writeHead(reply.status, reply.headers)
        response.flushHeaders()
        return ignoreCut(exchange, pipeline(reply.stream, response))
      case 'terminal':
        return acceptTerminalSocket(incoming, reply.take, this.#clock)
      case 'hijack':
        return hijack(incoming, reply, this.#clock)
      case 'upgrade':
        return upgrade(incoming, reply)
      case 'websocket':
        return this.#webSockets.upgrade(incoming, reply.stream)
      case 'messages':
        return serveMessages(incoming, reply)
      default:
        return assertNever(reply)
    }
  }

  /** The body of every error: {"message": …, "code": …}. */
  sendError(response: ServerResponse, error: unknown): void {
    const { status, body } = errorReply(error)
    if (status === 304) {
      response.writeHead(status).end()
      return
    }
    sendText(response, status, 'application/json', `${JSON.stringify(body)}\n`)
  }
}

function sendText(
  response: ServerResponse,
  status: number,
  contentType: string,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): void {
  // Node joins a string with the head into one write.
  const length = Buffer.byteLength(text)
  response.writeHead(status, { 'Content-Type': contentType, 'Content-Length': length, ...headers }).end(text)
}

async function sendLater(response: ServerResponse, body: Promise<unknown>): Promise<void> {
  response.writeHead(200, { 'Content-Type': 'application/json' })
  response.flushHeaders()
  try {
    response.end(`${JSON.stringify(await body)}\n`)
  } catch (error) {
    // The status is already sent, so the error goes into the body's Error field.
    response.end(`${JSON.stringify({ StatusCode: -1, Error: { Message: messageOf(error) } })}\n`)
  }
}

async function sendArray(exchange: Exchange, items: Iterable<unknown>, clock: Clock): Promise<void> {
  const { response } = exchange
  response.writeHead(200, { 'Content-Type': 'application/json' })
  await ignoreCut(exchange, pipeline(arrayParts(items, clock), response))
}

/**
 * Yields to other requests between parts, so that a list of 100,000 tasks does not block them. Stream back-pressure
 * alone does not: a fast client never makes the writer wait.
 */
async function* arrayParts(items: Iterable<unknown>, clock: Clock): AsyncIterable<string> {
  let part = '['
  let count = 0
  for (const item of items) {
    part += count === 0 ? JSON.stringify(item) : `,${JSON.stringify(item)}`
    if (++count % ITEMS_AT_ONCE === 0) {
      yield part
      part = ''
      await clock.sleep(0)
    }
  }
  yield `${part}]\n`
}

async function sendLines(exchange: Exchange, reply: Reply & { readonly kind: 'lines' }): Promise<void> {
  const { response } = exchange
  response.writeHead(200, { 'Content-Type': reply.format ?? 'application/json', ...reply.headers })
  // Docker's clients take an early status for the end of a quiet load, so it is sent with the first line, as in
  // dockerd.
  if (!reply.progress) response.flushHeaders()
  await ignoreCut(exchange, pipeline(linesOf(reply), response))
}

async function* linesOf({ values, progress, format }: Reply & { readonly kind: 'lines' }): AsyncIterable<string> {
  try {
    for await (const value of values) yield formatLine(value, format)
  } catch (error) {
    if (!progress) throw error
    const message = messageOf(error)
    yield formatLine({ errorDetail: { message }, error: message }, format)
  }
}

/** Ignores a client that disconnects during a stream; rethrows other errors. */
async function ignoreCut(exchange: Exchange, sent: Promise<void>): Promise<void> {
  try {
    await sent
  } catch (error) {
    if (!exchange.gone.aborted && !exchange.response.destroyed) throw error
  }
}
