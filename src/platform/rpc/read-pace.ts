import type { Duplex } from 'node:stream'
import { handleOf, type SocketHandle } from '../../base/node-internals.ts'

/** A Unix socket holds some 250 small writes, and a client that finds it full stands still. */
const PAUSE_MS = 1
/** Arrivals in a row, without a message of ours, that show a list rather than a dialogue. */
const ARRIVALS_MIN = 16
/** Larger arrivals are bulk data, which a pause would slow down. */
const ARRIVAL_BYTES_MAX = 16 * 1024

/**
 * Pauses the reading of a connection briefly while a long series of small messages arrives. A client writes each file
 * of its list on its own; to wake up for every few of them costs both sides more than the messages.
 */
export class ReadPace {
  readonly #socket: Duplex
  #smallArrivals = 0
  #isPaused = false

  constructor(socket: Duplex) {
    this.#socket = socket
  }

  sent(): void {
    this.#smallArrivals = 0
  }

  arrived(bytes: number): void {
    this.#smallArrivals = bytes > ARRIVAL_BYTES_MAX ? 0 : this.#smallArrivals + 1
    if (this.#smallArrivals < ARRIVALS_MIN || this.#isPaused) return
    this.#isPaused = true
    this.#handle?.readStop()
    setTimeout(() => {
      this.#isPaused = false
      this.#handle?.readStart()
    }, PAUSE_MS)
  }

  /** Node's HTTP/2 reads from the handle itself, so the socket's pause() has no effect. Other streams have none. */
  get #handle(): SocketHandle | undefined {
    return this.#socket.destroyed ? undefined : handleOf(this.#socket)
  }
}
