import { freeze, isFrozen, thaw } from '../../../../../agent/engine/container/run/freezer.ts'
import { createLatch } from '../../../../base/async/latch.ts'
import type { FreezeHost } from '../volume-host.ts'
import { prepareWatchdogLogPath } from '../watchdog-log.ts'
import { TEXT as WATCHDOG } from './thaw-watchdog.sh.js'

/** Extra delay before the watchdog thaws the containers, so that the daemon's own timer normally fires first. */
const WATCHDOG_MARGIN_MS = 1_000

export interface Freeze {
  /** Thaws the containers; idempotent. @returns whether they were frozen until now */
  end(): boolean
}

/** Freezes containers for at most `limitMs`. Containers that a user has paused stay paused afterwards. */
export async function freezeWriters(
  host: FreezeHost,
  containerIds: readonly string[],
  limitMs: number,
): Promise<Freeze> {
  // Lock each container: if a copy and a backup overlapped, the first to finish would thaw it too early.
  const over = createLatch()
  for (const id of containerIds.toSorted())
    await new Promise<void>(
      onLocked =>
        void host.freezeLocks.run(id, () => {
          onLocked()
          return over.opened
        }),
    )
  try {
    return await freezeNow(host, containerIds, limitMs, () => over.open())
  } catch (error) {
    over.open()
    throw error
  }
}

async function freezeNow(
  host: FreezeHost,
  containerIds: readonly string[],
  limitMs: number,
  onEnd: () => void,
): Promise<Freeze> {
  const { kernel, clock, engine } = host
  const all = containerIds.flatMap(id => engine.cgroupOf(id) ?? [])
  const cgroups = all.filter(cgroup => !isFrozen(kernel, cgroup))
  const [text, file] = kernel.cgroups.version === 1 ? ['THAWED', 'freezer.state'] : ['0', 'cgroup.freeze']
  const files = cgroups.map(cgroup => kernel.cgroups.filePath(cgroup, 'freezer', file))
  const seconds = String((limitMs + WATCHDOG_MARGIN_MS) / 1000)
  const argv = ['/bin/sh', '-c', WATCHDOG, 'shoal-volume-thaw', seconds, text, ...files]
  const watchdog = kernel.processes.spawnMonitor(argv, { stderrPath: prepareWatchdogLogPath(host) }).control
  watchdog.on('error', () => undefined).resume()
  // A health check fails or hangs in a frozen container, and would get its task replaced.
  const suspensions = containerIds.flatMap(id => engine.suspendHealthChecks(id) ?? [])
  const state = { isOver: false, isExpired: false }
  const end = (): boolean => {
    if (state.isOver) return false
    state.isOver = true
    timer.cancel()
    const wasFrozen = all.every(cgroup => isFrozen(kernel, cgroup))
    for (const cgroup of cgroups) thawQuietly(host, cgroup)
    for (const suspension of suspensions) suspension[Symbol.dispose]()
    watchdog.end('x')
    onEnd()
    return wasFrozen && !state.isExpired
  }
  const timer = clock.after(limitMs, () => {
    state.isExpired = true
    end()
  })
  // Freeze the containers in parallel, so that the snapshot shows them all at the same point in time.
  const results = await Promise.allSettled(cgroups.map(cgroup => freeze(kernel, cgroup, clock)))
  // Thaw again if the time limit has passed: on cgroup v1, freeze() keeps rewriting the state even after the limit.
  if (state.isOver) for (const cgroup of cgroups) thawQuietly(host, cgroup)
  const failed = results.find(result => result.status === 'rejected')
  if (failed === undefined) return { end }
  end()
  throw failed.reason
}

function thawQuietly({ kernel, logger }: FreezeHost, cgroup: string): void {
  try {
    thaw(kernel, cgroup)
  } catch (err) {
    logger.debug('cannot thaw a container, which may have ended', { cgroup, err })
  }
}
