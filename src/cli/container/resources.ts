import type { Resources } from '../../api/engine/engine-json.ts'
import { parseBinarySize } from '../../base/human-size.ts'
import { decimal, integer, size, text, toggle, type Flag, type FlagValues } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'

/** Bytes, or -1 for unlimited. */
const swap: Flag<number | undefined> = {
  ...size('Limit for memory and swap together; -1 for unlimited swap'),
  read: given => (given === '-1' ? -1 : parseBinarySize(given)),
}

/** Limits that `update` can change on a running container. */
export const RESOURCE_FLAGS = {
  'blkio-weight': integer('Block I/O weight relative to other containers, from 10 to 1000; 0 to disable', {
    value: 'uint16',
  }),
  'cpu-period': integer('CPU CFS period in microseconds'),
  'cpu-quota': integer('CPU CFS quota in microseconds per period'),
  'cpu-rt-period': integer('CPU real-time period in microseconds'),
  'cpu-rt-runtime': integer('CPU real-time runtime in microseconds per period'),
  'cpu-shares': integer('CPU shares relative to other containers (default 1024)', { short: 'c' }),
  cpus: decimal('CPU limit, such as 1.5'),
  'cpuset-cpus': text('CPUs to run on, such as 0-3 or 0,1'),
  'cpuset-mems': text('NUMA memory nodes to use, such as 0-3 or 0,1'),
  memory: size('Memory limit, such as 512m', { short: 'm' }),
  'memory-reservation': size('Soft memory limit, applied when the host is short of memory'),
  'memory-swap': swap,
  'pids-limit': integer('Maximum number of processes; -1 for unlimited'),
}

/** Limits that are fixed at creation. */
export const FIXED_RESOURCE_FLAGS = {
  'cgroup-parent': text('Parent cgroup of the container'),
  'kernel-memory': size('Accepted for compatibility: Linux no longer has this limit', { isHidden: true }),
  'memory-swappiness': integer('Memory swappiness, from 0 to 100'),
  'oom-kill-disable': toggle('Disable the OOM killer for the container'),
  'oom-score-adj': integer('OOM score adjustment, from -1000 (killed last) to 1000 (killed first)'),
}

export function resourcesOf(flags: FlagValues<typeof RESOURCE_FLAGS>): Resources {
  return {
    BlkioWeight: flags['blkio-weight'] ?? 0,
    CpuPeriod: flags['cpu-period'] ?? 0,
    CpuQuota: flags['cpu-quota'] ?? 0,
    CpuRealtimePeriod: flags['cpu-rt-period'] ?? 0,
    CpuRealtimeRuntime: flags['cpu-rt-runtime'] ?? 0,
    CpuShares: flags['cpu-shares'] ?? 0,
    NanoCpus: Math.round((flags.cpus ?? 0) * 1e9),
    CpusetCpus: flags['cpuset-cpus'] ?? '',
    CpusetMems: flags['cpuset-mems'] ?? '',
    Memory: flags.memory ?? 0,
    MemoryReservation: flags['memory-reservation'] ?? 0,
    MemorySwap: flags['memory-swap'] ?? 0,
    ...(flags['pids-limit'] === undefined ? {} : { PidsLimit: flags['pids-limit'] }),
  }
}

export function fixedResourcesOf(flags: FlagValues<typeof FIXED_RESOURCE_FLAGS>): Resources & { OomScoreAdj?: number } {
  const swappiness = flags['memory-swappiness']
  if (swappiness !== undefined && (swappiness < -1 || swappiness > 100))
    throw badUsage(`invalid value: ${swappiness}. --memory-swappiness goes from 0 to 100`)
  return {
    CgroupParent: flags['cgroup-parent'] ?? '',
    OomKillDisable: flags['oom-kill-disable'],
    OomScoreAdj: flags['oom-score-adj'] ?? 0,
    ...(swappiness === undefined ? {} : { MemorySwappiness: swappiness }),
  }
}
