import { parseBinarySize } from '../../../base/human-size.ts'
import type { Duration, Texts } from '../../model-parts.ts'
import type { BlockIoModel, DeviceRateModel, HealthcheckModel, ServiceModel } from '../../model-service.ts'
import { build, develop, hook, initContainer } from './build-keys.ts'
import { list, named, object, textOrTexts, texts } from './collections.ts'
import { options, pairs, textMap } from './pairs.ts'
import { deploy } from './deploy-keys.ts'
import * as forms from './forms.ts'
import { http, withoutHttp } from './http-keys.ts'
import { localPath, mounts } from './mounts.ts'
import { ports } from './ports.ts'
import { choice, duration, isText, processors, ratio, size, text, integer, yesNo } from './scalars.ts'
import { nullable, composeOnly, type Shape } from './shape.ts'
import { command, healthTest } from './words.ts'

export interface EnvFileSource {
  readonly path: string
  /** False: the file is optional. */
  readonly required?: boolean
  /** `raw`: lines of NAME=value are taken literally, without unquoting or variable expansion. */
  readonly format?: string
}
/** A service in a file, including keys that the loader resolves and removes. */
export interface ServiceSource extends ServiceModel {
  readonly extends?: { readonly service?: string; readonly file?: string }
  readonly env_file?: readonly EnvFileSource[]
  readonly label_file?: Texts
  readonly profiles?: Texts
}

/** A duration, or a number of microseconds. */
const microseconds: Shape<Duration> = {
  read: (tree, path, reader) =>
    isText(tree) && !/^[-+]?\d+$/.test(tree.value)
      ? duration.read(tree, path, reader)
      : microsToNanos(integer({ from: -1 }).read(tree, path, reader)),
  write: ns => ns / 1000,
}
function microsToNanos(count: number | undefined): number | undefined {
  return count === undefined ? undefined : count * 1000
}

const rates = list(
  object<DeviceRateModel>({
    path: text,
    rate: {
      read: (tree, path, reader) =>
        isText(tree)
          ? (parseBinarySize(tree.value) ?? integer().read(tree, path, reader))
          : integer().read(tree, path, reader),
    },
  }),
)
const weight = integer({ from: 0, to: 1000 })

const health = object<HealthcheckModel>({
  disable: yesNo,
  test: healthTest,
  interval: duration,
  timeout: duration,
  start_period: duration,
  start_interval: duration,
  retries: integer(),
})

const envFile = forms.orText(
  forms.withRequiredKeys(object<EnvFileSource>({ path: localPath, required: yesNo, format: choice(['raw']) }), 'path'),
  path => ({ path }),
  { isLongFormComposeOnly: true, plain: localPath },
)
const listOfEnvFiles = list(envFile, { isSet: true, key: ({ path }) => path })
const envFiles: Shape<readonly EnvFileSource[]> = {
  ...listOfEnvFiles,
  read: (tree, path, reader) =>
    listOfEnvFiles.read(isText(tree) ? { kind: 'list', items: [tree], place: tree.place } : tree, path, reader),
}

/** Environment variables. Refuses a blank before "=", which would be part of the name. */
const variables: typeof pairs = {
  ...pairs,
  read(tree, path, reader) {
    const read = pairs.read(tree, path, reader)
    for (const name of Object.keys(read ?? {}))
      if (/\s$/.test(name))
        reader.warnOrFault(tree.place, [...path, name], 'the name of the variable ends with a blank')
    return read
  },
}

function matching(pattern: RegExp, wanted: string): Shape<string> {
  return {
    read(tree, path, reader) {
      const value = text.read(tree, path, reader)
      if (value === undefined || pattern.test(value)) return value
      reader.fault(tree.place, path, `"${value}" is not known here; there are ${wanted}`)
      return undefined
    },
  }
}

const logging: Shape<NonNullable<ServiceModel['logging']>> = object<NonNullable<ServiceModel['logging']>>({
  driver: text,
  options,
})

