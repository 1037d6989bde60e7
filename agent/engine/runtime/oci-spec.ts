import type { HostConfig } from '../../../src/api/engine/engine-json.ts'
import type { IdMapping, IdRange } from '../../kernel/id-mapping.ts'
import type { CgroupController } from '../../kernel/kernel.ts'
import type { OciSeccomp } from './seccomp.ts'
import type { OciHook } from './cdi.ts'
import { buildDevices, buildResources, type OciDevice, type OciResources, type OciThrottle } from './oci-resources.ts'

/** The fields of the OCI runtime specification in use. */
export interface OciSpec {
  readonly ociVersion: string
  readonly process: OciProcess
  readonly root: { readonly path: string; readonly readonly: boolean }
  readonly hostname?: string
  readonly mounts: readonly OciMount[]
  readonly annotations?: Readonly<Record<string, string>>
  readonly hooks?: Readonly<Record<string, readonly OciHook[]>>
  readonly linux: Readonly<Record<string, unknown>> & { readonly cgroupsPath?: string }
}

export interface OciProcess {
  readonly terminal: boolean
  readonly consoleSize?: { readonly height: number; readonly width: number }
  readonly user: OciUser
  readonly args: readonly string[]
  readonly env: readonly string[]
  readonly cwd: string
  readonly capabilities: Readonly<Record<string, readonly string[]>>
  readonly rlimits?: readonly { readonly type: string; readonly hard: number; readonly soft: number }[]
  readonly noNewPrivileges: boolean
  readonly oomScoreAdj?: number
  readonly apparmorProfile?: string
}

export interface OciUser {
  readonly uid: number
  readonly gid: number
  readonly additionalGids?: readonly number[]
  /** Absent for 022. */
  readonly umask?: number
}
export interface OciMount {
  readonly destination: string
  readonly type: string
  readonly source: string
  readonly options: readonly string[]
}

/** The resolved input for a container's runtime specification. */
export interface SpecInput {
  readonly hostConfig: HostConfig
  readonly args: readonly string[]
  readonly env: readonly string[]
  readonly cwd: string
  readonly user: OciUser
  readonly tty: boolean
  readonly rootfs: string
  readonly hostname: string
  readonly domainname: string
  readonly capabilities: readonly string[]
  readonly seccomp: OciSeccomp | undefined
  readonly noNewPrivileges: boolean
  /** Name of a loaded profile; "" for none. */
  readonly appArmor: string
  /** Undefined for the default: writable in privileged containers only. */
  readonly writableCgroups: boolean | undefined
  /** Mounts of the user (binds, volumes, tmpfs) and the engine (/etc/hosts, …). */
  readonly mounts: readonly OciMount[]
  readonly netnsPath: string | undefined
  /** User namespace to join; undefined for the host's. */
  readonly userns: { readonly path: string; readonly ids: IdMapping } | undefined
  /** "" for a new namespace, a path to join one, undefined for the host's. */
  readonly pidNamespace: string | undefined
  readonly ipcNamespace: string | undefined
  /** Source of /dev/shm: a private tmpfs, a host directory, or none. */
  readonly shm:
    | { readonly kind: 'own' }
    | { readonly kind: 'bind'; readonly source: string; readonly restrictions: readonly string[] }
    | { readonly kind: 'none' }
  readonly utsNamespace: string | undefined
  readonly cgroupNamespace: boolean
  readonly cgroupPath: string
  readonly cgroupVersion: 1 | 2
  /** Available controllers. A limit for another one would fail the start. */
  readonly controllers: ReadonlySet<CgroupController>
  readonly hasBlockWeight: boolean
  /** All host devices for privileged containers; the requested ones for others. */
  readonly devices: readonly OciDevice[]
  readonly throttles: Readonly<Record<string, readonly OciThrottle[]>>
  readonly deviceWeights: readonly { readonly major: number; readonly minor: number; readonly weight: number }[]
  readonly hooks: Readonly<Record<string, readonly OciHook[]>>
  readonly cpuCount: number
  /** Hard limit on open files for containers without one. */
  readonly openFilesMax: number
  readonly annotations: Readonly<Record<string, string>>
}

