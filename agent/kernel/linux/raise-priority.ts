import { readFileSync, writeFileSync } from 'node:fs'
import { getPriority, setPriority } from 'node:os'

/** About nine times the weight of an ordinary process. */
const NICE = -10

/** Implements KernelProcesses.raisePriority. */
export function raisePriority(pid: number): void {
  try {
    if (getPriority(pid) !== 0) return
    setPriority(pid, NICE)
    // With autogroups (sched(7)), a nice value only counts among the processes of one session.
    const group = `/proc/${pid}/autogroup`
    if (/ nice 0$/.test(readFileSync(group, 'utf8').trim())) writeFileSync(group, String(NICE))
  } catch {
    // The process has ended, this one lacks CAP_SYS_NICE, or the kernel has no autogroups.
  }
}
