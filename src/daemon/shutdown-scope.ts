import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import type { Logger } from '../base/logger.ts'
import { runProgram } from '../system/run-program.ts'
import type { DaemonConfig } from './config/daemon-config.ts'

/** systemd answers at once unless it hangs. */
const SYSTEMCTL_TIMEOUT_MS = 5000

/**
 * Whether a stopping daemon also stops containers, networks and the manager: without live-restore, after `shoal down`,
 * or when the machine shuts down.
 */
export async function isFullShutdown(
  { liveRestore, execRoot }: Pick<DaemonConfig, 'liveRestore' | 'execRoot'>,
  logger: Logger,
): Promise<boolean> {
  return !liveRestore || existsSync(requestFile(execRoot)) || (await isMachineGoingDown(logger))
}

/** `shoal down` leaves this file for the daemon, because a signal cannot carry the request. */
export function requestFullShutdown(execRoot: string): void {
  mkdirSync(execRoot, { recursive: true, mode: 0o711 })
  writeFileSync(requestFile(execRoot), '')
}

/** Removes the request, also one that an interrupted `shoal down` left. */
export function clearFullShutdownRequest(execRoot: string): void {
  rmSync(requestFile(execRoot), { force: true })
}

function requestFile(execRoot: string): string {
  return join(execRoot, 'down')
}

/**
 * Whether systemd is shutting the machine down: reboot, power off, halt or kexec. It reports this state before it stops
 * the first unit (systemctl(1), is-system-running). False without systemd.
 */
async function isMachineGoingDown(logger: Logger): Promise<boolean> {
  const signal = AbortSignal.timeout(SYSTEMCTL_TIMEOUT_MS)
  // The exit status is not 0 for most states.
  const result = await runProgram(['systemctl', 'is-system-running'], { signal }).catch(() => undefined)
  if (signal.aborted) logger.warn('systemd did not say whether the machine is going down')
  return result?.stdout.trim() === 'stopping'
}
