import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { CgroupController, Kernel } from '../../../kernel/kernel.ts'
import { linearWeight, type CpuWeight } from '../../runtime/cpu-weight.ts'
import { CPU_PERIOD_US, cpuQuota } from '../../runtime/oci-resources.ts'
import { deviceWrites, ioWeight, type CgroupWrite } from './device-limits.ts'

/** The writes that change a running container's limits, in order. `before` is what its cgroup has now. */
export function cgroupWrites(
  before: HostConfig,
  after: HostConfig,
  version: 1 | 2,
  cpuWeight: CpuWeight = linearWeight,
): readonly CgroupWrite[] {
  const changed = (...keys: readonly (keyof HostConfig)[]): boolean => keys.some(key => before[key] !== after[key])
  const writes: CgroupWrite[] = []
  const write = (controller: CgroupController, file: string, text: string | number): void => {
    writes.push({ controller, file, text: String(text) })
  }
  if (changed('CpuShares')) {
    if (version === 1) write('cpu', 'cpu.shares', after.CpuShares ?? 1024)
    else write('cpu', 'cpu.weight', cpuWeight(after.CpuShares ?? 1024))
  }
  if (changed('NanoCpus', 'CpuQuota', 'CpuPeriod')) {
    const { quota = -1, period = CPU_PERIOD_US } = cpuQuota(after)
    if (version === 2) write('cpu', 'cpu.max', `${quota < 0 ? 'max' : quota} ${period}`)
    else {
      write('cpu', 'cpu.cfs_period_us', period)
      write('cpu', 'cpu.cfs_quota_us', quota)
    }
  }
  if (changed('CpusetCpus')) write('cpuset', 'cpuset.cpus', after.CpusetCpus ?? '')
  if (changed('CpusetMems')) write('cpuset', 'cpuset.mems', after.CpusetMems ?? '')
  if (changed('Memory', 'MemorySwap')) writes.push(...memoryWrites(before, after, version))
  if (changed('MemoryReservation'))
    write('memory', version === 1 ? 'memory.soft_limit_in_bytes' : 'memory.low', after.MemoryReservation ?? 0)
  // Null and 0 both mean unlimited.
  if ((before.PidsLimit ?? 0) !== (after.PidsLimit ?? 0)) write('pids', 'pids.max', after.PidsLimit || 'max')
  if (changed('BlkioWeight')) {
    if (version === 1) write('blkio', 'blkio.weight', after.BlkioWeight ?? 0)
    else write('blkio', 'io.weight', `default ${ioWeight(after.BlkioWeight ?? 10)}`)
  }
  return [...writes, ...deviceWrites(before, after, version)]
}

/** cgroup v1 refuses a memory limit above that of memory plus swap, so a growing sum is written first. */
function memoryWrites(before: HostConfig, after: HostConfig, version: 1 | 2): readonly CgroupWrite[] {
  const limit = after.Memory ?? 0
  const sum = after.MemorySwap ?? 0
  if (version === 2) {
    const swap = sum < 0 || limit === 0 ? 'max' : String(Math.max(0, sum - limit))
    return [
      { controller: 'memory', file: 'memory.swap.max', text: swap },
      { controller: 'memory', file: 'memory.max', text: limit > 0 ? String(limit) : 'max' },
    ]
  }
  const memory: CgroupWrite = {
    controller: 'memory',
    file: 'memory.limit_in_bytes',
    text: String(limit > 0 ? limit : -1),
  }
  const both: CgroupWrite = {
    controller: 'memory',
    file: 'memory.memsw.limit_in_bytes',
    text: String(sum > 0 ? sum : -1),
  }
  const grows = sum < 0 || sum > (before.MemorySwap ?? 0) || (before.Memory ?? 0) === 0
  return (before.Memory ?? 0) === 0 ? [memory, both] : grows ? [both, memory] : [memory, both]
}

/**
 * Applies new limits to a running container. If the kernel refuses one, the limits written before are restored.
 * @throws `invalid-update` for a value that the kernel refuses, `cgroup-write-failed`
 */
export function applyLimits(
  kernel: Kernel,
  { cgroup, cpuWeight }: { readonly cgroup: string; readonly cpuWeight: CpuWeight },
  before: HostConfig,
  after: HostConfig,
): void {
  const done: { readonly write: CgroupWrite; readonly was: string }[] = []
  for (const write of cgroupWrites(before, after, kernel.cgroups.version, cpuWeight)) {
    const was = kernel.cgroups.read(cgroup, write.controller, write.file)
    // The kernel lacks this controller or swap accounting, so the limit does not apply.
    if (!kernel.cgroups.has(write.controller) || (was === undefined && /memsw|swap|weight/.test(write.file))) continue
    try {
      kernel.cgroups.write(cgroup, write.controller, write.file, write.text)
    } catch (error) {
      for (const { write: earlier, was: value } of done.reverse())
        kernel.cgroups.write(cgroup, earlier.controller, earlier.file, earlier.undo ?? value.trim())
      throw refusedValue(write, error)
    }
    if (was !== undefined) done.push({ write, was })
  }
}

/** EINVAL, EBUSY and ERANGE are about the value, such as a limit below what other limits or the present use allow. */
function refusedValue({ file, text }: CgroupWrite, error: unknown): unknown {
  const { cause } = error as { readonly cause?: NodeJS.ErrnoException }
  if (!['EINVAL', 'EBUSY', 'ERANGE'].includes(cause?.code ?? '')) return error
  return new ShoalError(
    'invalid-argument',
    'invalid-update',
    `Cannot update the container: the kernel refuses ${text} for ${file}`,
    { cause: error },
  )
}