/** Paths hidden by default. */
export const MASKED_PATHS: readonly string[] = [
  '/proc/asound',
  '/proc/acpi',
  '/proc/interrupts',
  '/proc/kcore',
  '/proc/keys',
  '/proc/latency_stats',
  '/proc/timer_list',
  '/proc/timer_stats',
  '/proc/sched_debug',
  '/proc/scsi',
  '/sys/firmware',
  '/sys/devices/virtual/powercap',
]
/** Paths that are read-only by default. */
export const READONLY_PATHS: readonly string[] = [
  '/proc/bus',
  '/proc/fs',
  '/proc/irq',
  '/proc/sys',
  '/proc/sysrq-trigger',
]
const SHM_BYTES_DEFAULT = 67_108_864

export function buildSpec(input: SpecInput): OciSpec {
  const { hostConfig } = input
  const privileged = hostConfig.Privileged === true
  return {
    ociVersion: '1.0.2',
    process: buildProcess(input),
    root: { path: input.rootfs, readonly: hostConfig.ReadonlyRootfs === true },
    ...(input.utsNamespace === undefined ? {} : { hostname: input.hostname }),
    mounts: buildMounts(input, privileged),
    annotations: { ...input.annotations, ...hostConfig.Annotations },
    ...(Object.keys(input.hooks).length === 0 ? {} : { hooks: input.hooks }),
    linux: {
      cgroupsPath: input.cgroupPath,
      namespaces: buildNamespaces(input),
      ...(input.userns === undefined
        ? {}
        : { uidMappings: ociRanges(input.userns.ids.uids), gidMappings: ociRanges(input.userns.ids.gids) }),
      // Older runtimes support the domain name only as a sysctl.
      sysctl: {
        ...hostConfig.Sysctls,
        ...(input.domainname === '' || input.utsNamespace === undefined
          ? {}
          : { 'kernel.domainname': input.domainname }),
      },
      devices: buildDevices(input.devices),
      resources: buildResources(input) satisfies OciResources,
      rootfsPropagation: propagation(input.mounts),
      ...(input.seccomp === undefined ? {} : { seccomp: input.seccomp }),
      ...(privileged
        ? {}
        : {
            maskedPaths: hostConfig.MaskedPaths ?? MASKED_PATHS,
            readonlyPaths: hostConfig.ReadonlyPaths ?? READONLY_PATHS,
          }),
    },
  }
}

export function buildProcess(
  input: Pick<
    SpecInput,
    | 'hostConfig'
    | 'args'
    | 'env'
    | 'cwd'
    | 'user'
    | 'tty'
    | 'capabilities'
    | 'noNewPrivileges'
    | 'appArmor'
    | 'openFilesMax'
  >,
): OciProcess {
  const { hostConfig } = input
  const [height = 0, width = 0] = hostConfig.ConsoleSize ?? []
  return {
    terminal: input.tty,
    ...(input.tty && height > 0 ? { consoleSize: { height, width } } : {}),
    user: { ...input.user, ...(hostConfig.Umask == null ? {} : { umask: hostConfig.Umask }) },
    args: input.args,
    env: input.env,
    cwd: input.cwd,
    capabilities: capabilitySets(input.capabilities, input.user.uid),
    rlimits: rlimits(hostConfig.Ulimits ?? [], input.openFilesMax),
    noNewPrivileges: input.noNewPrivileges,
    ...(input.appArmor === '' ? {} : { apparmorProfile: input.appArmor }),
    // Always set, or the container would inherit the daemon's value from its systemd unit.
    oomScoreAdj: hostConfig.OomScoreAdj ?? 0,
  }
}

/**
 * Soft limit on open files. Some programs close every possible descriptor, or size a table by the limit, and are slow
 * with a large one. Programs that need more raise it themselves. Always set, since containers would inherit the
 * daemon's limit, which Node has raised.
 */
const OPEN_FILES_SOFT = 1024

function rlimits(asked: NonNullable<HostConfig['Ulimits']>, openFilesMax: number): NonNullable<OciProcess['rlimits']> {
  const limits = asked.map(limit => ({
    type: `RLIMIT_${(limit.Name ?? '').toUpperCase()}`,
    hard: unlimited(limit.Hard ?? 0),
    soft: unlimited(limit.Soft ?? 0),
  }))
  if (limits.some(({ type }) => type === 'RLIMIT_NOFILE')) return limits
  return [...limits, { type: 'RLIMIT_NOFILE', hard: openFilesMax, soft: Math.min(OPEN_FILES_SOFT, openFilesMax) }]
}

const RLIM_INFINITY = 18_446_744_073_709_551_615
function unlimited(value: number): number {
  return value < 0 ? RLIM_INFINITY : value
}

