import { dirname } from 'node:path'
import type { Kernel } from '../../kernel/kernel.ts'

const MIB = 1024 * 1024
/** What builds leave free: a tenth of the memory, within these bounds. */
const RESERVE = { share: 0.1, bytesMin: 128 * MIB, bytesMax: 2048 * MIB }
/** Steps get this much even on a full host, so that small ones still run. */
const BUDGET_BYTES_MIN = 64 * MIB

/** Files of the memory controller, by the version of cgroups. */
export const MEMORY_FILES = {
  1: { limit: 'memory.limit_in_bytes', usage: 'memory.usage_in_bytes', cache: /^total_(?:in)?active_file (\d+)$/gm },
  2: { limit: 'memory.max', usage: 'memory.current', cache: /^(?:in)?active_file (\d+)$/gm },
} as const

type MemoryKernel = Pick<Kernel, 'cgroups' | 'host'>

/**
 * The memory that a cgroup may use now: its unreclaimable usage plus the available memory beyond a reserve. That spare
 * memory is computed for the host and for each ancestor cgroup with a limit, and the smallest counts.
 * @param reservedBytes undefined for the default
 */
export function memoryBudget(kernel: MemoryKernel, cgroup: string, reservedBytes: number | undefined): number {
  const { cgroups, host } = kernel
  const spare = (totalBytes: number, availableBytes: number): number =>
    availableBytes -
    (reservedBytes ?? Math.min(Math.max(totalBytes * RESERVE.share, RESERVE.bytesMin), RESERVE.bytesMax))
  let spareBytes = spare(host.memoryBytes, host.availableMemoryBytes())
  for (let ancestor = dirname(cgroup); ; ancestor = dirname(ancestor)) {
    const limit = Number(cgroups.read(ancestor, 'memory', MEMORY_FILES[cgroups.version].limit))
    if (limit < host.memoryBytes)
      spareBytes = Math.min(spareBytes, spare(limit, limit - unreclaimableBytes(kernel, ancestor)))
    if (ancestor === '/') break
  }
  return (
    Math.floor(Math.max(unreclaimableBytes(kernel, cgroup) + Math.max(spareBytes, 0), BUDGET_BYTES_MIN) / MIB) * MIB
  )
}

/** A cgroup's memory usage without reclaimable page cache. */
export function unreclaimableBytes({ cgroups }: MemoryKernel, cgroup: string): number {
  const { usage, cache } = MEMORY_FILES[cgroups.version]
  const cached = [...(cgroups.read(cgroup, 'memory', 'memory.stat') ?? '').matchAll(cache)]
  const usedBytes = Number(cgroups.read(cgroup, 'memory', usage) ?? 0)
  return Math.max(usedBytes - cached.reduce((sum, [, bytes]) => sum + Number(bytes), 0), 0)
}
