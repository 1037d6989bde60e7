import type { Duplex } from 'node:stream'
import { handleOf, type SocketHandle } from '../../base/node-internals.ts'

/** The pause is short, because a Unix socket buffers only about 250 small writes before the client blocks. */
const PAUSE_MS = 1
/** This many reads in a row without a write of ours indicate a streamed list, rather than requests and responses. */
const ARRIVALS_MIN = 16
/** Larger arrivals are bulk data, which a pause would slow down. */
const ARRIVAL_BYTES_MAX = 16 * 1024

/**
 * Briefly pauses reading during a long series of small messages, to batch them. A build client writes each entry of its
 * file list separately, and waking up for every few costs both sides more than processing them.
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

  /**
   * Node's HTTP/2 reads directly from the handle, so the socket's pause() has no effect. Only sockets have a handle.
   */
  get #handle(): SocketHandle | undefined {
    return this.#socket.destroyed ? undefined : handleOf(this.#socket)
  }
}
