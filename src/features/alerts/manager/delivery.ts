/** Delivers queued alert messages to their channels, with retries, and sends heartbeats. */
import type { FeatureParts, LeaderService } from '../../../../manager/feature/feature.ts'
import type { Stored } from '../../../../manager/store/resource-kind.ts'
import type { AlertChannel, AlertMessage } from '../../../api/generated/alerts.ts'
import { delayAfter } from '../../../base/async/backoff.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'
import type { Clock } from '../../../base/clock.ts'
import { POLL_INTERVAL_MS } from './evaluator.ts'
import { createMessage, nonHeartbeatChannels, nextMessageFor, markDeliveredInHistory, trimOutbox } from './outbox.ts'
import { CHANNEL, receivesMessages } from './records.ts'

/** Delay before a new leader delivers, so that managers can first report what they sent during a quorum loss. */
const NEW_LEADER_SEND_DELAY_MS = POLL_INTERVAL_MS + 1_000
/** Minimum time between messages to one channel. Slack and Telegram accept one message a second. */
export const SEND_INTERVAL_MS = 1_000
const HEARTBEAT_MS = 60_000
const RETRY_BACKOFF = { baseMs: 2_000, maxMs: 60_000 }
const REFUSAL_RETRY_BACKOFF = { baseMs: 15_000, maxMs: 600_000 }
const RETRY_AFTER_MAX_MS = 3_600_000
/**
 * The heartbeat stops once every channel has failed this long with messages queued. The external monitor is then the
 * only way left to alert a person.
 */
const PAUSE_HEARTBEAT_AFTER_MS = 600_000
const STORE_RETRY_MS = 5_000
/** Timeout of a delivery attempt: the longest that the Standard Webhooks specification recommends. */
export const SEND_TIMEOUT_MS = 30_000

/** Runs one delivery worker per channel, so that a slow channel does not block the others. */
export class DeliveryWorkers implements LeaderService {
  readonly #deps: FeatureParts & SenderDeps
  readonly #group: TaskGroup
  readonly #running = new Map<string, { readonly worker: ChannelWorker; readonly stop: AbortController }>()
  #isStarted = false

  constructor(deps: FeatureParts & SenderDeps) {
    this.#deps = deps
    this.#group = new TaskGroup(deps.logger)
  }

