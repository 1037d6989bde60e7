import type { ContainerStatsResponse } from '../../src/api/engine/engine-json.ts'
import type { Containers } from '../engine/engine.ts'

/** Resource usage of a container: cumulative CPU time and current memory. */
export interface ContainerUsage {
  readonly cpuUs: number
  readonly memoryBytes: number
}

/** Reads one sample. Like `docker stats`, memory excludes reclaimable page cache. */
export async function containerUsage(containers: Containers, containerId: string): Promise<ContainerUsage | undefined> {
  for await (const sample of containers.stats(containerId, { stream: false, oneShot: true })) {
    const { cpu_stats: cpu, memory_stats: memory } = sample as ContainerStatsResponse
    const pageCacheBytes = memory?.stats?.['total_inactive_file'] ?? memory?.stats?.['inactive_file'] ?? 0
    const cpuUs = Math.round((cpu?.cpu_usage?.total_usage ?? 0) / 1_000)
    return cpuUs === 0 ? undefined : { cpuUs, memoryBytes: Math.max(0, (memory?.usage ?? 0) - pageCacheBytes) }
  }
  return undefined
}
