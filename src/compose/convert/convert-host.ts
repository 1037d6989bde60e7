import { readFileSync } from 'node:fs'
import type { DeviceMapping, DeviceRequest, ThrottleDevice } from '../../api/engine/engine-json.ts'
import type { ServiceHook, ServiceHostConfig } from '../../api/engine/service-host-json.ts'
import { messageOf } from '../../base/errors.ts'
import type { DeviceRequestModel } from '../model-deploy.ts'
import type { HookModel } from '../model-parts.ts'
import type { DeviceRateModel, ServiceModel } from '../model-service.ts'
import { hasNetworkMode } from './convert-networks.ts'
import { hostIps } from './convert-ports.ts'
import { faultAt, type Scope } from './scope.ts'

const NS_PER_US = 1000
/** vendor.com/class=name (Container Device Interface) */
const NAMED_DEVICE = /^[\w.-]+\/[\w-]+=.+$/

/**
 * Settings that Docker's services have no fields for. Always an object: an empty one clears the settings of an earlier
 * deployment, while absence would keep them.
 */
export function convertHost(scope: Scope, name: string, service: ServiceModel): ServiceHostConfig {
  const io = service.blkio_config
  return withoutEmpty({
    Privileged: service.privileged,
    Devices: devicesOf(service),
    DeviceCgroupRules: service.device_cgroup_rules,
    DeviceRequests: deviceRequestsOf(service),
    NetworkMode: hasNetworkMode(scope, service) ? service.network_mode : undefined,
    Aliases: aliasesOf(scope, name, service),
    PidMode: service.pid,
    IpcMode: service.ipc,
    UTSMode: service.uts,
    UsernsMode: service.userns_mode,
    CgroupnsMode: (service.cgroup ?? service.cgroupns_mode) as ServiceHostConfig['CgroupnsMode'],
    CgroupParent: service.cgroup_parent,
    SecurityOpt: service.security_opt?.map((option, at) => securityOption(scope, name, at, option)),
    ShmSize: service.shm_size,
    CpuShares: service.cpu_shares,
    CpuPeriod: microseconds(service.cpu_period),
    CpuQuota: microseconds(service.cpu_quota),
    CpuRealtimePeriod: microseconds(service.cpu_rt_period),
    CpuRealtimeRuntime: microseconds(service.cpu_rt_runtime),
    CpusetCpus: service.cpuset,
    CpuCount: service.cpu_count,
    CpuPercent: service.cpu_percent,
    BlkioWeight: io?.weight,
    BlkioWeightDevice: io?.weight_device?.map(({ path, weight }) => ({ Path: path, Weight: weight })),
    BlkioDeviceReadBps: throttles(io?.device_read_bps),
    BlkioDeviceReadIOps: throttles(io?.device_read_iops),
    BlkioDeviceWriteBps: throttles(io?.device_write_bps),
    BlkioDeviceWriteIOps: throttles(io?.device_write_iops),
    OomKillDisable: service.oom_kill_disable,
    StorageOpt: service.storage_opt,
    Annotations: service.annotations,
    Runtime: service.runtime,
    Domainname: service.domainname,
    ExposedPorts: exposedPorts(scope, service),
    HostIps: hostIps(service.ports),
    Tmpfs: Object.fromEntries((service.tmpfs ?? []).map(splitTmpfs)),
    PostStart: service.post_start?.map(hookOf),
    PreStop: service.pre_stop?.map(hookOf),
  })
}

function devicesOf({ devices = [] }: ServiceModel): readonly DeviceMapping[] {
  return devices
    .filter(({ source = '' }) => !NAMED_DEVICE.test(source))
    .map(({ source, target, permissions }) => ({
      PathOnHost: source,
      PathInContainer: target ?? source,
      CgroupPermissions: permissions ?? 'rwm',
    }))
}

