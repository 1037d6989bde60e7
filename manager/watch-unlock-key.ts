import { Channel } from '../src/base/async/channel.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { followStore } from './store/follow-store.ts'
import type { ObjectStore } from './store/object-store.ts'

/** Changes buffered for a slow reader: they are made by hand. */
const CHANGES_MAX = 64

/**
 * Streams the unlock key in this manager's own state, then each later one; '' without autolock. Starts once there is a
 * cluster, and ends with the signal.
 */
export async function* watchUnlockKey(
  parts: { readonly store: ObjectStore; readonly clock: Clock; readonly logger: Logger },
  signal: AbortSignal,
): AsyncGenerator<string, void, undefined> {
  const keys = new Channel<string>(CHANGES_MAX, () => {})
  let sent: string | undefined
  await using following = new TaskGroup(parts.logger)
  const onAbort = (): void => keys.fail(signal.reason)
  signal.addEventListener('abort', onAbort, { once: true })
  try {
    following.run('follow the unlock key', stop =>
      followStore(
        parts,
        ({ view }) => {
          const key = view.cluster()?.unlockKey
          if (key === undefined || key === sent) return
          sent = key
          keys.push(key)
        },
        stop,
      ),
    )
    yield* keys
  } finally {
    signal.removeEventListener('abort', onAbort)
  }
}
