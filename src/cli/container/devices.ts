import type { DeviceMapping, DeviceRequest, Resources, ThrottleDevice } from '../../api/engine/engine-json.ts'
import { parseBinarySize } from '../../base/human-size.ts'
import { splitPair } from '../../base/text/parse-values.ts'
import { texts, type FlagValues } from '../command/flag.ts'
import { nonEmpty, badValue, objectOf, splitFields } from './values.ts'

export const DEVICE_FLAGS = {
  'blkio-weight-device': texts('Block I/O weight for a device: DEVICE:WEIGHT'),
  device: texts('Add a device: /dev/HOST[:/dev/CONTAINER][:rwm], or a CDI name such as VENDOR/CLASS=NAME'),
  'device-cgroup-rule': texts("Add a device cgroup rule, such as 'c 42:* rmw'"),
  'device-read-bps': texts('Read limit for a device in bytes per second, such as /dev/sda:10m'),
  'device-read-iops': texts('Read limit for a device in operations per second, such as /dev/sda:100'),
  'device-write-bps': texts('Write limit for a device in bytes per second, such as /dev/sda:10m'),
  'device-write-iops': texts('Write limit for a device in operations per second, such as /dev/sda:100'),
  gpus: texts('GPUs to add: all, a number, or \'"device=0,2"\'', { value: 'gpu-request' }),
}
/** The name of a CDI device: `vendor.com/class=name`. */
const CDI = /^[A-Za-z][\w.-]*\/[A-Za-z][\w.-]*=[A-Za-z0-9][\w.:-]*$/
const PERMISSIONS = /^[rwm]{1,3}$/

export function devicesOf(flags: FlagValues<typeof DEVICE_FLAGS>): Resources {
  const cdiDevices = flags.device.filter(text => CDI.test(text))
  const requests = [
    ...(flags.gpus.length === 0 ? [] : flags.gpus.map(gpuRequest)),
    ...(cdiDevices.length === 0 ? [] : [{ Driver: 'cdi', DeviceIDs: cdiDevices }]),
  ]
  return {
    Devices: nonEmpty(flags.device.filter(text => !CDI.test(text)).map(deviceMapping)) ?? [],
    DeviceCgroupRules: nonEmpty(flags['device-cgroup-rule']) ?? null,
    DeviceRequests: nonEmpty(requests) ?? null,
    BlkioWeightDevice: flags['blkio-weight-device'].map(text => {
      const { Path, Rate } = parseThrottle('blkio-weight-device', text, parseCount)
      return { Path: Path ?? '', Weight: Rate ?? 0 }
    }),
    BlkioDeviceReadBps: flags['device-read-bps'].map(text => parseThrottle('device-read-bps', text, parseBinarySize)),
    BlkioDeviceWriteBps: flags['device-write-bps'].map(text =>
      parseThrottle('device-write-bps', text, parseBinarySize),
    ),
    BlkioDeviceReadIOps: flags['device-read-iops'].map(text => parseThrottle('device-read-iops', text, parseCount)),
    BlkioDeviceWriteIOps: flags['device-write-iops'].map(text => parseThrottle('device-write-iops', text, parseCount)),
  }
}

function parseCount(text: string): number | undefined {
  return /^\d+$/.test(text) ? Number(text) : undefined
}

function parseThrottle(flag: string, text: string, read: (text: string) => number | undefined): ThrottleDevice {
  const at = text.lastIndexOf(':')
  const [path, rate] = [text.slice(0, Math.max(0, at)), read(text.slice(at + 1))]
  if (!path.startsWith('/dev/') || rate === undefined)
    throw badValue(flag, text, 'it is a device and a number, such as /dev/sda:100')
  return { Path: path, Rate: rate }
}

function deviceMapping(text: string): DeviceMapping {
  const [host = '', second, third, ...more] = text.split(':')
  const isSecondPermissions = third === undefined && second !== undefined && PERMISSIONS.test(second)
  const permissions = isSecondPermissions ? second : (third ?? 'rwm')
  const containerPath = isSecondPermissions || second === undefined || second === '' ? host : second
  if (more.length > 0 || !host.startsWith('/') || !containerPath.startsWith('/') || !PERMISSIONS.test(permissions))
    throw badValue('device', text, 'it is /dev/HOST[:/dev/CONTAINER][:PERMISSIONS], with r, w and m as permissions')
  return { PathOnHost: host, PathInContainer: containerPath, CgroupPermissions: permissions }
}

function gpuRequest(text: string): DeviceRequest {
  let request: DeviceRequest = { Count: 0, Capabilities: [['gpu']] }
  let hasCount = false
  for (const [key, value] of splitFields('gpus', text).map(splitPair)) {
    if (value === undefined || key === 'count') {
      const wanted = value ?? key
      if (wanted !== 'all' && parseCount(wanted) === undefined)
        throw badValue('gpus', text, `'${wanted}' is neither all nor a number`)
      request = { ...request, Count: wanted === 'all' ? -1 : Number(wanted) }
      hasCount = true
    } else if (key === 'driver') request = { ...request, Driver: value }
    else if (key === 'device') request = { ...request, DeviceIDs: value.split(',') }
    else if (key === 'capabilities') request = { ...request, Capabilities: [[...value.split(','), 'gpu']] }
    else if (key === 'options') request = { ...request, Options: objectOf(splitFields('gpus', value)) }
    else throw badValue('gpus', text, `'${key}' is none of count, driver, device, capabilities and options`)
  }
  return hasCount || request.DeviceIDs !== undefined ? request : { ...request, Count: 1 }
}
