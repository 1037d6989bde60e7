import { readFile } from 'node:fs/promises'

export interface ProcessActivity {
  /** The bytes that the process has read from and written to disks. */
  readonly disk: number
  /** All bytes that the process has read and written, including the page cache and sockets. */
  readonly all: number
  /** The command line, joined by spaces. */
  readonly command: string
}

/** The activity of a container's processes, by process id. */
export type Activity = ReadonlyMap<number, ProcessActivity>
export type ReadActivity = (containerId: string) => Promise<Activity>

/** Reads /proc, because the counters of cgroup v1 miss buffered writes. Processes that have ended are left out. */
export async function readProcessActivity(pids: readonly number[]): Promise<Activity> {
  const activity = new Map<number, ProcessActivity>()
  for (const pid of pids) {
    const read = async (file: string): Promise<string> => readFile(`/proc/${pid}/${file}`, 'latin1').catch(() => '')
    const [io, command] = [await read('io'), (await read('cmdline')).replaceAll('\0', ' ')]
    const sum = (fields: RegExp): number => [...io.matchAll(fields)].reduce((all, [, n]) => all + Number(n), 0)
    if (command !== '')
      activity.set(pid, { disk: sum(/^(?:read|write)_bytes: (\d+)/gm), all: sum(/^[rw]char: (\d+)/gm), command })
  }
  return activity
}