/** Serializes for the runtime. RLIM_INFINITY exceeds the precision of a double, so its digits are inserted. */
export function serializeSpec(spec: OciSpec | OciProcess): string {
  return JSON.stringify(spec).replaceAll(String(RLIM_INFINITY), '18446744073709551615')
}

/** Users other than root have no capabilities themselves; set-uid programs may gain them. */
export function capabilitySets(names: readonly string[], uid: number): Readonly<Record<string, readonly string[]>> {
  return uid === 0 ? { bounding: names, effective: names, permitted: names } : { bounding: names }
}

function buildNamespaces(input: SpecInput): readonly { readonly type: string; readonly path?: string }[] {
  const namespaces: { readonly type: string; readonly path?: string }[] = [{ type: 'mount' }]
  const add = (type: string, path: string | undefined): void => {
    if (path !== undefined) namespaces.push(path === '' ? { type } : { type, path })
  }
  add('user', input.userns?.path)
  add('network', input.netnsPath)
  add('pid', input.pidNamespace)
  add('ipc', input.ipcNamespace)
  add('uts', input.utsNamespace)
  if (input.cgroupNamespace) namespaces.push({ type: 'cgroup' })
  return namespaces
}

function ociRanges(
  ranges: readonly IdRange[],
): readonly { readonly containerID: number; readonly hostID: number; readonly size: number }[] {
  return ranges.map(({ container, host, size }) => ({ containerID: container, hostID: host, size }))
}

function buildMounts(input: SpecInput, privileged: boolean): readonly OciMount[] {
  const { hostConfig } = input
  const writable = privileged ? 'rw' : 'ro'
  const base: OciMount[] = [
    { destination: '/proc', type: 'proc', source: 'proc', options: ['nosuid', 'noexec', 'nodev'] },
    {
      destination: '/dev',
      type: 'tmpfs',
      source: 'tmpfs',
      options: ['nosuid', 'strictatime', 'mode=755', 'size=65536k'],
    },
    {
      destination: '/dev/pts',
      type: 'devpts',
      source: 'devpts',
      options: ['nosuid', 'noexec', 'newinstance', 'ptmxmode=0666', 'mode=0620', 'gid=5'],
    },
    sysMount(input, writable),
    {
      destination: '/sys/fs/cgroup',
      type: 'cgroup',
      source: 'cgroup',
      options: [(input.writableCgroups ?? privileged) ? 'rw' : 'ro', 'nosuid', 'noexec', 'nodev', 'relatime'],
    },
    // An mqueue file system belongs to the IPC namespace. Mounting it anew shows the host's queues if the container
    // shares that namespace.
    { destination: '/dev/mqueue', type: 'mqueue', source: 'mqueue', options: ['nosuid', 'noexec', 'nodev'] },
  ]
  const size = hostConfig.ShmSize !== undefined && hostConfig.ShmSize > 0 ? hostConfig.ShmSize : SHM_BYTES_DEFAULT
  const shm =
    input.shm.kind === 'none'
      ? []
      : [
          input.shm.kind === 'bind'
            ? {
                destination: '/dev/shm',
                type: 'bind',
                source: input.shm.source,
                options: ['rbind', 'rprivate', ...input.shm.restrictions],
              }
            : {
                destination: '/dev/shm',
                type: 'tmpfs',
                source: 'shm',
                options: ['nosuid', 'noexec', 'nodev', 'mode=1777', `size=${size}`],
              },
        ]
  const overridden = new Set(input.mounts.map(mount => mount.destination))
  const users = [...input.mounts].sort((a, b) => depth(a.destination) - depth(b.destination))
  return [...[...base, ...shm].filter(mount => !overridden.has(mount.destination)), ...users]
}

/**
 * sysfs shows the network namespace in which it was mounted. Containers without a namespace of their own get the host's
 * as a bind mount.
 */
function sysMount(input: SpecInput, writable: string): OciMount {
  if (input.netnsPath === undefined)
    return {
      destination: '/sys',
      type: 'bind',
      source: '/sys',
      options: ['rbind', 'nosuid', 'noexec', 'nodev', writable],
    }
  return { destination: '/sys', type: 'sysfs', source: 'sysfs', options: ['nosuid', 'noexec', 'nodev', writable] }
}

function depth(path: string): number {
  return path === '/' ? 0 : path.split('/').length
}

function propagation(mounts: readonly OciMount[]): string {
  const options = new Set(mounts.flatMap(mount => mount.options))
  if (options.has('shared') || options.has('rshared')) return 'shared'
  return options.has('slave') || options.has('rslave') ? 'rslave' : 'rprivate'
}
