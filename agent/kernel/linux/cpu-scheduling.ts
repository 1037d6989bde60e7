import { readFileSync, writeFileSync } from 'node:fs'
import { getPriority, setPriority } from 'node:os'
import type { Libc } from './libc.ts'

/** About nine times the weight of an ordinary process. */
const NICE = -10

/** struct sched_attr: u32 size, u32 policy, u64 flags, i32 nice, u32 priority, u64 runtime, deadline and period. */
const ATTRIBUTES_BYTES = 48
const POLICY_AT = 4
const FLAGS_AT = 8
const RUNTIME_AT = 24
const SCHED_OTHER = 0
const RESET_ON_FORK = 1n
/** The shortest time slice that Linux accepts. */
const TIME_SLICE_NS = 100_000n

/** Implements KernelProcesses.raisePriority. */
export function raisePriority(pid: number): void {
  try {
    if (getPriority(pid) !== 0) return
    setPriority(pid, NICE)
    // With autogroups (sched(7)), a nice value only counts among the processes of one session.
    const group = `/proc/${pid}/autogroup`
    if (/ nice 0$/.test(readFileSync(group, 'utf8').trim())) writeFileSync(group, String(NICE))
  } catch {
    // Best effort: the target has exited, the calling process lacks CAP_SYS_NICE, or the kernel has no autogroups.
  }
}

/** Implements KernelProcesses.preferShortTurns: asks the scheduler for short time slices. */
export function preferShortTurns(libc: Libc, pid: number): void {
  const attributes = new Uint8Array(ATTRIBUTES_BYTES)
  if (libc.schedGetattr(pid, attributes, ATTRIBUTES_BYTES, 0) !== 0) return
  const view = new DataView(attributes.buffer)
  if (view.getUint32(POLICY_AT, true) !== SCHED_OTHER) return
  view.setBigUint64(FLAGS_AT, view.getBigUint64(FLAGS_AT, true) | RESET_ON_FORK, true)
  view.setBigUint64(RUNTIME_AT, TIME_SLICE_NS, true)
  libc.schedSetattr(pid, attributes, 0)
}
