import type tls from 'node:tls'
import type { Timer } from '../../base/clock.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import type { Logger } from '../../base/logger.ts'
import type { MessageHandler } from '../../base/message-channel.ts'
import { alignedInterval } from './timers.ts'
import { EMPTY_FRAME, FrameReader, frameOf } from './frames.ts'
import { ACCEPTED, encodeRefusal, PATH_BYTES_MAX } from './message-protocol.ts'
import { identityOf, peerSubject, plainAddress } from './peer-identity.ts'
import {
  ALIVE_NOTE_MS,
  HANDSHAKE_TIMEOUT_MS,
  KEEPALIVE_TIME_MS,
  KEEPALIVE_TIMEOUT_MS,
  MESSAGE_BYTES_MAX,
  SHUTDOWN_GRACE_MS,
} from './rpc-limits.ts'

/** A sender that is silent for longer is dead. */
const SILENCE_MAX_MS = KEEPALIVE_TIME_MS + KEEPALIVE_TIMEOUT_MS

interface Incoming {
  readonly socket: tls.TLSSocket
  heardAtMs: number
}

/** The receiving side of message channels (sending side: MessageSocket). */
export class MessageReceiver implements Disposable {
  readonly #logger: Logger
  readonly #handlers = new Map<string, MessageHandler>()
  readonly #incoming = new Set<Incoming>()
  #timer: Timer | undefined
  #ranAtMs = 0
  readonly #gone = new ShoalError('cancelled', 'cancelled', 'the sender went away')

  constructor(options: { readonly logger: Logger }) {
    this.#logger = options.logger
  }

  /** As MessageServer.handleMessages. */
  handle(path: string, handler: MessageHandler): void {
    if (this.#handlers.has(path))
      throw new ShoalError('internal', 'method-registered-twice', `${path} is registered twice`)
    this.#handlers.set(path, handler)
  }

  /** Takes over a connection, whose certificate was verified if it has one. An error closes only this connection. */
  receive(socket: tls.TLSSocket): void {
    const incoming: Incoming = { socket, heardAtMs: performance.now() }
    const abort = new AbortController()
    const pathTimer = setTimeout(() => socket.destroy(), HANDSHAKE_TIMEOUT_MS)
    let take: ((message: Uint8Array) => void) | undefined
    let isAccepted = false
    let isOver = false
    let signedAtMs = incoming.heardAtMs
    const sign = (): void => {
      signedAtMs = incoming.heardAtMs
      giveSignOfLife(socket)
    }
    const reader = new FrameReader(PATH_BYTES_MAX, frame => {
      if (frame.length === 0) {
        sign()
      } else if (take === undefined) {
        clearTimeout(pathTimer)
        take = this.#open(Buffer.from(frame).toString(), socket, abort.signal)
        reader.bytesMax = MESSAGE_BYTES_MAX
      } else {
        take(frame)
        if (!isAccepted) socket.write(frameOf(ACCEPTED))
        isAccepted = true
      }
    })
    const over = (): void => {
      isOver = true
      clearTimeout(pathTimer)
      abort.abort(this.#gone)
    }
    socket.on('data', (chunk: Buffer) => {
      incoming.heardAtMs = performance.now()
      if (isOver) return
      try {
        reader.read(chunk)
        // On a slow link, a keepalive request may wait behind much data, so a keepalive is sent unasked.
        if (incoming.heardAtMs - signedAtMs > ALIVE_NOTE_MS) sign()
      } catch (error) {
        over()
        this.#refuse(socket, error)
      }
    })
    socket.on('close', () => {
      this.#incoming.delete(incoming)
      over()
    })
    this.#incoming.add(incoming)
    this.#watch()
  }

  /** Closes all channels. */
  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#timer = undefined
    for (const { socket } of this.#incoming) socket.destroy()
  }

  #open(path: string, socket: tls.TLSSocket, signal: AbortSignal): (message: Uint8Array) => void {
    const handler = this.#handlers.get(path)
    if (handler === undefined)
      throw new ShoalError(
        'not-implemented',
        'no-such-method',
        'the server does not take such messages; run the same version on both nodes',
      )
    return handler({
      identity: identityOf(peerSubject(socket)),
      remoteAddress: plainAddress(socket.remoteAddress ?? ''),
      isLocal: false,
      signal,
      metadata: {},
    })
  }

  /**
   * Sends the refusal, and leaves closing to the sender. Closing here would reset the connection if more data arrives,
   * and lose the refusal.
   */
  #refuse(socket: tls.TLSSocket, error: unknown): void {
    if (!(error instanceof ShoalError)) this.#logger.error('handler of messages failed', { err: error })
    socket.end(
      frameOf(
        encodeRefusal(
          error instanceof ShoalError ? error : new ShoalError('internal', 'internal-error', messageOf(error)),
        ),
      ),
    )
    const timer = setTimeout(() => socket.destroy(), SHUTDOWN_GRACE_MS)
    socket.once('close', () => clearTimeout(timer))
  }

  /** Closes connections whose sender is dead. */
  #watch(): void {
    if (this.#timer !== undefined) return
    this.#ranAtMs = performance.now()
    this.#timer = alignedInterval(ALIVE_NOTE_MS, () => {
      const nowMs = performance.now()
      const wasStopped = nowMs - this.#ranAtMs > 2 * ALIVE_NOTE_MS
      this.#ranAtMs = nowMs
      // Data that arrived while this process was suspended is read after this.
      if (wasStopped) return
      for (const { socket, heardAtMs } of this.#incoming) if (nowMs - heardAtMs > SILENCE_MAX_MS) socket.destroy()
    })
  }
}

/** Skipped while data is queued: a peer that never reads must not cost memory. */
function giveSignOfLife(socket: tls.TLSSocket): void {
  if (socket.writableLength === 0) socket.write(EMPTY_FRAME)
}
