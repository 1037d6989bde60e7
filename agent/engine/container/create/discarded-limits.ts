import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import type { HostFacts } from './host-facts.ts'

/**
 * The HostConfig that a client requests. Older clients send KernelMemory, which current kernels count towards the
 * memory limit.
 */
export type Asked = Partial<HostConfig> & { readonly KernelMemory?: number }

/** A limit that the kernel does not support. The container starts without it, and the client gets a warning. */
export interface DiscardedLimit {
  readonly warning: string
  /** The HostConfig fields that replace the requested ones. */
  readonly instead: Asked
}

type Row = readonly [lacks: boolean, warning: string, instead: Asked]

const OR_NOT_MOUNTED = 'or the cgroup is not mounted.'

/** The requested limits that the kernel does not support. The warnings are those of dockerd 28. */
export function discardedLimits(requested: Asked, facts: HostFacts): readonly DiscardedLimit[] {
  return [...memoryRows(requested, facts), ...processorRows(requested, facts), ...blockRows(requested, facts)].flatMap(
    ([lacks, warning, instead]) => (lacks ? [{ warning, instead }] : []),
  )
}

function memoryRows(requested: Asked, { controllers, cgroupVersion, hasSwapLimit }: HostFacts): readonly Row[] {
  const isLimited = (requested.Memory ?? 0) > 0
  const hasMemory = controllers.has('memory')
  const hasCgroupV1Memory = hasMemory && cgroupVersion === 1
  return [
    [
      isLimited && !hasMemory,
      `Your kernel does not support memory limit capabilities ${OR_NOT_MOUNTED} Limitation discarded.`,
      { Memory: 0, MemorySwap: -1 },
    ],
    [
      isLimited && hasMemory && requested.MemorySwap !== -1 && !hasSwapLimit,
      `Your kernel does not support swap limit capabilities ${OR_NOT_MOUNTED} Memory limited without swap.`,
      { MemorySwap: -1 },
    ],
    [
      (requested.MemorySwappiness ?? -1) >= 0 && !hasCgroupV1Memory,
      `Your kernel does not support memory swappiness capabilities ${OR_NOT_MOUNTED} Memory swappiness discarded.`,
      { MemorySwappiness: null },
    ],
    [
      (requested.MemoryReservation ?? 0) > 0 && !hasMemory,
      `Your kernel does not support memory soft limit capabilities ${OR_NOT_MOUNTED} Limitation discarded.`,
      { MemoryReservation: 0 },
    ],
    [
      (requested.KernelMemory ?? 0) > 0,
      `Your kernel does not support kernel memory limit capabilities ${OR_NOT_MOUNTED} Limitation discarded.`,
      {},
    ],
    [
      (requested.KernelMemoryTCP ?? 0) > 0 && !hasCgroupV1Memory,
      `Your kernel does not support kernel memory TCP limit capabilities ${OR_NOT_MOUNTED} Limitation discarded.`,
      { KernelMemoryTCP: 0 },
    ],
    [
      requested.OomKillDisable === true && !hasCgroupV1Memory,
      'Your kernel does not support OomKillDisable. OomKillDisable discarded.',
      { OomKillDisable: false },
    ],
    [
      requested.OomKillDisable === true && hasCgroupV1Memory && !isLimited,
      'OOM killer is disabled for the container, but no memory limit is set, this can result in the system ' +
        'running out of resources.',
      {},
    ],
  ]
}

function processorRows(requested: Asked, { controllers }: HostFacts): readonly Row[] {
  const hasCpu = controllers.has('cpu')
  return [
    [
      (requested.PidsLimit ?? 0) > 0 && !controllers.has('pids'),
      `Your kernel does not support PIDs limit capabilities ${OR_NOT_MOUNTED} PIDs limit discarded.`,
      { PidsLimit: null },
    ],
    [
      (requested.CpuShares ?? 0) > 0 && !hasCpu,
      `Your kernel does not support CPU shares ${OR_NOT_MOUNTED} Shares discarded.`,
      { CpuShares: 0 },
    ],
    [
      ((requested.CpuPeriod ?? 0) !== 0 || (requested.CpuQuota ?? 0) !== 0) && !hasCpu,
      'Your kernel does not support CPU CFS scheduler. CPU period/quota discarded.',
      { CpuPeriod: 0, CpuQuota: 0 },
    ],
    [
      ((requested.CpusetCpus ?? '') !== '' || (requested.CpusetMems ?? '') !== '') && !controllers.has('cpuset'),
      `Your kernel does not support cpuset ${OR_NOT_MOUNTED} Cpuset discarded.`,
      { CpusetCpus: '', CpusetMems: '' },
    ],
    [(requested.CpuPercent ?? 0) > 0, 'linux does not support CPU percent. Percent discarded.', { CpuPercent: 0 }],
  ]
}

function blockRows(requested: Asked, { hasBlockWeight }: HostFacts): readonly Row[] {
  return [
    [
      (requested.BlkioWeight ?? 0) > 0 && !hasBlockWeight,
      `Your kernel does not support Block I/O weight ${OR_NOT_MOUNTED} Weight discarded.`,
      { BlkioWeight: 0 },
    ],
    [
      (requested.BlkioWeightDevice ?? []).length > 0 && !hasBlockWeight,
      `Your kernel does not support Block I/O weight_device ${OR_NOT_MOUNTED} Weight-device discarded.`,
      { BlkioWeightDevice: [] },
    ],
  ]
}
