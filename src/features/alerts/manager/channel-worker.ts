import type { AlertChannel, AlertMessage } from '../../../api/generated/alerts.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import type { FeatureParts } from '../../../../manager/feature/feature.ts'
import type { SendFailure } from './send-alert.ts'
import { CHANNEL, takesMessages } from './records.ts'
import type { Stored } from '../../../../manager/store/resource-kind.ts'
import { recordDelivered } from './history.ts'
import { createMessage, messageChannels, nextFor, trimOutbox } from './outbox.ts'
import { attempt, type SenderParts } from './sender.ts'

/** Slack and Telegram take one message a second. */
export const PACE_MS = 1_000
const HEARTBEAT_MS = 60_000
const RETRY = { baseMs: 2_000, maxMs: 60_000 }
const REFUSED_RETRY = { baseMs: 15_000, maxMs: 600_000 }
const RETRY_AFTER_MAX_MS = 3_600_000
/** When messages have waited this long for every channel, the heartbeat stops: it is the last way to a person. */
const UNHEARD_MS = 600_000
const STORE_RETRY_MS = 5_000

/** The pause before the next attempt at a channel. */
export function pauseAfter(failures: number, { isRefusal, retryAfterMs = 0 }: SendFailure): number {
  const ownMs = delayAfter(failures, isRefusal === true ? REFUSED_RETRY : RETRY)
  return Math.max(ownMs, Math.min(retryAfterMs, RETRY_AFTER_MAX_MS))
}

/** Delivers the messages of one channel, in order, for one leadership. */
export class ChannelWorker {
  /** Of a heartbeat, which would otherwise write to the store every minute. */
  sentAtMs = 0
  readonly #parts: FeatureParts & SenderParts
  readonly #name: string
  readonly #wakeup: Wakeup
  /** May be ahead of the store, while that takes no writes. */
  #delivered = 0
  #failures = 0
  #dueMs = 0

  constructor(parts: FeatureParts & SenderParts, name: string) {
    this.#parts = parts
    this.#name = name
    this.#wakeup = new Wakeup(parts.clock)
  }

  /** Looks for new messages. A pause after a failure goes on. */
  wake(): void {
    this.#wakeup.wake()
  }

  /** Ends a pause, after the channel has taken a test. */
  resume(): void {
    this.#failures = 0
    this.#dueMs = 0
    this.#wakeup.wake()
  }

  /** Ends when the channel is removed. */
  async run(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#parts
    const askedMs = (CHANNEL.get(store.view(), this.#name)?.value.retryAtMs ?? 0) - clock.nowMs()
    this.#pause(Math.min(askedMs, RETRY_AFTER_MAX_MS))
    for (;;) {
      const channel = CHANNEL.get(store.view(), this.#name)
      if (channel === undefined) return
      const waitMs = this.#dueMs - clock.monotonicMs()
      try {
        if (waitMs > 0) await this.#wakeup.wait(signal, waitMs)
        else if (takesMessages(channel.value)) await this.#deliver(channel, signal)
        else await this.#beat(channel.value, signal)
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot store the state of a channel, will try again', { channel: this.#name, err })
        this.#dueMs = Math.max(this.#dueMs, clock.monotonicMs() + STORE_RETRY_MS)
      }
    }
  }

  /** Stores the outcome of an attempt, unless the channel has another address by now. */
  async record(
    tried: AlertChannel,
    failure: SendFailure | undefined,
    signal: AbortSignal,
    told?: AlertMessage,
  ): Promise<void> {
    const { store, clock } = this.#parts
    const nowMs = clock.nowMs()
    await store.update(tx => {
      const channel = CHANNEL.get(tx, this.#name)?.value
      if (channel?.address !== tried.address) return
      if (failure === undefined) {
        const delivered = Math.max(channel.delivered, this.#delivered)
        const dropped = Math.max(0, channel.dropped - (told?.dropped ?? 0))
        const healthy = { sentAtMs: nowMs, failingSinceMs: 0, error: '', retryAtMs: 0 }
        CHANNEL.put(tx, this.#name, { ...channel, ...healthy, delivered, dropped })
        if (told !== undefined) recordDelivered(tx, told, this.#name)
        trimOutbox(tx)
      } else if (failure.error !== channel.error || failure.retryAfterMs !== undefined) {
        const retryAtMs = failure.retryAfterMs === undefined ? 0 : nowMs + failure.retryAfterMs
        const failingSinceMs = channel.failingSinceMs || nowMs
        CHANNEL.put(tx, this.#name, { ...channel, failingSinceMs, error: failure.error, retryAtMs })
      }
    }, signal)
  }

  async #deliver(channel: Stored<AlertChannel>, signal: AbortSignal): Promise<void> {
    if (this.#delivered > channel.value.delivered) return this.#storePlace(signal)
    const next = nextFor(this.#parts.store.view(), channel)
    if (next === undefined) return this.#wakeup.wait(signal)
    const { sequence, message } = next
    const failure = message && (await this.#send(channel.value, message, signal))
    if (failure === undefined) this.#delivered = sequence
    if (message !== undefined) await this.record(channel.value, failure, signal, message)
  }

  async #storePlace(signal: AbortSignal): Promise<void> {
    await this.#parts.store.update(tx => {
      const channel = CHANNEL.get(tx, this.#name)?.value
      if (channel === undefined || channel.delivered >= this.#delivered) return
      CHANNEL.put(tx, this.#name, { ...channel, delivered: this.#delivered })
      trimOutbox(tx)
    }, signal)
  }

  async #beat(channel: AlertChannel, signal: AbortSignal): Promise<void> {
    const { clock } = this.#parts
    if (this.#isUnheard()) {
      this.#pause(HEARTBEAT_MS)
      return this.record(channel, { error: 'paused, because no channel takes the waiting messages' }, signal)
    }
    const beganMs = clock.monotonicMs()
    const failure = await this.#send(channel, createMessage('', 0, '', []), signal)
    if (failure === undefined) {
      this.#dueMs = beganMs + HEARTBEAT_MS
      this.sentAtMs = clock.nowMs()
      if (channel.sentAtMs > 0 && channel.failingSinceMs === 0) return
    } else if (failure.retryAfterMs === undefined) this.#dueMs = Math.min(this.#dueMs, beganMs + HEARTBEAT_MS)
    await this.record(channel, failure, signal)
  }

  #isUnheard(): boolean {
    const { store, clock } = this.#parts
    const channels = messageChannels(store.view())
    const isStuck = (channel: Stored<AlertChannel>): boolean =>
      channel.value.failingSinceMs > 0 &&
      clock.nowMs() - channel.value.failingSinceMs >= UNHEARD_MS &&
      nextFor(store.view(), channel) !== undefined
    return channels.length > 0 && channels.every(isStuck)
  }

  async #send(channel: AlertChannel, message: AlertMessage, signal: AbortSignal): Promise<SendFailure | undefined> {
    const { logger } = this.#parts
    const failure = await attempt(this.#parts, { channel, message }, signal)
    this.#failures = failure === undefined ? 0 : this.#failures + 1
    this.#pause(failure === undefined ? PACE_MS : pauseAfter(this.#failures, failure))
    if (failure !== undefined && failure.error !== channel.error)
      logger.warn('a channel of alerts fails, will try again', { channel: this.#name, reason: failure.error })
    return failure
  }

  #pause(delayMs: number): void {
    this.#dueMs = this.#parts.clock.monotonicMs() + delayMs
  }
}
