import { readFileSync } from 'node:fs'
import { statfs } from 'node:fs/promises'
import type { CgroupUsage } from '../../../agent/engine/container/cgroup-usage.ts'

/** CPU time of the whole host without idle, I/O wait and steal, and memory that is not available (proc(5)). */
export function hostUsage(ticksPerSecond: number): CgroupUsage {
  const stat = readFileSync('/proc/stat', 'utf8')
  const [, user = 0, nice = 0, system = 0, , , irq = 0, softIrq = 0] = stat.split(/\s+/, 8).map(Number)
  const memory = readFileSync('/proc/meminfo', 'utf8')
  const kibibytes = (pattern: RegExp): number => Number(pattern.exec(memory)?.[1] ?? 0)
  return {
    cpuUs: ((user + nice + system + irq + softIrq) * 1e6) / ticksPerSecond,
    memoryBytes: 1024 * Math.max(0, kibibytes(/^MemTotal:\s+(\d+)/m) - kibibytes(/^MemAvailable:\s+(\d+)/m)),
  }
}

/** Used share of a folder's file system, as df counts it. */
export async function diskShare(folder: string): Promise<number> {
  const { blocks, bfree, bavail } = await statfs(folder)
  const used = blocks - bfree
  return used === 0 ? 0 : used / (used + bavail)
}