/** All keys of a service. `composeOnly` marks those that `docker stack deploy` refuses. */
export const service: Shape<ServiceSource> = object<ServiceSource>({
  annotations: composeOnly(textMap),
  attach: composeOnly(yesNo),
  blkio_config: composeOnly(
    object<BlockIoModel>({
      weight,
      weight_device: list(object<{ readonly path?: string; readonly weight?: number }>({ path: text, weight })),
      device_read_bps: rates,
      device_read_iops: rates,
      device_write_bps: rates,
      device_write_iops: rates,
    }),
  ),
  build,
  cap_add: texts,
  cap_drop: texts,
  cgroup: composeOnly(choice(['host', 'private'])),
  cgroup_parent: text,
  cgroupns_mode: text,
  command: nullable(command),
  configs: forms.fileReferences,
  container_name: text,
  cpu_count: composeOnly(integer()),
  cpu_percent: composeOnly(ratio),
  cpu_period: composeOnly(microseconds),
  cpu_quota: composeOnly(microseconds),
  cpu_rt_period: composeOnly(microseconds),
  cpu_rt_runtime: composeOnly(microseconds),
  cpu_shares: composeOnly(integer()),
  cpus: composeOnly(processors),
  cpuset: composeOnly(text),
  credential_spec: object<NonNullable<ServiceModel['credential_spec']>>({ config: text, file: text, registry: text }),
  depends_on: forms.dependencies,
  deploy: withoutHttp(deploy),
  develop: composeOnly(develop),
  device_cgroup_rules: composeOnly(texts),
  devices: forms.devices,
  dns: textOrTexts,
  dns_opt: composeOnly(texts),
  dns_search: textOrTexts,
  domainname: text,
  entrypoint: nullable(command),
  env_file: envFiles,
  environment: variables,
  expose: forms.numbersOrTexts,
  extends: composeOnly(
    forms.orText(object<NonNullable<ServiceSource['extends']>>({ service: text, file: text }), name => ({
      service: name,
    })),
  ),
  external_links: texts,
  extra_hosts: forms.hosts,
  gpus: composeOnly(forms.gpus),
  group_add: composeOnly(forms.numbersOrTexts),
  healthcheck: health,
  hostname: text,
  image: text,
  init: yesNo,
  ipc: text,
  isolation: text,
  label_file: composeOnly({
    ...list(localPath),
    read: (tree, path, reader) =>
      list(localPath).read(isText(tree) ? { kind: 'list', items: [tree], place: tree.place } : tree, path, reader),
  }),
  labels: textMap,
  links: texts,
  logging: {
    ...logging,
    // Options apply to one driver, so a change of the driver drops them.
    merge: (earlier, later, places) =>
      earlier.driver !== undefined && later.driver !== undefined && earlier.driver !== later.driver
        ? later
        : (logging.merge?.(earlier, later, places) ?? later),
  },
  mac_address: text,
  mem_limit: composeOnly(size({ acceptsNumber: true })),
  mem_reservation: composeOnly(size({ acceptsNumber: true })),
  mem_swappiness: composeOnly(integer({ to: 100 })),
  memswap_limit: composeOnly(size({ acceptsNumber: true, allowsUnlimited: true })),
  models: composeOnly(
    forms.orNames(
      named(
        object<{ readonly endpoint_var?: string; readonly model_var?: string }>({
          endpoint_var: text,
          model_var: text,
        }),
      ),
      () => ({}),
    ),
  ),
  network_mode: text,
  networks: forms.attachments,
  oom_kill_disable: composeOnly(yesNo),
  oom_score_adj: integer({ from: -1000, to: 1000 }),
  pid: nullable(text),
  pids_limit: composeOnly(integer({ from: -1 })),
  platform: composeOnly(text),
  ports,
  post_start: composeOnly(list(hook)),
  pre_start: composeOnly(list(initContainer)),
  pre_stop: composeOnly(list(hook)),
  privileged: yesNo,
  profiles: composeOnly(texts),
  provider: composeOnly(
    object<NonNullable<ServiceModel['provider']>>({
      type: text,
      options: named(
        {
          read: (tree, path, reader) =>
            tree.kind === 'list'
              ? forms.numbersOrTexts.read(tree, path, reader)
              : forms.numbersOrTexts.read({ kind: 'list', items: [tree], place: tree.place }, path, reader),
        },
        { names: /./ },
      ),
    }),
  ),
  pull_policy: composeOnly(
    matching(
      /^(always|never|build|if_not_present|missing|refresh|daily|weekly|every_(\d+[wdhms])+)$/,
      'always, missing, never',
    ),
  ),
  pull_refresh_after: composeOnly(duration),
  read_only: yesNo,
  restart: matching(
    /^(|no|always|unless-stopped|on-failure(:\d+)?)$/,
    'no, always, unless-stopped, on-failure, on-failure:3',
  ),
  runtime: composeOnly(text),
  scale: composeOnly(integer()),
  secrets: forms.fileReferences,
  security_opt: texts,
  shm_size: size({ acceptsNumber: true }),
  stdin_open: yesNo,
  stop_grace_period: duration,
  stop_signal: text,
  storage_opt: composeOnly(textMap),
  sysctls: textMap,
  tmpfs: textOrTexts,
  tty: yesNo,
  ulimits: forms.ulimits,
  use_api_socket: composeOnly(yesNo),
  user: text,
  userns_mode: text,
  uts: composeOnly(text),
  volumes: mounts,
  volumes_from: composeOnly(texts),
  working_dir: text,
  'x-shoal-http': http,
})
