/** Looks at a starting container's volumes, since its I/O counters cannot tell an import from a log of failures. */
import { constants, type Stats } from 'node:fs'
import { lstat, open, opendir } from 'node:fs/promises'
import { join } from 'node:path'

/** Larger trees are not searched to the end, and count as changed. */
const ENTRIES_MAX = 20_000
/** Matches app.log, error.log.1, logs/today.txt and log/current. */
const LOG_NAME = /(^|[/._-])logs?([/._-]|$)/i
const TAIL_BYTES = 512
const NEWLINE = 0x0a

export interface DataPath {
  /** On the host. */
  readonly source: string
  /** In the container. */
  readonly target: string
}

/** Whether anything but logs has changed below these paths since a time. In doubt, it has. */
export async function hasChangedData(paths: readonly DataPath[], sinceMs: number): Promise<boolean> {
  const queue = [...paths]
  try {
    // The loop also visits the entries that it adds.
    for (const path of queue) {
      const stats = await lstat(path.source)
      if (stats.ctimeMs >= sinceMs && !(await isLog(path, stats))) return true
      if (!stats.isDirectory()) continue
      for await (const { name } of await opendir(path.source))
        if (queue.push({ source: join(path.source, name), target: join(path.target, name) }) > ENTRIES_MAX) return true
    }
    return false
  } catch {
    // A file that has just been removed is a change too.
    return true
  }
}

/** A log is named like one, and ends in lines of text. The name is not enough: LevelDB and Kafka keep data in *.log. */
async function isLog({ source, target }: DataPath, stats: Stats): Promise<boolean> {
  if (!stats.isFile() || !LOG_NAME.test(target)) return false
  await using file = await open(source, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK)
  const { buffer, bytesRead } = await file.read(Buffer.alloc(TAIL_BYTES), {
    position: Math.max(0, stats.size - TAIL_BYTES),
  })
  const tail = buffer.subarray(0, bytesRead)
  return tail.at(-1) === NEWLINE && !tail.includes(0)
}
