import { readFile } from 'node:fs/promises'

/** The bytes that a process has read and written: on disks, and in all, which includes the page cache and sockets. */
export interface IoCounters {
  readonly disk: number
  readonly all: number
}

/** The counters of a container's processes, by process id. */
export type ReadIo = (containerId: string) => Promise<ReadonlyMap<number, IoCounters>>

/** Reads /proc, because the counters of cgroup v1 miss buffered writes. Processes that have ended are left out. */
export async function readProcessIo(pids: readonly number[]): Promise<ReadonlyMap<number, IoCounters>> {
  const counters = new Map<number, IoCounters>()
  for (const pid of pids) {
    const text = await readFile(`/proc/${pid}/io`, 'latin1').catch(() => '')
    const sum = (fields: RegExp): number => [...text.matchAll(fields)].reduce((all, [, n]) => all + Number(n), 0)
    if (text !== '') counters.set(pid, { disk: sum(/^(?:read|write)_bytes: (\d+)/gm), all: sum(/^[rw]char: (\d+)/gm) })
  }
  return counters
}