  start(): void {
    this.#group.run('deliveries', async signal => {
      await this.#deps.clock.sleep(NEW_LEADER_SEND_DELAY_MS, signal)
      this.#isStarted = true
      // Polling also picks up writes that committed after their RPC was cancelled.
      for (; ; await this.#deps.clock.sleep(POLL_INTERVAL_MS, signal)) this.refresh()
    })
  }

  /** Starts, stops and wakes workers after a change to the channels or the queue. */
  refresh(): void {
    if (!this.#isStarted || this.#group.signal.aborted) return
    const names = this.#deps.store
      .view()
      .resourcesOfType(CHANNEL.type)
      .map(({ name }) => name)
    for (const name of this.#running.keys()) if (!names.includes(name)) this.stopWorker(name)
    for (const name of names) (this.#running.get(name)?.worker ?? this.#startWorker(name)).wake()
  }

  /** Stops a channel's worker and aborts its attempt in flight. A later channel of this name gets a new worker. */
  stopWorker(name: string): void {
    this.#running.get(name)?.stop.abort()
    this.#running.delete(name)
  }

  workerOf(name: string): ChannelWorker {
    return this.#running.get(name)?.worker ?? new ChannelWorker(this.#deps, name)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const name of this.#running.keys()) this.stopWorker(name)
    await this.#group[Symbol.asyncDispose]()
  }

  #startWorker(name: string): ChannelWorker {
    const running = { worker: new ChannelWorker(this.#deps, name), stop: new AbortController() }
    this.#running.set(name, running)
    this.#group.run('deliver alerts', async () => {
      try {
        await running.worker.run(running.stop.signal)
      } catch (error) {
        if (!running.stop.signal.aborted) throw error
      } finally {
        if (this.#running.get(name) === running) this.#running.delete(name)
      }
    })
    return running.worker
  }
}

/** The delay before retrying a channel: exponential backoff, or the server's Retry-After if that is longer. */
export function retryDelayMs(failures: number, { isRefusal, retryAfterMs = 0 }: SendFailure): number {
  const backoffMs = delayAfter(failures, isRefusal === true ? REFUSAL_RETRY_BACKOFF : RETRY_BACKOFF)
  return Math.max(backoffMs, Math.min(retryAfterMs, RETRY_AFTER_MAX_MS))
}

/** Delivers the messages of one channel in order, for as long as this manager is the leader. */
class ChannelWorker {
  /** Time of the last successful heartbeat. Kept in memory to avoid a store write every minute. */
  sentAtMs = 0
  readonly #deps: FeatureParts & SenderDeps
  readonly #name: string
  readonly #wakeup: Wakeup
  /** Sequence number of the last delivered message. Ahead of the stored cursor while store writes fail. */
  #delivered = 0
  #failures = 0
  #dueMs = 0

  constructor(deps: FeatureParts & SenderDeps, name: string) {
    this.#deps = deps
    this.#name = name
    this.#wakeup = new Wakeup(deps.clock)
  }

  /** Makes the worker check for new messages. Does not shorten a retry delay. */
  wake(): void {
    this.#wakeup.wake()
  }

  /** Resets the backoff. Called after a test message was delivered. */
  resume(): void {
    this.#failures = 0
    this.#dueMs = 0
    this.#wakeup.wake()
  }

  /** Runs the delivery loop until the channel is removed. */
  async run(signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#deps
    const retryAfterMs = (CHANNEL.get(store.view(), this.#name)?.value.retryAtMs ?? 0) - clock.nowMs()
    this.#pause(Math.min(retryAfterMs, RETRY_AFTER_MAX_MS))
    for (;;) {
      const channel = CHANNEL.get(store.view(), this.#name)
      if (channel === undefined) return
      const waitMs = this.#dueMs - clock.monotonicMs()
      try {
        if (waitMs > 0) await this.#wakeup.wait(signal, waitMs)
        else if (receivesMessages(channel.value)) await this.#deliver(channel, signal)
        else await this.#sendHeartbeat(channel.value, signal)
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot store the state of a channel, will try again', { channel: this.#name, err })
        this.#dueMs = Math.max(this.#dueMs, clock.monotonicMs() + STORE_RETRY_MS)
      }
    }
  }

  /** Stores the outcome of a delivery attempt, unless the channel's address has changed in the meantime. */
  async recordAttempt(
    tried: AlertChannel,
    failure: SendFailure | undefined,
    signal: AbortSignal,
    sent?: AlertMessage,
  ): Promise<void> {
    const { store, clock } = this.#deps
    const nowMs = clock.nowMs()
    await store.update(tx => {
      const channel = CHANNEL.get(tx, this.#name)?.value
      if (channel?.address !== tried.address) return
      if (failure === undefined) {
        const delivered = Math.max(channel.delivered, this.#delivered)
        const dropped = Math.max(0, channel.dropped - (sent?.dropped ?? 0))
        const healthy = { sentAtMs: nowMs, failingSinceMs: 0, error: '', retryAtMs: 0 }
        CHANNEL.put(tx, this.#name, { ...channel, ...healthy, delivered, dropped })
        if (sent !== undefined) markDeliveredInHistory(tx, sent, this.#name)
        trimOutbox(tx)
      } else if (failure.error !== channel.error || failure.retryAfterMs !== undefined) {
        const retryAtMs = failure.retryAfterMs === undefined ? 0 : nowMs + failure.retryAfterMs
        const failingSinceMs = channel.failingSinceMs || nowMs
        CHANNEL.put(tx, this.#name, { ...channel, failingSinceMs, error: failure.error, retryAtMs })
      }
    }, signal)
  }

  async #deliver(channel: Stored<AlertChannel>, signal: AbortSignal): Promise<void> {
    if (this.#delivered > channel.value.delivered) return this.#saveCursor(signal)
    const next = nextMessageFor(this.#deps.store.view(), channel)
    if (next === undefined) return this.#wakeup.wait(signal)
    const { sequence, message } = next
    const failure = message && (await this.#send(channel.value, message, signal))
    if (failure === undefined) this.#delivered = sequence
    if (message !== undefined) await this.recordAttempt(channel.value, failure, signal, message)
  }

  async #saveCursor(signal: AbortSignal): Promise<void> {
    await this.#deps.store.update(tx => {
      const channel = CHANNEL.get(tx, this.#name)?.value
      if (channel === undefined || channel.delivered >= this.#delivered) return
      CHANNEL.put(tx, this.#name, { ...channel, delivered: this.#delivered })
      trimOutbox(tx)
    }, signal)
  }

  async #sendHeartbeat(channel: AlertChannel, signal: AbortSignal): Promise<void> {
    const { clock } = this.#deps
    if (this.#areAllChannelsStuck()) {
      this.#pause(HEARTBEAT_MS)
      return this.recordAttempt(channel, { error: 'paused, because no channel accepts the waiting messages' }, signal)
    }
    const beganMs = clock.monotonicMs()
    const failure = await this.#send(channel, createMessage('', 0, '', []), signal)
    if (failure === undefined) {
      this.#dueMs = beganMs + HEARTBEAT_MS
      this.sentAtMs = clock.nowMs()
      if (channel.sentAtMs > 0 && channel.failingSinceMs === 0) return
    } else if (failure.retryAfterMs === undefined) this.#dueMs = Math.min(this.#dueMs, beganMs + HEARTBEAT_MS)
    await this.recordAttempt(channel, failure, signal)
  }

  #areAllChannelsStuck(): boolean {
    const { store, clock } = this.#deps
    const channels = nonHeartbeatChannels(store.view())
    const isStuck = (channel: Stored<AlertChannel>): boolean =>
      channel.value.failingSinceMs > 0 &&
      clock.nowMs() - channel.value.failingSinceMs >= PAUSE_HEARTBEAT_AFTER_MS &&
      nextMessageFor(store.view(), channel) !== undefined
    return channels.length > 0 && channels.every(isStuck)
  }

  async #send(channel: AlertChannel, message: AlertMessage, signal: AbortSignal): Promise<SendFailure | undefined> {
    const { logger } = this.#deps
    const failure = await trySend(this.#deps, { channel, message }, signal)
    this.#failures = failure === undefined ? 0 : this.#failures + 1
    this.#pause(failure === undefined ? SEND_INTERVAL_MS : retryDelayMs(this.#failures, failure))
    if (failure !== undefined && failure.error !== channel.error)
      logger.warn('cannot deliver to an alert channel, will try again', { channel: this.#name, reason: failure.error })
    return failure
  }

  #pause(delayMs: number): void {
    this.#dueMs = this.#deps.clock.monotonicMs() + delayMs
  }
}

/** Why a message was not delivered to a channel. */
export interface SendFailure {
  /** Human-readable reason, with the channel's address redacted. */
  readonly error: string
  /** The retry delay that the server asks for. */
  readonly retryAfterMs?: number
  /** The server understood and rejected the request. A quick retry would fail too, and may lock the account. */
  readonly isRefusal?: boolean
}

/**
 * Sends one message to a channel. For a heartbeat channel, only pings the URL.
 * @param isOutdated called once the connection is open; if true, the attempt fails and nothing is sent
 * @returns undefined if the message was delivered
 * @throws only the signal's reason
 */
export type SendAlert = (
  channel: AlertChannel,
  message: AlertMessage,
  signal: AbortSignal,
  isOutdated?: () => Promise<boolean>,
) => Promise<SendFailure | undefined>

export interface SenderDeps {
  readonly clock: Clock
  readonly sendAlert: SendAlert | undefined
}

/** Makes one delivery attempt with a timeout. @returns undefined if the message was delivered */
export async function trySend(
  { clock, sendAlert }: SenderDeps,
  { channel, message, timeoutMs = SEND_TIMEOUT_MS, isOutdated }: SendAttempt,
  signal: AbortSignal,
): Promise<SendFailure | undefined> {
  if (sendAlert === undefined) return { error: 'this manager has no network access' }
  signal.throwIfAborted()
  const call = new AbortController()
  const end = (): void => call.abort()
  const timer = clock.after(timeoutMs, end)
  signal.addEventListener('abort', end)
  try {
    return await sendAlert(channel, message, call.signal, isOutdated)
  } catch (error) {
    signal.throwIfAborted()
    if (call.signal.aborted) return { error: `the server has not answered within ${timeoutMs / 1000} s` }
    throw error
  } finally {
    timer.cancel()
    signal.removeEventListener('abort', end)
  }
}

interface SendAttempt {
  readonly channel: AlertChannel
  readonly message: AlertMessage
  readonly timeoutMs?: number
  readonly isOutdated?: () => Promise<boolean>
}
