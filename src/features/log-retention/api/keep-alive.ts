import type { Clock } from '../../../base/clock.ts'

const KEEP_ALIVE_INTERVAL_MS = 2000

/**
 * The values of `open`, with `filler` whenever none has come for a while, so that a search without matches is not taken
 * for a lost connection. The signal of `open` also aborts when the reader stops.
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
