import type { ServiceHook, ServiceHostConfig } from '../../api/engine/service-host-json.ts'
import type { HookModel, Named } from '../model-parts.ts'
import type { BlockIoModel, DeviceRateModel, ServiceModel } from '../model-service.ts'
import { omitEmpty } from './definitions.ts'
import { isNamedDevice } from './export-deploy.ts'

const NS_PER_US = 1000

/** The inverse of convert-host.ts. */
export function exportHost(host: ServiceHostConfig): ServiceModel | undefined {
  const nanoseconds = (us: number | null | undefined): number | undefined => (us ? us * NS_PER_US : undefined)
  return omitEmpty<ServiceModel>({
    privileged: host.Privileged || undefined,
    devices: [
      ...(host.Devices ?? []).map(device => ({
        source: device.PathOnHost ?? '',
        target: device.PathInContainer || (device.PathOnHost ?? ''),
        permissions: device.CgroupPermissions || 'rwm',
      })),
      ...(host.DeviceRequests ?? [])
        .filter(isNamedDevice)
        .flatMap(({ DeviceIDs }) => (DeviceIDs ?? []).map(source => ({ source }))),
    ],
    device_cgroup_rules: host.DeviceCgroupRules,
    network_mode: host.NetworkMode,
    container_name: host.Aliases?.[0],
    pid: host.PidMode,
    ipc: host.IpcMode,
    uts: host.UTSMode,
    userns_mode: host.UsernsMode,
    cgroup: host.CgroupnsMode,
    cgroup_parent: host.CgroupParent,
    security_opt: host.SecurityOpt,
    shm_size: host.ShmSize || undefined,
    cpu_shares: host.CpuShares || undefined,
    cpu_period: nanoseconds(host.CpuPeriod),
    cpu_quota: nanoseconds(host.CpuQuota),
    cpu_rt_period: nanoseconds(host.CpuRealtimePeriod),
    cpu_rt_runtime: nanoseconds(host.CpuRealtimeRuntime),
    cpuset: host.CpusetCpus,
    cpu_count: host.CpuCount || undefined,
    cpu_percent: host.CpuPercent || undefined,
    blkio_config: omitEmpty<BlockIoModel>({
      weight: host.BlkioWeight || undefined,
      weight_device: host.BlkioWeightDevice?.map(({ Path, Weight }) => ({ path: Path ?? '', weight: Weight ?? 0 })),
      device_read_bps: ratesOf(host.BlkioDeviceReadBps),
      device_read_iops: ratesOf(host.BlkioDeviceReadIOps),
      device_write_bps: ratesOf(host.BlkioDeviceWriteBps),
      device_write_iops: ratesOf(host.BlkioDeviceWriteIOps),
    }),
    oom_kill_disable: host.OomKillDisable || undefined,
    storage_opt: host.StorageOpt,
    annotations: host.Annotations,
    runtime: host.Runtime,
    domainname: host.Domainname,
    expose: Object.keys(host.ExposedPorts ?? {}),
    tmpfs: Object.entries(host.Tmpfs ?? {}).map(([path, options]) => (options === '' ? path : `${path}:${options}`)),
    post_start: host.PostStart?.map(hookOf),
    pre_stop: host.PreStop?.map(hookOf),
  })
}

/** "NAME=value" as a map; null for a name alone. */
export function environmentOf(entries: readonly string[] | null | undefined): Named<string | null> {
  return Object.fromEntries(
    (entries ?? []).map(entry => {
      const at = entry.indexOf('=')
      return at < 0 ? [entry, null] : [entry.slice(0, at), entry.slice(at + 1)]
    }),
  )
}

function hookOf(hook: ServiceHook): HookModel {
  return {
    ...omitEmpty<HookModel>({
      command: hook.Command,
      user: hook.User,
      privileged: hook.Privileged || undefined,
      working_dir: hook.WorkingDir,
      environment: environmentOf(hook.Env),
    }),
  }
}

function ratesOf(devices: ServiceHostConfig['BlkioDeviceReadBps']): readonly DeviceRateModel[] | undefined {
  return devices?.map(({ Path, Rate }) => ({ path: Path ?? '', rate: Rate ?? 0 }))
}
