import { existsSync, readFileSync } from 'node:fs'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import type { Logger } from '../base/logger.ts'
import { poll } from '../base/async/poll.ts'
import { signalProcess } from '../platform/processes/process-state.ts'
import { runProgram } from '../system/run-program.ts'
import type { LiveConfig } from './config/live-config.ts'
import { SERVICE_SETTINGS } from './config/settings/service-settings.ts'
import { stopLeftovers } from './stop-leftovers.ts'
import { daemonPid } from './pid-file.ts'
import { clearFullShutdownRequest, requestFullShutdown } from './shutdown-scope.ts'

const POLL_MS = 50
const UNIT = 'shoal.service'

/**
 * `shoal down`: stops everything of Shoal on this host. A running daemon stops its containers and manager itself, so
 * that it can inform the cluster; leftovers of a dead one are stopped here.
 * @throws ShoalError `needs-root` (permission-denied), `cannot-stop` (failed-precondition) when systemd does not stop
 * its unit
 */
export async function down(live: LiveConfig, logger: Logger, clock: Clock): Promise<void> {
  if (process.getuid?.() !== 0)
    throw new ShoalError('permission-denied', 'needs-root', 'only root can stop everything: run it with sudo')
  const { execRoot, pidFile } = live.current
  requestFullShutdown(execRoot)
  try {
    const pid = daemonPid(pidFile)
    const unit = pid === undefined ? undefined : await unitOf(pid)
    // Stops the socket unit too, which would start the daemon again.
    if (unit !== undefined) await stopUnit(unit)
    else if (execRoot === SERVICE_SETTINGS.execRoot.fallback && pid === undefined) await stopUnit(UNIT)
    if (pid !== undefined) {
      if (unit === undefined) signalProcess(pid, 'SIGTERM')
      await poll(() => daemonPid(pidFile) !== pid, { clock, intervalMs: POLL_MS })
    }
    await stopLeftovers(live, logger)
  } finally {
    clearFullShutdownRequest(execRoot)
  }
}

/** The systemd service whose main process has this pid; undefined for a daemon started without systemd. */
async function unitOf(pid: number): Promise<string | undefined> {
  const file = `/proc/${pid}/cgroup`
  const unit = serviceIn(existsSync(file) ? readFileSync(file, 'utf8') : '')
  if (unit === undefined) return undefined
  return (await systemctl('show', '--property=MainPID', '--value', unit)).trim() === String(pid) ? unit : undefined
}

/** The systemd service named in the content of /proc/PID/cgroup. */
export function serviceIn(cgroups: string): string | undefined {
  return /^(?:0:|\d+:name=systemd):.*\/([^/\n]+\.service)$/m.exec(cgroups)?.[1]
}

async function stopUnit(unit: string): Promise<void> {
  const sockets = (await systemctl('show', '--property=TriggeredBy', '--value', unit)).trim().split(/\s+/)
  const known = (await systemctl('show', '--property=LoadState', '--value', unit)).trim() === 'loaded'
  if (known) await systemctl('stop', ...sockets.filter(name => name !== ''), unit)
}

/**
 * Runs systemctl and returns its output, which is empty without systemd.
 * @throws ShoalError `cannot-stop` when a stop fails
 */
async function systemctl(command: 'show' | 'stop', ...args: readonly string[]): Promise<string> {
  const result = await runProgram(['systemctl', command, ...args]).catch(() => undefined)
  if (result?.status === 0 || command === 'show') return result?.stdout ?? ''
  throw new ShoalError('failed-precondition', 'cannot-stop', `systemd did not stop the daemon: ${result?.stderr ?? ''}`)
}
