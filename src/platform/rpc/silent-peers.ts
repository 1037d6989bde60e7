import type { Socket } from 'node:net'
import type { Timer } from '../../base/clock.ts'
import { alignedInterval } from './timers.ts'
import { ALIVE_NOTE_MS } from './rpc-limits.ts'

interface PeerActivity {
  bytes: number
  silentChecks: number
}

/**
 * Closes connections on which nothing arrives. Clients send keepalives and servers answer them, so both ends of a
 * working connection receive data. Silence is measured in checks instead of time, so that a pause of this process does
 * not count against the peer.
 */
export class SilentPeers implements Disposable {
  readonly #peers = new Map<Socket, PeerActivity>()
  readonly #silenceMaxMs: number
  readonly #checkMs: number
  #timer: Timer | undefined

  /**
   * @param checkMs the interval between checks. Only tests change it: a silent check always counts as the default,
   * ALIVE_NOTE_MS.
   */
  constructor(silenceMaxMs: number, checkMs = ALIVE_NOTE_MS) {
    this.#silenceMaxMs = silenceMaxMs
    this.#checkMs = checkMs
  }

  add(socket: Socket): void {
    this.#peers.set(socket, { bytes: -1, silentChecks: 0 })
    socket.once('close', () => this.#peers.delete(socket))
    this.#timer ??= alignedInterval(this.#checkMs, () => this.#check())
  }

  [Symbol.dispose](): void {
    this.#timer?.cancel()
    this.#timer = undefined
  }

  #check(): void {
    if (this.#peers.size === 0) this[Symbol.dispose]()
    for (const [socket, activity] of this.#peers) {
      const bytes = socket.bytesRead
      activity.silentChecks = bytes === activity.bytes ? activity.silentChecks + 1 : 0
      activity.bytes = bytes
      if (activity.silentChecks * ALIVE_NOTE_MS >= this.#silenceMaxMs) socket.destroy()
    }
  }
}
