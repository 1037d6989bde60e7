import { encode } from '../../src/api/codec/codec.ts'
import type { RaftEnvelope } from '../../src/api/generated/raft.ts'
import { Backoff } from '../../src/base/async/backoff.ts'
import type { Clock } from '../../src/base/clock.ts'
import { hasCode } from '../../src/base/errors.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { MessageChannel, MessageDialer } from '../../src/base/message-channel.ts'
import type { Random } from '../../src/base/random.ts'
import { isRejection, REJECTED_BACKOFF } from '../../src/base/async/rejection.ts'

/**
 * The route of raft messages. The first message of a channel is a RaftEnvelope with sender and receiver; each further
 * one is a message of raft.
 */
export const RAFT_MESSAGES = 'shoal.v1.Raft/Messages'

/** Messages queued for one peer (swarmkit's figure). Further ones are dropped, and raft sends them again. */
const QUEUE_MESSAGES_MAX = 4096
/** Bytes queued for one peer, which bounds the cost of one that does not read. */
const QUEUE_BYTES_MAX = 64 * 1024 * 1024
/** Well below the election timeout, so that a returning peer is found before a member campaigns. */
const RECONNECT_BASE_MS = 50
const RECONNECT_MAX_MS = 1000

/** Dependencies of a PeerStream. The callbacks must not throw. */
export interface PeerStreamContext {
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly dialer: MessageDialer
  readonly addr: string
  /** Identifies the sender; has no message. */
  readonly greeting: RaftEnvelope
  /** Messages were lost. */
  readonly onUnreachable: () => void
  /** The peer refused this node's messages. */
  readonly onRefused: (error: unknown) => void
  /**
   * The stream broke, and reconnecting was refused: the peer's process has ended. A broken network or a
   * stopped process gives no such sign.
   */
  readonly onGone: () => void
}

/** A long-lived message channel to a member, reconnected when it breaks. The sender is named once per channel. */
export class PeerStream {
  readonly #context: PeerStreamContext
  readonly #backoff: Backoff
  /** While another node answers at the address, such as a host that was installed anew. */
  readonly #rejectedBackoff: Backoff
  #queue: Uint8Array[] = []
  #queueBytes = 0
  /** Set while the channel accepts messages. */
  #channel: MessageChannel | undefined
  #endPause: () => void = () => {}

  constructor(context: PeerStreamContext) {
    this.#context = context
    this.#backoff = new Backoff({ baseMs: RECONNECT_BASE_MS, maxMs: RECONNECT_MAX_MS, random: context.random })
    this.#rejectedBackoff = new Backoff({ ...REJECTED_BACKOFF, random: context.random })
  }

  /** Sends or queues a message. If the queue is full it drops the message and reports the peer as unreachable. */
  send(message: Uint8Array): void {
    if (this.#channel !== undefined) {
      this.#give(this.#channel, message)
      return
    }
    if (this.#queue.length >= QUEUE_MESSAGES_MAX || this.#queueBytes + message.length > QUEUE_BYTES_MAX) {
      this.#context.onUnreachable()
      return
    }
    this.#queue.push(message)
    this.#queueBytes += message.length
  }

  /** A message of the peer arrived by another way: ends a pause before reconnecting. */
  heard(): void {
    this.#endPause()
  }

  /** Maintains the channel until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const { logger, addr, onUnreachable, onRefused, onGone } = this.#context
    const isOver = (): boolean => signal.aborted
    for (let wasUp = false; !isOver();) {
      const { err, isUp } = await this.#connection(signal)
      if (isOver()) return
      logger.debug('raft peer is not reached', { peer: addr, err })
      onRefused(err)
      const isRefused = hasCode(err, 'rpc-refused')
      if (wasUp && isRefused) onGone()
      // While the kernel frees a large process, its port still accepts connections, which then break.
      wasUp = !isRefused && (wasUp || isUp)
      // Queued messages are outdated once the peer is back; raft repeats those that still matter.
      this.#queue = []
      this.#queueBytes = 0
      onUnreachable()
      if (!isRejection(err)) this.#rejectedBackoff.reset()
      await this.#pause(isRejection(err), signal)
    }
  }

  /** Runs one channel until it closes. */
  async #connection(signal: AbortSignal): Promise<{ readonly err: unknown; readonly isUp: boolean }> {
    const { dialer, addr, greeting } = this.#context
    return new Promise(resolve => {
      let isGreeted = false
      let isUp = false
      const over = (err: unknown): void => {
        signal.removeEventListener('abort', onAbort)
        this.#channel = undefined
        channel[Symbol.dispose]()
        resolve({ err, isUp })
      }
      const onAbort = (): void => over(signal.reason)
      const channel = dialer.openMessages(addr, RAFT_MESSAGES, {
        onReady: () => {
          this.#channel = channel
          if (!isGreeted) this.#give(channel, encode('RaftEnvelope', greeting))
          isGreeted = true
          this.#flush()
        },
        onAccepted: () => {
          this.#backoff.reset()
          isUp = true
        },
        onClosed: over,
      })
      signal.addEventListener('abort', onAbort, { once: true })
    })
  }

  /** Waits before reconnecting. The full delay applies only while the peer is silent. */
  async #pause(isRejected: boolean, signal: AbortSignal): Promise<void> {
    const { clock } = this.#context
    const delayMs = (isRejected ? this.#rejectedBackoff : this.#backoff).next()
    // A peer that rejects this node may still send to it.
    const leastMs = Math.min(delayMs, isRejected ? RECONNECT_MAX_MS : RECONNECT_BASE_MS)
    const heard = new AbortController()
    this.#endPause = () => heard.abort()
    try {
      await clock.sleep(leastMs, signal)
      if (delayMs > leastMs) await clock.sleep(delayMs - leastMs, AbortSignal.any([signal, heard.signal]))
    } catch (error) {
      if (!heard.signal.aborted || signal.aborted) throw error
      this.#backoff.reset()
    } finally {
      this.#endPause = () => {}
    }
  }

  #give(channel: MessageChannel, message: Uint8Array): void {
    if (!channel.send(message)) this.#channel = undefined
  }

  #flush(): void {
    for (let next = this.#queue[0]; next !== undefined && this.#channel !== undefined; next = this.#queue[0]) {
      this.#queue.shift()
      this.#queueBytes -= next.length
      this.#give(this.#channel, next)
    }
  }
}
