import type { KernelCgroups } from '../../kernel/kernel.ts'

/** Cumulative CPU time, and memory without reclaimable page cache, as in `docker stats`. */
export interface CgroupUsage {
  readonly cpuUs: number
  readonly memoryBytes: number
}

/** Reads three files, where stats.ts reads a dozen. Undefined if the cgroup is gone. */
export function cgroupUsage(cgroups: Pick<KernelCgroups, 'version' | 'read'>, cgroup: string): CgroupUsage | undefined {
  const isV1 = cgroups.version === 1
  const cpu = isV1 ? cgroups.read(cgroup, 'cpuacct', 'cpuacct.usage') : cgroups.read(cgroup, 'cpu', 'cpu.stat')
  if (cpu === undefined) return undefined
  const used = Number(cgroups.read(cgroup, 'memory', isV1 ? 'memory.usage_in_bytes' : 'memory.current') ?? 0)
  const stat = cgroups.read(cgroup, 'memory', 'memory.stat') ?? ''
  return {
    cpuUs: isV1 ? Number(cpu) / 1000 : numberIn(cpu, /^usage_usec (\d+)/m),
    memoryBytes: Math.max(0, used - numberIn(stat, isV1 ? /^total_inactive_file (\d+)/m : /^inactive_file (\d+)/m)),
  }
}

function numberIn(text: string, pattern: RegExp): number {
  return Number(pattern.exec(text)?.[1] ?? 0)
}
