import { readdirSync, readFileSync } from 'node:fs'
import { parseProcStat } from '../../base/text/proc-stat.ts'

/** Flag of kernel threads, which have no command line either. */
const PF_KTHREAD = 0x200000

/**
 * `exiting`: the process has no memory any more, but may still hold its files, locks and sockets. With much memory that
 * takes 100 ms and more.
 */
export type ProcessState = 'running' | 'exiting' | 'ended'

/**
 * The state of a process that was started with `argument`, a part of its command line. Another process that has got the
 * same pid counts as `ended`.
 */
export function processState(pid: number, argument: string): ProcessState {
  if (!Number.isInteger(pid) || pid <= 1) return 'ended'
  const commandLine = readProc(() => readFileSync(`/proc/${pid}/cmdline`, 'utf8')) ?? ''
  if (commandLine !== '') return commandLine.includes(argument) ? 'running' : 'ended'
  // On exit the command line disappears first, and files are closed with the last thread. A zombie has no open files.
  const threads = readProc(() => readdirSync(`/proc/${pid}/task`)) ?? []
  return threads.some(thread => mayHoldFiles(`/proc/${pid}/task/${thread}/stat`)) ? 'exiting' : 'ended'
}

/** Sends a signal. Ignores a process that has just ended. */
export function signalProcess(pid: number, signal: NodeJS.Signals): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

function mayHoldFiles(statPath: string): boolean {
  const stat = readProc(() => readFileSync(statPath, 'utf8'))
  if (stat === undefined) return false
  const { state, flags } = parseProcStat(stat)
  return !/^[ZX]/.test(state) && (flags & PF_KTHREAD) === 0
}

/** Undefined when the process or thread has just ended. */
function readProc<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch (error) {
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined
    throw error
  }
}
