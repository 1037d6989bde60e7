import { existsSync, readFileSync, rmSync, writeFileSync, mkdirSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import { poll } from '../base/async/poll.ts'
import { processState } from '../platform/processes/process-state.ts'

/** A part of the command line of every daemon. */
const ARGUMENT = 'daemon'
const POLL_MS = 25
/** For a daemon that was killed, until the kernel has closed its files. */
const EXIT_TIMEOUT_MS = 10_000

/**
 * Writes the pid file. Waits for a daemon that is exiting, because it still has the data root open.
 * @throws ShoalError `already-running` when it belongs to another live daemon
 */
export async function claimPidFile(path: string, clock: Clock): Promise<{ release(): void }> {
  await poll(() => processState(pidIn(path), ARGUMENT) !== 'exiting', {
    clock,
    intervalMs: POLL_MS,
    timeoutMs: EXIT_TIMEOUT_MS,
  })
  const pid = daemonPid(path)
  if (pid !== undefined && pid !== process.pid)
    throw new ShoalError(
      'failed-precondition',
      'already-running',
      `a daemon runs already with process id ${pid} (${path}); stop it first, or give this one another ` +
        '--pidfile, --data-root and --exec-root',
    )
  mkdirSync(dirname(path), { recursive: true })
  writeFileSync(path, String(process.pid))
  return { release: () => rmSync(path, { force: true }) }
}

/** The pid of the daemon that wrote this file, until it has closed its files. */
export function daemonPid(path: string): number | undefined {
  const pid = pidIn(path)
  // After a crash, the pid may belong to another program.
  return processState(pid, ARGUMENT) === 'ended' ? undefined : pid
}

function pidIn(path: string): number {
  return existsSync(path) ? Number(readFileSync(path, 'utf8')) : 0
}
