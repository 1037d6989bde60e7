import { hasCode } from '../../../../src/base/errors.ts'
import { rootOf } from '../../../kernel/id-mapping.ts'
import type { Kernel } from '../../../kernel/kernel.ts'
import type { ContainerSandbox } from '../../../network/container-networks.ts'
import { ConfinedRoot } from '../../files/confined-root.ts'
import { chooseCapabilities } from '../../runtime/capabilities.ts'
import { deviceEdits } from '../../runtime/cdi.ts'
import { devicesOf, deviceWeightsOf, throttlesOf } from '../../runtime/host-devices.ts'
import type { OciDevice } from '../../runtime/oci-resources.ts'
import type { OciMount, OciProcess, SpecInput } from '../../runtime/oci-spec.ts'
import { buildProcess } from '../../runtime/oci-spec.ts'
import { limitingControllers } from '../create/host-facts.ts'
import { makeStandardFiles } from './standard-files.ts'
import { withTmpfsModes } from './tmpfs-modes.ts'
import { makeDirectoryInRoot, readInRoot } from '../../runtime/path-in-root.ts'
import { seccompOf, securityOptions } from '../../runtime/security-options.ts'
import { lookUpUser, type LookedUpUser } from '../../runtime/user-lookup.ts'
import { mergeEnv } from '../create/container-create.ts'
import type { ContainerRecord } from '../record/container-record.ts'

const PATH_DEFAULT = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'
/** Limit for reading a container's passwd and group files. */
export const ACCOUNTS_BYTES_MAX = 8 * 1024 * 1024
export const INIT_PATH = '/sbin/docker-init'

export interface StartContext {
  readonly kernel: Kernel
  readonly rootfs: string
  readonly sandbox: ContainerSandbox
  readonly userns: SpecInput['userns']
  readonly cgroupPath: string
  readonly architecture: string
  readonly deviceFolders: readonly string[]
  /** Mounts of the user and the engine, with resolved sources. */
  readonly mounts: readonly OciMount[]
  readonly initPath: string
  readonly shm: SpecInput['shm']
  /** Variables from linked containers. */
  readonly linkEnv: readonly string[]
  /** Variables that override all others. */
  readonly secretEnv?: readonly string[]
  /** The pid of another container, for joining its namespaces. */
  readonly pidOf: (ref: string) => number
}

/**
 * Collects the input for the runtime specification of one start. Looks up the user in the image, and creates the
 * working directory.
 */
export async function planStart(record: ContainerRecord, context: StartContext): Promise<SpecInput> {
  const { config, hostConfig } = record
  const user = await findUser(context.rootfs, config.User ?? '', hostConfig.GroupAdd ?? [])
  const cwd = config.WorkingDir || '/'
  const owner = context.userns === undefined ? undefined : rootOf(context.userns.ids)
  if (cwd !== '/') await makeDirectoryInRoot(context.rootfs, cwd, owner)
  makeStandardFiles(context.rootfs, owner)
  return specInput(record, user, { ...context, mounts: withTmpfsModes(context.mounts, context.rootfs, user.uid) })
}

/** What a process is made from: a container, or a step of a build. */
type ProcessRecord = Pick<ContainerRecord, 'config' | 'hostConfig' | 'appArmorProfile'>

/** The part of planStart() that changes no file. */
export function specInput(record: ProcessRecord, user: LookedUpUser, context: StartContext): SpecInput {
  const { config, hostConfig } = record
  const cwd = config.WorkingDir || '/'
  const edits = deviceEdits(hostConfig, context.deviceFolders, user)
  const security = securityOptions(hostConfig.SecurityOpt ?? [])
  const { granted } = chooseCapabilities(
    { add: hostConfig.CapAdd ?? [], drop: hostConfig.CapDrop ?? [], privileged: hostConfig.Privileged === true },
    context.kernel.host.capabilities(),
  )
  const init = hostConfig.Init === true
  const command = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])]
  return {
    hostConfig,
    cwd,
    tty: config.Tty === true,
    rootfs: context.rootfs,
    user: { ...user, additionalGids: [...new Set([...(user.additionalGids ?? []), ...edits.additionalGids])] },
    args: init ? [INIT_PATH, '--', ...command] : command,
    env: environment(record, user, [...context.linkEnv, ...edits.env], context.secretEnv),
    hostname: config.Hostname ?? '',
    domainname: config.Domainname ?? '',
    capabilities: granted,
    seccomp:
      (hostConfig.Privileged === true && security.seccomp === '') || !context.kernel.host.hasSeccomp
        ? undefined
        : seccompOf(security.seccomp, {
            capabilities: granted,
            architecture: context.architecture,
            kernelRelease: context.kernel.host.release,
          }),
    noNewPrivileges: security.noNewPrivileges,
    writableCgroups: security.writableCgroups,
    appArmor: confinement(record, context.kernel),
    mounts: init
      ? [
          ...context.mounts,
          ...edits.mounts,
          { destination: INIT_PATH, type: 'bind', source: context.initPath, options: ['bind', 'ro'] },
        ]
      : [...context.mounts, ...edits.mounts],
    netnsPath: context.sandbox.netnsPath,
    userns: context.userns,
    pidNamespace: namespace(hostConfig.PidMode ?? '', 'pid', context.pidOf),
    ipcNamespace: namespace(hostConfig.IpcMode ?? '', 'ipc', context.pidOf),
    shm: context.shm,
    utsNamespace: hostConfig.UTSMode === 'host' ? undefined : '',
    cgroupNamespace: hostConfig.CgroupnsMode === 'private',
    cgroupPath: context.cgroupPath,
    cgroupVersion: context.kernel.cgroups.version,
    controllers: limitingControllers(context.kernel),
    hasBlockWeight: context.kernel.cgroups.hasBlockWeight,
    devices: byPath([...devicesOf(hostConfig), ...edits.devices]),
    throttles: throttlesOf(hostConfig),
    deviceWeights: deviceWeightsOf(hostConfig),
    hooks: edits.hooks,
    cpuCount: context.kernel.host.cpuCount,
    openFilesMax: context.kernel.host.openFilesMax,
    annotations: {},
  }
}