function deviceRequestsOf({ devices = [], gpus = [], deploy }: ServiceModel): readonly DeviceRequest[] {
  const named = devices.flatMap(({ source = '' }) => (NAMED_DEVICE.test(source) ? [source] : []))
  const reserved = deploy?.resources?.reservations?.devices ?? []
  return [
    ...(named.length === 0 ? [] : [{ Driver: 'cdi', DeviceIDs: named }]),
    ...gpus.map(gpu => deviceRequest(gpu, ['gpu'])),
    ...reserved.map(device => deviceRequest(device, [])),
  ]
}

/** Without a count or ids, requests all devices. */
function deviceRequest(device: DeviceRequestModel, extraCapabilities: readonly string[]): DeviceRequest {
  const ids = device.device_ids ?? []
  return {
    Driver: device.driver,
    Count: ids.length > 0 ? undefined : (device.count ?? -1),
    DeviceIDs: ids.length > 0 ? ids : undefined,
    Capabilities: [[...new Set([...extraCapabilities, ...(device.capabilities ?? [])])]],
    Options: device.options,
  }
}

/** Network aliases: the container name, and the names that other services link to this one by. */
export function aliasesOf({ model, isShoal }: Scope, name: string, service: ServiceModel): readonly string[] {
  if (!isShoal) return []
  const prefix = `${name}:`
  const links = Object.values(model.services).flatMap(({ links: all = [] }) =>
    all.filter(link => link.startsWith(prefix)).map(link => link.split(':')[1] ?? ''),
  )
  const containerNames = service.container_name === undefined ? [] : [service.container_name]
  return [...new Set([...containerNames, ...links])].filter(alias => alias !== name)
}

/** A seccomp profile is read from the client's file. */
function securityOption(scope: Scope, name: string, at: number, option: string): string {
  const [, path = ''] = /^seccomp[=:](.+)$/.exec(option) ?? []
  if (path === '' || path === 'unconfined' || path === 'builtin' || path.startsWith('{')) return option
  try {
    return `seccomp=${JSON.stringify(JSON.parse(readFileSync(path, 'utf8')))}`
  } catch (error) {
    throw faultAt(
      scope,
      ['services', name, 'security_opt', at],
      `cannot read the seccomp profile ${path}: ${messageOf(error)}`,
    )
  }
}

/**
 * Converts `expose`. In files that `docker stack deploy` accepts it is ignored, as by that command, so that switching
 * clients replaces no tasks.
 */
function exposedPorts({ model }: Scope, { expose = [] }: ServiceModel): ServiceHostConfig['ExposedPorts'] {
  if (model.dialect === 'stack') return undefined
  return Object.fromEntries(expose.map(port => [port.includes('/') ? port : `${port}/tcp`, {}]))
}

function splitTmpfs(text: string): readonly [string, string] {
  const at = text.indexOf(':')
  return at < 0 ? [text, ''] : [text.slice(0, at), text.slice(at + 1)]
}

function hookOf({ command, user, privileged, working_dir: folder, environment = {} }: HookModel): ServiceHook {
  return {
    Command: command,
    User: user,
    Privileged: privileged,
    WorkingDir: folder,
    Env: Object.entries(environment).map(([key, value]) => (value === null ? key : `${key}=${value}`)),
  }
}

function throttles(rates: readonly DeviceRateModel[] | undefined): readonly ThrottleDevice[] | undefined {
  return rates?.map(({ path, rate }) => ({ Path: path, Rate: rate }))
}

function microseconds(ns: number | undefined): number | undefined {
  return ns === undefined ? undefined : Math.round(ns / NS_PER_US)
}

function withoutEmpty(host: ServiceHostConfig): ServiceHostConfig {
  return Object.fromEntries(
    Object.entries(host as Readonly<Record<string, unknown>>).filter(([, value]) =>
      typeof value === 'object' && value !== null ? Object.keys(value).length > 0 : Boolean(value),
    ),
  )
}
