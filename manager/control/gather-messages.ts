import type { WatchMessage } from '../../src/api/generated/control.ts'
import type { Clock } from '../../src/base/clock.ts'

/** An event has up to four specs of 1.5 MiB, and a message at most 64 MiB. */
const EVENTS_MAX = 8

/**
 * Joins the messages that follow another one within `gatherMs`. A single change is sent at once; in a burst of writes,
 * a message for each would wake every manager and its daemon, which costs a quarter of a write. Reads on while it
 * holds a message, so that gathering does not make the watch lag.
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

/** The first part of a version (0) would hide the version before it, from which the client can resume. */
function canJoin(held: WatchMessage, more: WatchMessage): boolean {
  return more.version !== 0 && held.events.length + more.events.length <= EVENTS_MAX
}

/** Undefined after the time, at the end and after a failure: the caller reads those from `next` later. */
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
