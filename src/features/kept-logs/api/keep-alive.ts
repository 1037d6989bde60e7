import type { Clock } from '../../../base/clock.ts'

const KEEP_ALIVE_INTERVAL_MS = 2000

/**
 * Yields the values of `open`, and `heartbeat` whenever the stream is idle, so that a search without matches is not
 * mistaken for a lost connection. The signal passed to `open` also aborts when the consumer stops.
 */
export async function* withKeepAlive<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  heartbeat: T,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<T, void> {
  const stop = new AbortController()
  const values = open(AbortSignal.any([signal, stop.signal]))[Symbol.asyncIterator]()
  try {
    for (let next = values.next(); ;) {
      const result = await resultOrTimeout(next, clock)
      if (result?.done === true) return
      yield result === undefined ? heartbeat : result.value
      if (result !== undefined) next = values.next()
    }
  } finally {
    stop.abort()
    await values.return?.().catch(() => undefined)
  }
}

async function resultOrTimeout<T>(work: Promise<T>, clock: Clock): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.after(KEEP_ALIVE_INTERVAL_MS, () => resolve(undefined))
    void work.then(resolve, reject).finally(() => timer.cancel())
  })
}
