import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { CgroupController, Kernel } from '../../../kernel/kernel.ts'
import { linearWeight, type CpuWeight } from '../../runtime/cpu-weight.ts'
import { deviceWeightsOf, throttlesOf } from '../../runtime/host-devices.ts'
import { CPU_PERIOD_US, cpuQuota } from '../../runtime/oci-resources.ts'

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

/**
 * cgroup v1 refuses a memory limit above the memory+swap limit, so the latter is written first when it grows, unless
 * memory was unlimited before.
 */
function memoryWrites(before: HostConfig, after: HostConfig, version: 1 | 2): readonly CgroupWrite[] {
  const limit = after.Memory ?? 0
  const memoryPlusSwap = after.MemorySwap ?? 0
  if (version === 2) {
    const swap = memoryPlusSwap < 0 || limit === 0 ? 'max' : String(Math.max(0, memoryPlusSwap - limit))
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
  const memoryPlusSwapWrite: CgroupWrite = {
    controller: 'memory',
    file: 'memory.memsw.limit_in_bytes',
    text: String(memoryPlusSwap > 0 ? memoryPlusSwap : -1),
  }
  const grows = memoryPlusSwap < 0 || memoryPlusSwap > (before.MemorySwap ?? 0) || (before.Memory ?? 0) === 0
  return (before.Memory ?? 0) === 0
    ? [memory, memoryPlusSwapWrite]
    : grows
      ? [memoryPlusSwapWrite, memory]
      : [memory, memoryPlusSwapWrite]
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

/**
 * Turns EINVAL, EBUSY and ERANGE into `invalid-update`. They mean that the kernel rejects the value, such as a limit
 * that conflicts with another or is below current usage. Other errors are returned unchanged.
 */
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

/** A value for one file of a container's cgroup. */
interface CgroupWrite {
  readonly controller: CgroupController
  readonly file: string
  readonly text: string
  /** The value that reverts this write, for files whose read format differs from their write format. */
  readonly undo?: string
}

/** Fields of the runtime specification, with their cgroup v1 file and their key in io.max of v2. */
const THROTTLES = {
  throttleReadBpsDevice: ['blkio.throttle.read_bps_device', 'rbps'],
  throttleWriteBpsDevice: ['blkio.throttle.write_bps_device', 'wbps'],
  throttleReadIOPSDevice: ['blkio.throttle.read_iops_device', 'riops'],
  throttleWriteIOPSDevice: ['blkio.throttle.write_iops_device', 'wiops'],
} as const

/** Limits by device number, such as "8:0". */
type DeviceLimits = ReadonlyMap<string, number>

/**
 * The writes for changed limits of single devices; removed ones are lifted.
 * @throws `no-such-device` (invalid-argument)
 */
export function deviceWrites(before: HostConfig, after: HostConfig, version: 1 | 2): readonly CgroupWrite[] {
  const [old, now] = [throttlesOf(before), throttlesOf(after)]
  const throttles = Object.entries(THROTTLES).flatMap(([name, [file, key]]) => {
    const limits = (lists: typeof old): DeviceLimits =>
      new Map((lists[name] ?? []).map(({ major, minor, rate }) => [`${major}:${minor}`, rate]))
    return version === 1
      ? changedDeviceWrites(limits(old), limits(now), { file, textOf: rate => String(rate ?? 0) })
      : changedDeviceWrites(limits(old), limits(now), { file: 'io.max', textOf: rate => `${key}=${rate ?? 'max'}` })
  })
  const weights = (host: HostConfig): DeviceLimits =>
    new Map(deviceWeightsOf(host).map(({ major, minor, weight }) => [`${major}:${minor}`, weight]))
  const weight =
    version === 1
      ? { file: 'blkio.weight_device', textOf: (value?: number) => String(value ?? 0) }
      : { file: 'io.weight', textOf: (value?: number) => (value === undefined ? 'default' : String(ioWeight(value))) }
  return [...throttles, ...changedDeviceWrites(weights(before), weights(after), weight)]
}

/** Converts a blkio weight (10 to 1000) to an io weight (1 to 10000). */
function ioWeight(weight: number): number {
  return Math.floor(1 + ((Math.max(weight, 10) - 10) * 9999) / 990)
}

function changedDeviceWrites(
  before: DeviceLimits,
  after: DeviceLimits,
  { file, textOf }: { readonly file: string; readonly textOf: (value?: number) => string },
): readonly CgroupWrite[] {
  return [...new Set([...before.keys(), ...after.keys()])]
    .filter(device => before.get(device) !== after.get(device))
    .map(device => ({
      controller: 'blkio',
      file,
      text: `${device} ${textOf(after.get(device))}`,
      undo: `${device} ${textOf(before.get(device))}`,
    }))
}
