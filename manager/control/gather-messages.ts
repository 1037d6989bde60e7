import type { WatchMessage } from '../../src/api/generated/control.ts'
import type { Clock } from '../../src/base/clock.ts'

/**
 * Limit on the events in a batch. An event has up to four specs of 1.5 MiB each, and a message may not exceed 64 MiB.
 */
const EVENTS_MAX = 8

/**
 * Batches watch messages that arrive within `gatherMs` of the last one sent. An isolated change is sent at once. In a
 * burst, one message per write would wake every manager and its daemon, at a quarter of the write's cost. Keeps reading
 * while it holds a batch, so that the watch does not lag.
 */
export async function* gatherMessages(
  messages: AsyncIterable<WatchMessage>,
  gatherMs: number,
  clock: Clock,
): AsyncIterable<WatchMessage> {
  const source = messages[Symbol.asyncIterator]()
  let next: Promise<IteratorResult<WatchMessage>> | undefined
  let dueAtMs = -Infinity
  try {
    for (;;) {
      const first = await (next ?? source.next())
      next = undefined
      if (first.done === true) return
      let held = first.value
      while (clock.monotonicMs() < dueAtMs) {
        next = source.next()
        const more = await valueWithin(next, dueAtMs - clock.monotonicMs(), clock)
        if (more === undefined || !canJoin(held, more)) break
        held = { ...more, events: [...held.events, ...more.events] }
        next = undefined
      }
      if (held.events.length > 0) dueAtMs = clock.monotonicMs() + gatherMs
      yield held
    }
  } finally {
    // Not awaited: a pending read ends only with the call's signal.
    source.return?.().catch(() => undefined)
  }
}

/** A partial message (version 0) is never joined: it would overwrite the version that the client resumes from. */
function canJoin(held: WatchMessage, more: WatchMessage): boolean {
  return more.version !== 0 && held.events.length + more.events.length <= EVENTS_MAX
}

/** The next value, or undefined on timeout, end or error. The caller learns which by awaiting `next` later. */
function valueWithin<T>(next: Promise<IteratorResult<T>>, delayMs: number, clock: Clock): Promise<T | undefined> {
  return new Promise(resolve => {
    const timer = clock.after(delayMs, () => resolve(undefined))
    const settle = (value: T | undefined): void => {
      timer.cancel()
      resolve(value)
    }
    next.then(
      result => settle(result.done === true ? undefined : result.value),
      () => settle(undefined),
    )
  })
}
