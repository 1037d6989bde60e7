import { readFile } from 'node:fs/promises'

/** The length of a clock tick in /proc, on all architectures that Shoal runs on. */
const TICK_MS = 10

/** The I/O counters of a process include those of the children that it has waited for; see proc_pid_io(5). */
export interface ProcessActivity {
  /** The bytes that the process has read from and written to disks. */
  readonly disk: number
  /** Of those, the bytes read. */
  readonly diskRead: number
  /** The bytes of all its reads and writes, including the page cache. `send` and `recv` are not counted. */
  readonly all: number
  /** Its own time on a processor. */
  readonly cpuMs: number
  /** The page faults of the children that it has waited for. It grows with each of them. */
  readonly childFaults: number
  /** The command line, joined by spaces. */
  readonly command: string
}

/** The activity of a container's processes, by process id. */
export type Activity = ReadonlyMap<number, ProcessActivity>

/** Reads /proc, because the counters of cgroup v1 miss buffered writes. Processes that have ended are left out. */
export async function readProcessActivity(pids: readonly number[]): Promise<Activity> {
  const activity = new Map<number, ProcessActivity>()
  for (const pid of pids) {
    const read = async (file: string): Promise<string> => readFile(`/proc/${pid}/${file}`, 'latin1').catch(() => '')
    const [io, stat, command] = [await read('io'), await read('stat'), (await read('cmdline')).replaceAll('\0', ' ')]
    const sum = (fields: RegExp): number => [...io.matchAll(fields)].reduce((all, [, n]) => all + Number(n), 0)
    // The numbers are those of proc_pid_stat(5). The second field is a name, which may contain anything.
    const field = (number: number): number => Number(stat.slice(stat.lastIndexOf(') ')).split(' ')[number - 2] ?? 0)
    if (command === '') continue
    activity.set(pid, {
      disk: sum(/^(?:read|write)_bytes: (\d+)/gm),
      diskRead: sum(/^read_bytes: (\d+)/gm),
      all: sum(/^[rw]char: (\d+)/gm),
      cpuMs: (field(14) + field(15)) * TICK_MS,
      childFaults: field(11),
      command,
    })
  }
  return activity
}

/** The bytes that a process's network namespace has received and sent, without loopback. */
export async function readTraffic(pid: number): Promise<number> {
  const table = await readFile(`/proc/${pid}/net/dev`, 'latin1').catch(() => '')
  const rows = [...table.matchAll(/^ *(\S+): *(\d+)(?: +\d+){7} +(\d+)/gm)].filter(([, name]) => name !== 'lo')
  return rows.reduce((sum, [, , received, sent]) => sum + Number(received) + Number(sent), 0)
}
