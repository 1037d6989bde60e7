import type { Draft } from '../../codec/codec.ts'
import type { DeviceRequest as DeviceRequestJson, ThrottleDevice as ThrottleJson } from '../../engine/engine-json.ts'
import type { ServiceHook, ServiceHostConfig } from '../../engine/service-host-json.ts'
import type { ContainerHook, DeviceRequest, HostSettings, ThrottleDevice } from '../../generated/specs.ts'

/** Fields that differ only in name. */
const SAME = [
  ['privileged', 'Privileged'],
  ['deviceCgroupRules', 'DeviceCgroupRules'],
  ['pidMode', 'PidMode'],
  ['ipcMode', 'IpcMode'],
  ['utsMode', 'UTSMode'],
  ['usernsMode', 'UsernsMode'],
  ['cgroupnsMode', 'CgroupnsMode'],
  ['cgroupParent', 'CgroupParent'],
  ['securityOpt', 'SecurityOpt'],
  ['shmSize', 'ShmSize'],
  ['cpuShares', 'CpuShares'],
  ['cpuPeriod', 'CpuPeriod'],
  ['cpuQuota', 'CpuQuota'],
  ['cpuRealtimePeriod', 'CpuRealtimePeriod'],
  ['cpuRealtimeRuntime', 'CpuRealtimeRuntime'],
  ['cpusetCpus', 'CpusetCpus'],
  ['cpusetMems', 'CpusetMems'],
  ['cpuCount', 'CpuCount'],
  ['cpuPercent', 'CpuPercent'],
  ['blkioWeight', 'BlkioWeight'],
  ['oomKillDisable', 'OomKillDisable'],
  ['storageOpt', 'StorageOpt'],
  ['annotations', 'Annotations'],
  ['runtime', 'Runtime'],
  ['domainname', 'Domainname'],
  ['tmpfs', 'Tmpfs'],
  ['networkMode', 'NetworkMode'],
  ['aliases', 'Aliases'],
  ['hostIps', 'HostIps'],
] as const satisfies readonly (readonly [keyof HostSettings, keyof ServiceHostConfig])[]

const THROTTLES = [
  ['blkioDeviceReadBps', 'BlkioDeviceReadBps'],
  ['blkioDeviceWriteBps', 'BlkioDeviceWriteBps'],
  ['blkioDeviceReadIops', 'BlkioDeviceReadIOps'],
  ['blkioDeviceWriteIops', 'BlkioDeviceWriteIOps'],
] as const satisfies readonly (readonly [keyof HostSettings, keyof ServiceHostConfig])[]

/** Converts to the Engine API's JSON, without empty fields. */
export function hostSettingsToJson(settings: HostSettings): ServiceHostConfig {
  return withoutEmpty({
    ...Object.fromEntries(SAME.map(([field, name]) => [name, settings[field]])),
    ...Object.fromEntries(THROTTLES.map(([field, name]) => [name, settings[field].map(throttleToJson)])),
    BlkioWeightDevice: settings.blkioWeightDevice.map(({ path, weight }) => ({ Path: path, Weight: weight })),
    Devices: settings.devices.map(device => ({
      PathOnHost: device.pathOnHost,
      PathInContainer: device.pathInContainer,
      CgroupPermissions: device.cgroupPermissions,
    })),
    DeviceRequests: settings.deviceRequests.map(deviceRequestToJson),
    ExposedPorts: Object.fromEntries(settings.exposedPorts.map(port => [port, {}])),
    PostStart: settings.postStart.map(hookToJson),
    PreStop: settings.preStop.map(hookToJson),
  })
}

/** Undefined stays undefined, which differs from empty settings: see ServiceHostConfig. */
export function hostSettingsFromJson(json: ServiceHostConfig | null | undefined): Draft<HostSettings> | undefined {
  if (json === undefined || json === null) return undefined
  return {
    ...Object.fromEntries(SAME.map(([field, name]) => [field, json[name] ?? undefined])),
    ...Object.fromEntries(THROTTLES.map(([field, name]) => [field, (json[name] ?? []).map(throttleFromJson)])),
    blkioWeightDevice: (json.BlkioWeightDevice ?? []).map(({ Path = '', Weight = 0 }) => ({
      path: Path,
      weight: Weight,
    })),
    devices: (json.Devices ?? []).map(device => ({
      pathOnHost: device.PathOnHost ?? '',
      pathInContainer: device.PathInContainer || (device.PathOnHost ?? ''),
      cgroupPermissions: device.CgroupPermissions || 'rwm',
    })),
    deviceRequests: (json.DeviceRequests ?? []).map(deviceRequestFromJson),
    exposedPorts: Object.keys(json.ExposedPorts ?? {}),
    postStart: (json.PostStart ?? []).map(hookFromJson),
    preStop: (json.PreStop ?? []).map(hookFromJson),
  }
}

function deviceRequestToJson({ driver, count, deviceIds, capabilities, options }: DeviceRequest): DeviceRequestJson {
  return withoutEmpty({
    Driver: driver,
    Count: count,
    DeviceIDs: deviceIds,
    Capabilities: capabilities.map(words => words.split(',')),
    Options: options,
  })
}

function deviceRequestFromJson(json: DeviceRequestJson): Draft<DeviceRequest> {
  return {
    driver: json.Driver ?? '',
    count: json.Count ?? 0,
    deviceIds: json.DeviceIDs ?? [],
    capabilities: (json.Capabilities ?? []).map(words => words.join(',')),
    options: json.Options ?? {},
  }
}

function throttleToJson({ path, rate }: ThrottleDevice): ThrottleJson {
  return { Path: path, Rate: rate }
}

function throttleFromJson({ Path = '', Rate = 0 }: ThrottleJson): Draft<ThrottleDevice> {
  return { path: Path, rate: Rate }
}

function hookToJson({ command, user, privileged, workingDir, env }: ContainerHook): ServiceHook {
  return withoutEmpty({ Command: command, User: user, Privileged: privileged, WorkingDir: workingDir, Env: env })
}

function hookFromJson(json: ServiceHook): Draft<ContainerHook> {
  return {
    command: json.Command ?? [],
    user: json.User ?? '',
    privileged: json.Privileged ?? false,
    workingDir: json.WorkingDir ?? '',
    env: json.Env ?? [],
  }
}

function withoutEmpty<T extends object>(value: T): Partial<T> {
  const entries = Object.entries(value).filter(([, item]) => !isEmpty(item))
  return Object.fromEntries(entries) as Partial<T>
}

function isEmpty(value: unknown): boolean {
  if (typeof value === 'object' && value !== null) return Object.keys(value).length === 0
  return value === undefined || value === null || value === '' || value === 0 || value === false
}
