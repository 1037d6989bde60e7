/** Ends a step of a snapshot that has stalled, as on a disk that hangs. */
import { readdirSync, readFileSync } from 'node:fs'
import { abortable } from '../../../../base/async/abort.ts'
import type { Clock } from '../../../../base/clock.ts'
import { readProcessUsage, watchForStall, type Usage } from '../../../../daemon/restic/stall-watch.ts'
import type { LocalSource } from '../transfer/local-source.ts'
import { transferFailedError } from '../transfer/source.ts'

export const SNAPSHOT_STALL_MS = 600_000
const PAGE_BYTES = 4096

export class SnapshotWatch {
  /** What the daemon itself has copied or passed on. */
  bytes = 0
  readonly #clock: Clock
  readonly #folders: readonly string[]
  readonly #stall = new AbortController()
  readonly #total = { bytes: 0, cpuTicks: 0 }
  /** By process id. */
  #tools = new Map<string, Usage>()
  #writtenPages = 0

  /** @param folders a process with one of these among its arguments works for the snapshot */
  constructor(clock: Clock, folders: readonly string[]) {
    this.#clock = clock
    this.#folders = folders
  }

  /** Aborts at a stall. */
  get signal(): AbortSignal {
    return this.#stall.signal
  }

  /** At a stall, rejects without waiting for `step`, which may hang in the kernel. */
  async during<T>(step: Promise<T>, source: Pick<LocalSource, 'waitsFor'>): Promise<T> {
    using _watch = watchForStall(
      this.#clock,
      SNAPSHOT_STALL_MS,
      () => this.#measure(source),
      idleMs => this.#stall.abort(snapshotStalledError(idleMs)),
    )
    return await abortable(step, this.signal)
  }

  #measure({ waitsFor }: Pick<LocalSource, 'waitsFor'>): Usage | undefined {
    const tools = new Map<string, Usage>()
    for (const pid of readdirSync('/proc').filter(name => /^\d+$/.test(name) && this.#isTool(name))) {
      const now = readProcessUsage(Number(pid))
      if (now === undefined) return undefined
      for (const key of ['bytes', 'cpuTicks'] as const)
        this.#total[key] += now[key] - (this.#tools.get(pid)?.[key] ?? 0)
      tools.set(pid, now)
    }
    this.#tools = tools
    // The kernel does not count the writes of one flush, so those of the whole host stand for them.
    const writtenPages = Number(/^nr_written (\d+)/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1] ?? 0)
    if (waitsFor === 'disk') this.#total.bytes += (writtenPages - this.#writtenPages) * PAGE_BYTES
    this.#writtenPages = writtenPages
    // A hook, and the freeze of another job, have limits of their own.
    if (waitsFor === 'hook' || waitsFor === 'freeze') return undefined
    return { ...this.#total, bytes: this.#total.bytes + this.bytes }
  }

  /** Looks at the name first, since reading the arguments of a process that hangs may hang too. */
  #isTool(pid: string): boolean {
    try {
      if (!/^(?:rsync|cp|rm|shoal-monitor)\n/.test(readFileSync(`/proc/${pid}/comm`, 'utf8'))) return false
      const args = readFileSync(`/proc/${pid}/cmdline`, 'utf8')
      return this.#folders.some(folder => args.includes(folder))
    } catch {
      return false // The process has exited.
    }
  }
}

export function snapshotStalledError(idleMs: number): Error {
  return transferFailedError(
    `the snapshot has made no progress for ${Math.round(idleMs / 1000)} s; check the node's disk`,
  )
}
