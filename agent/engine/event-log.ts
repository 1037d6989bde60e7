import type { EventMessage } from '../../src/api/engine/engine-json.ts'
import { Channel } from '../../src/base/async/channel.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { EngineEvents } from './engine.ts'

/** Number of events kept of each type, so that those of containers and their health checks displace no others. */
const RECENT_MAX = 256
const SUBSCRIBER_QUEUE_MAX = 4096
/** Step between events of the same time. Times are JSON numbers, which have a resolution of 256 ns. */
const STEP_NANOS = 1000n
/** A larger difference means that the clock was set; bursts of events do not run ahead this far. */
const CLOCK_SET_NANOS = 2_000_000_000n
export type EventType = 'container' | 'image' | 'network' | 'volume' | 'plugin' | 'daemon'

/** Publishes events and keeps the latest. */
export class EventLog implements EngineEvents {
  readonly #clock: Clock
  readonly #recent = new Map<EventType, { readonly order: number; readonly event: EventMessage }[]>()
  readonly #subscribers = new Set<Channel<EventMessage>>()
  #lastNanos = 0n
  #count = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  publish(type: EventType, action: string, id: string, attributes: Readonly<Record<string, string>>): void {
    const nowMs = this.#clock.nowMs()
    const nanos = BigInt(Math.floor(nowMs)) * 1_000_000n
    // Events never share a time, so that clients can resume after the last one they saw. A clock that was set back is
    // followed, since clients compare `since` and `until` with it.
    this.#lastNanos =
      nanos > this.#lastNanos || this.#lastNanos - nanos > CLOCK_SET_NANOS ? nanos : this.#lastNanos + STEP_NANOS
    const event = {
      // Fields for clients before API 1.22, on container and image events only.
      ...(type === 'container'
        ? { status: action, id, from: attributes['image'] ?? '' }
        : type === 'image'
          ? { status: action, id }
          : {}),
      Type: type,
      Action: action,
      Actor: { ID: id, Attributes: attributes },
      scope: 'local' as const,
      time: Number(this.#lastNanos / 1_000_000_000n),
      timeNano: Number(this.#lastNanos),
    }
    this.#count++
    const recent = this.#recent.get(type) ?? []
    this.#recent.set(type, recent)
    recent.push({ order: this.#count, event })
    if (recent.length > RECENT_MAX) recent.shift()
    for (const subscriber of this.#subscribers) subscriber.push(event)
  }

  subscribe(signal: AbortSignal): AsyncIterable<EventMessage> {
    const onAbort = (): void => channel.close()
    const channel: Channel<EventMessage> = new Channel(SUBSCRIBER_QUEUE_MAX, () => {
      this.#subscribers.delete(channel)
      signal.removeEventListener('abort', onAbort)
    })
    if (signal.aborted) {
      channel.close()
      return channel
    }
    this.#subscribers.add(channel)
    signal.addEventListener('abort', onAbort, { once: true })
    return channel
  }

  /** Number of events published. */
  get count(): number {
    return this.#count
  }
  get subscriberCount(): number {
    return this.#subscribers.size
  }

  recent(): readonly EventMessage[] {
    return [...this.#recent.values()]
      .flat()
      .sort((a, b) => a.order - b.order)
      .map(({ event }) => event)
  }
}