/** Keeps the last device of each path, so that CDI edits override --device. */
function byPath(devices: readonly OciDevice[]): readonly OciDevice[] {
  return [...new Map(devices.map(device => [device.path, device])).values()]
}

/** Plans an exec: the container's environment with the command, user and terminal of the exec. */
export async function planExec(
  record: ContainerRecord,
  pid: number,
  kernel: Kernel,
  exec: {
    readonly cmd: readonly string[]
    readonly env: readonly string[]
    readonly tty: boolean
    readonly privileged: boolean
    readonly user?: string
    readonly workingDir?: string
    readonly linkEnv?: readonly string[]
    readonly secretEnv?: readonly string[]
  },
): Promise<OciProcess> {
  const { config, hostConfig } = record
  const user = await findUserOf(
    pid,
    exec.user === undefined || exec.user === '' ? (config.User ?? '') : exec.user,
    hostConfig.GroupAdd ?? [],
  )
  const { granted } = chooseCapabilities(
    {
      add: hostConfig.CapAdd ?? [],
      drop: hostConfig.CapDrop ?? [],
      privileged: hostConfig.Privileged === true || exec.privileged,
    },
    kernel.host.capabilities(),
  )
  const cwd = [exec.workingDir, config.WorkingDir].find(path => path !== undefined && path !== '') ?? '/'
  const terminal = exec.tty ? ['TERM=xterm'] : []
  const security = securityOptions(hostConfig.SecurityOpt ?? [])
  return buildProcess({
    hostConfig: { ...hostConfig, ConsoleSize: [0, 0] },
    args: exec.cmd,
    cwd,
    user,
    tty: exec.tty,
    capabilities: granted,
    noNewPrivileges: security.noNewPrivileges,
    openFilesMax: kernel.host.openFilesMax,
    appArmor: confinement(record, kernel),
    env: withHome(
      mergeEnv(
        [PATH_DEFAULT, `HOSTNAME=${config.Hostname ?? ''}`],
        [...terminal, ...(exec.linkEnv ?? [])],
        config.Env ?? [],
        exec.secretEnv ?? [],
        exec.env,
      ),
      user,
    ),
  })
}

/** AppArmor profile for a process; "" for none. Execs use the container's profile, also privileged ones. */
function confinement({ appArmorProfile, hostConfig }: ProcessRecord, kernel: Kernel): string {
  // Containers that an earlier version started have no recorded profile.
  const profile =
    appArmorProfile ?? (hostConfig.Privileged === true ? '' : securityOptions(hostConfig.SecurityOpt ?? []).appArmor)
  return kernel.host.hasAppArmor && profile !== 'unconfined' ? profile : ''
}

export async function findUser(rootfs: string, user: string, groups: readonly string[]): Promise<LookedUpUser> {
  return lookUpUser(user, groups, {
    passwd: readInRoot(rootfs, '/etc/passwd'),
    group: readInRoot(rootfs, '/etc/group'),
  })
}

/** Refuses a user that a running container lacks. Other failures are left to the start of the exec. */
export async function checkExecUser(pid: number, user: string): Promise<void> {
  try {
    await findUserOf(pid, user, [])
  } catch (error) {
    if (hasCode(error, 'unknown-user')) throw error
  }
}

/** Looks up a user in a running container, which may change its links meanwhile. */
async function findUserOf(pid: number, user: string, groups: readonly string[]): Promise<LookedUpUser> {
  await using root = await ConfinedRoot.open(`/proc/${pid}/root`, { writable: false })
  const [passwd, group] = await Promise.all([
    root.readText('/etc/passwd', ACCOUNTS_BYTES_MAX),
    root.readText('/etc/group', ACCOUNTS_BYTES_MAX),
  ])
  return lookUpUser(user, groups, { passwd, group })
}

/** Builds the environment. The container's own variables override `given`, those from devices and links. */
function environment(
  record: ProcessRecord,
  user: LookedUpUser,
  given: readonly string[],
  secretEnv: readonly string[] = [],
): readonly string[] {
  const { config } = record
  return withHome(
    mergeEnv(
      [PATH_DEFAULT, `HOSTNAME=${config.Hostname ?? ''}`, ...(config.Tty === true ? ['TERM=xterm'] : [])],
      given,
      config.Env ?? [],
      secretEnv,
    ),
    user,
  )
}

function withHome(env: readonly string[], user: LookedUpUser): readonly string[] {
  return env.some(entry => entry.startsWith('HOME=')) ? env : [...env, `HOME=${user.home}`]
}

/** A namespace for the runtime: "" for a new one, a path to join one, undefined for the host's. */
function namespace(mode: string, kind: string, pidOf: (ref: string) => number): string | undefined {
  if (mode === 'host') return undefined
  if (!mode.startsWith('container:')) return ''
  return `/proc/${pidOf(mode.slice('container:'.length))}/ns/${kind}`
}
