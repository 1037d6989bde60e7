import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import { resolve } from 'node:path'
import type { PluginMount } from '../../../src/api/engine/plugin-json.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { chooseCapabilities } from '../runtime/capabilities.ts'
import { devicesAt } from '../runtime/host-devices.ts'
import { buildSpec, type OciMount, type OciSpec } from '../runtime/oci-spec.ts'
import { settingsOf } from './plugin-settings.ts'
import type { PluginRecord } from './plugin-store.ts'

/** A plugin's paths on the host. */
export interface PluginPaths {
  readonly rootfs: string
  readonly sockets: string
  readonly propagatedMount: string
  /** The folder that is mounted in place of dockerd's /var/lib/docker/plugins. */
  readonly state: string
  readonly cgroupPath: string
}

/** The folder in which a plugin creates its socket. */
const SOCKETS = '/run/docker/plugins'
/** This folder exists on every dockerd host, so plugins such as vieux/sshfs keep their state there. */
const DOCKERS_STATE = '/var/lib/docker/plugins'
const PATH = 'PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

/**
 * The runtime specification of a plugin. As in dockerd it runs as root without seccomp, AppArmor or a user namespace.
 * @throws `plugin-not-started`, `no-such-device`, `invalid-capability`
 */
export function pluginSpec(record: PluginRecord, paths: PluginPaths, kernel: Kernel): OciSpec {
  const { config } = record
  const settings = settingsOf(config, record.assignments)
  const add = config.Linux.Capabilities ?? []
  const mounts = [
    ...(config.PropagatedMount === '' ? [] : [bind(paths.propagatedMount, config.PropagatedMount, 'rw', 'rshared')]),
    ...settings.Mounts.map(mount => configuredMount(record.name, mount, paths)),
    bind(paths.sockets, SOCKETS),
    ...(config.Network.Type === '' ? [] : ['/etc/hosts', '/etc/resolv.conf'])
      .filter(path => existsSync(path))
      .map(path => bind(path, path, 'ro')),
  ]
  // A plugin that mounts the host's /dev gets no default mounts below it and no device nodes: /dev/pts and /dev/mqueue
  // are there already, and the runtime must not create nodes on the host.
  const mountsOverDev = mounts.some(({ destination }) => destination === '/dev')
  const devices = settings.Devices.flatMap(({ Path }) => (Path === null ? [] : devicesAt(Path, Path, 'rwm')))
  const spec = buildSpec({
    hostConfig: { DeviceCgroupRules: config.Linux.AllowAllDevices ? ['c *:* rwm', 'b *:* rwm'] : [] },
    args: [...(config.Entrypoint ?? []), ...settings.Args],
    env: [...(settings.Env.some(each => each.startsWith('PATH=')) ? [] : [PATH]), ...settings.Env],
    cwd: config.WorkDir === '' ? '/' : config.WorkDir,
    user: { uid: 0, gid: 0 },
    tty: false,
    rootfs: paths.rootfs,
    hostname: hostname(),
    domainname: '',
    capabilities: chooseCapabilities({ add, drop: [], privileged: false }, kernel.host.capabilities()).granted,
    seccomp: undefined,
    noNewPrivileges: false,
    appArmor: '',
    writableCgroups: undefined,
    mounts,
    // For the network, PID and IPC namespaces, undefined means the host's and '' a new one.
    netnsPath: config.Network.Type === 'host' ? undefined : '',
    userns: undefined,
    pidNamespace: config.PidHost ? undefined : '',
    ipcNamespace: config.IpcHost ? undefined : '',
    shm: { kind: 'own' },
    utsNamespace: '',
    cgroupNamespace: false,
    cgroupPath: paths.cgroupPath,
    cgroupVersion: kernel.cgroups.version,
    controllers: new Set(),
    hasBlockWeight: false,
    devices,
    throttles: {},
    deviceWeights: [],
    hooks: {},
    cpuCount: kernel.host.cpuCount,
    openFilesMax: kernel.host.openFilesMax,
    annotations: {},
  })
  if (!mountsOverDev) return spec
  return {
    ...spec,
    mounts: spec.mounts.filter(mount => mounts.includes(mount) || !mount.destination.startsWith('/dev/')),
    linux: { ...spec.linux, devices: [] },
  }
}

export function notStarted(name: string, reason: string, cause?: unknown): ShoalError {
  return new ShoalError('failed-precondition', 'plugin-not-started', `cannot start plugin ${name}: ${reason}`, {
    cause,
  })
}

function configuredMount(plugin: string, mount: PluginMount, paths: PluginPaths): OciMount {
  const { Name, Source, Type, Settable } = mount
  const [destination, options] = [resolve('/', mount.Destination), mount.Options ?? []]
  const isBind = Type === 'bind' || options.includes('bind') || options.includes('rbind')
  if (!isBind) return { destination, type: Type, source: Source ?? Type, options }
  const source = Source !== null && resolve('/', Source) === DOCKERS_STATE ? paths.state : (Source ?? '')
  if (existsSync(source)) return { destination, type: 'bind', source, options }
  const set = Settable?.includes('source') === true ? `, or run "docker plugin set ${plugin} ${Name}.source=PATH"` : ''
  throw notStarted(plugin, `the source "${source}" of its mount ${destination} does not exist; create it${set}`)
}

function bind(source: string, destination: string, ...options: readonly string[]): OciMount {
  return { destination: resolve('/', destination), type: 'bind', source, options: ['rbind', ...options] }
}
