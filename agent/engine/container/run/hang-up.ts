import { readFileSync } from 'node:fs'
import type { Clock } from '../../../../src/base/clock.ts'
import { parseProcStat } from '../../../../src/base/text/proc-stat.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { Launched } from '../../runtime/launcher.ts'

const SIGHUP = 1
const SIGKILL = 9
/** Time to save the shell's history or an editor's buffer. */
const GRACE_MS = 2_000

/**
 * Ends a shell and its foreground job as a closed terminal does, and kills them if they ignore that. Background jobs
 * are left to the shell, so `nohup` works.
 */
export async function hangUp(shell: Launched, kernel: Kernel, clock: Clock, signal: AbortSignal): Promise<void> {
  const stat = statOf(shell.pid)
  // Without a terminal there is no foreground job, and the shell's commands are in its own group.
  const group = stat?.session !== shell.pid ? 0 : stat.foregroundGroup > 0 ? stat.foregroundGroup : shell.pid
  const signalGroup = (number: number): void => {
    // A process group can outlive its leader. If the pid now belongs to another session, the group has ended.
    if (group > 1 && (statOf(group)?.session ?? shell.pid) === shell.pid) kernel.processes.kill(-group, number)
  }
  let hasExited = false
  void shell.exit.then(() => (hasExited = true))
  shell.monitor.signal(SIGHUP)
  signalGroup(SIGHUP)
  await clock.sleep(GRACE_MS, signal).catch(() => undefined)
  signalGroup(SIGKILL)
  if (!(hasExited as boolean)) shell.monitor.signal(SIGKILL)
}

/** The fields `session` and `tpgid` of proc_pid_stat(5); undefined if there is no such process. */
function statOf(pid: number): { readonly session: number; readonly foregroundGroup: number } | undefined {
  try {
    return parseProcStat(readFileSync(`/proc/${pid}/stat`, 'utf8'))
  } catch {
    return undefined
  }
}
