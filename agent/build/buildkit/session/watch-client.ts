import { HEALTH_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { Clock } from '../../../../src/base/clock.ts'
import type { BuildClient } from './client-session.ts'

const HEALTH_INTERVAL_MS = 5_000
/** A client may be busy with a large context, or stopped for a moment (Ctrl-Z). */
const HEALTH_TIMEOUT_MS = 15_000
const MISSES_MAX = 2

/** Health-checks a client and closes its session if it stops responding: a dead connection can stay open for hours. */
export async function watchClient(client: BuildClient & Disposable, clock: Clock): Promise<void> {
  const closed = new AbortController()
  client.onClose(() => closed.abort())
  for (let misses = 0; misses < MISSES_MAX;) {
    await clock.sleep(HEALTH_INTERVAL_MS, closed.signal)
    const limit = new AbortController()
    const timer = clock.after(HEALTH_TIMEOUT_MS, () => limit.abort())
    try {
      await client.unary(HEALTH_RPC.check, { service: '' }, { signal: limit.signal })
      misses = 0
    } catch {
      // Only a timeout is a miss. An error response is fine, since old clients lack this method.
      misses = limit.signal.aborted ? misses + 1 : 0
    } finally {
      timer.cancel()
    }
  }
  client[Symbol.dispose]()
}
