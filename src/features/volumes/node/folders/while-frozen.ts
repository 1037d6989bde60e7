import type { LocalEngine } from '../../../../../agent/engine/local-engine.ts'
import type { KeyedMutex } from '../../../../base/async/keyed-mutex.ts'
import { poll } from '../../../../base/async/poll.ts'
import { ShoalError } from '../../../../base/errors.ts'
import { freezeWriters } from '../transfer/freeze-writers.ts'
import type { FreezeHost } from '../volume-host.ts'

/** How long containers stay frozen at most, and how long a volume may be busy before that. */
const FREEZE_MAX_MS = 10_000
/** No further file is changed this close to the end of a freeze. */
const MARGIN_MS = 2_000
const POLL_MS = 200

export interface FolderHost extends FreezeHost {
  readonly engine: LocalEngine
  /** Locks by volume name, since a volume has one staging folder and one record. */
  readonly updateLocks: KeyedMutex
}

/**
 * Runs `work` while all containers of a volume are frozen, and no other can start.
 * @throws ShoalError `volume-in-use`
 */
export async function whileFrozen(
  host: FolderHost,
  name: string,
  work: (assertAlone: () => void) => Promise<void>,
): Promise<void> {
  const { engine, clock, logger } = host
  const attempt = async (users: readonly string[]): Promise<boolean> => {
    const running = await engine.containers.list({ filters: { volume: [name], status: ['running', 'paused'] } })
    // Any other user is a copy of files, or a container that is starting or ending. Neither can be frozen.
    if (!users.every(user => running.some(({ Id }) => Id === user))) return false
    const untilMs = clock.monotonicMs() + FREEZE_MAX_MS - MARGIN_MS
    const freeze = await freezeWriters(host, users, FREEZE_MAX_MS).catch((err: unknown) => {
      logger.debug('cannot freeze a container, which may have ended', { volume: name, err })
    })
    if (freeze === undefined) return false
    try {
      await work(() => {
        if (clock.monotonicMs() > untilMs) throw inUse(`the containers of volume ${name} cannot stay frozen any longer`)
      })
      return true
    } finally {
      freeze.end()
    }
  }
  const options = { clock, intervalMs: POLL_MS, timeoutMs: FREEZE_MAX_MS }
  if ((await poll(() => engine.volumeArchives.withoutNewUsers(name, attempt), options)) === undefined)
    throw inUse(`volume ${name} is being copied, or its containers keep restarting`)
}

function inUse(why: string): ShoalError {
  return new ShoalError('conflict', 'volume-in-use', `${why}; try again`)
}
