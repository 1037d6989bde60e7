import type { HostConfig } from '../../../../src/api/engine/engine-json.ts'
import { deviceWeightsOf, throttlesOf } from '../../runtime/host-devices.ts'
import type { CgroupController } from '../../../kernel/kernel.ts'

/** A value for one file of a container's cgroup. */
export interface CgroupWrite {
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
export function ioWeight(weight: number): number {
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
