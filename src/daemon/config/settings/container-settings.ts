import { totalmem } from 'node:os'
import { GPU_REMEDY } from '../../../api/engine/gpu-names.ts'
import { accepted, refused, working } from './setting.ts'
import {
  ANYTHING,
  badConfig,
  BYTES,
  choiceType,
  expectObject,
  integerType,
  LIST,
  SWITCH,
  TEXT,
  textType,
  type SettingType,
} from './setting-types.ts'

const ULIMIT_NAMES: readonly string[] = [
  'core',
  'cpu',
  'data',
  'fsize',
  'locks',
  'memlock',
  'msgqueue',
  'nice',
  'nofile',
  'nproc',
  'rss',
  'rtprio',
  'rttime',
  'sigpending',
  'stack',
]
const RUNTIME = textType(name => {
  if (name !== '' && name !== 'crun' && name !== 'runc') throw badConfig(`unknown runtime ${name}: crun or runc`)
  return name
})
const STORAGE_DRIVER = textType(name => {
  if (name !== '' && name !== 'overlay2' && name !== 'overlay')
    throw badConfig(`unknown storage driver ${name}: only overlay2 is supported`)
  return name
})

const RESERVED_MEMORY: SettingType<number | undefined> = {
  ...BYTES,
  fromFlag: (words, name) => checkReserve(BYTES.fromFlag(words, name)),
  fromJson: (value, name) => checkReserve(BYTES.fromJson(value, name)),
}

function checkReserve(bytes: number): number {
  if (bytes > 0 && bytes < 2 ** 20) throw badConfig(`reserved-memory is only ${bytes} bytes; add a unit, as in 512m`)
  if (bytes >= totalmem()) throw badConfig("reserved-memory must be less than this host's memory")
  return bytes
}

/** nofile=1024:2048, or in the file {"nofile": {"Name": "nofile", "Soft": 1024, "Hard": 2048}}. */
const ULIMITS: SettingType<readonly Ulimit[]> = {
  flagForm: 'words',
  fromFlag: (words, name) =>
    words.map(word => {
      const match = /^([a-z]+)=(-?\d+)(?::(-?\d+))?$/.exec(word)
      if (match === null)
        throw badConfig(`invalid argument "${word}" for "--${name}" flag: invalid ulimit argument: ${word}`)
      return checkUlimit(match[1] ?? '', Number(match[2]), Number(match[3] ?? match[2]))
    }),
  fromJson: (value, name) =>
    Object.entries(expectObject(value, name)).map(([key, item]) => {
      const { Soft, Hard } = expectObject(item, `${name}.${key}`)
      if (typeof Soft !== 'number' || typeof Hard !== 'number')
        throw badConfig(`${name}.${key} takes {"Name": "${key}", "Soft": 1024, "Hard": 1024}`)
      return checkUlimit(key, Soft, Hard)
    }),
}

export interface Ulimit {
  readonly Name: string
  readonly Soft: number
  readonly Hard: number
}

function checkUlimit(Name: string, Soft: number, Hard: number): Ulimit {
  if (!ULIMIT_NAMES.includes(Name)) throw badConfig(`invalid ulimit type: ${Name}`)
  if (Hard !== -1 && (Soft === -1 || Soft > Hard))
    throw badConfig(`ulimit soft limit must be less than or equal to hard limit: ${Soft} > ${Hard}`)
  return { Name, Soft, Hard }
}

/** Defaults for containers, and their runtime. */
export const CONTAINER_SETTINGS = {
  cgroupParent: working({
    flag: '--cgroup-parent <path>',
    key: 'cgroup-parent',
    type: TEXT,
    fallback: '/shoal',
    help: 'Parent cgroup for all containers (default /shoal)',
  }),
  reservedMemoryBytes: working({
    flag: '--reserved-memory <bytes>',
    key: 'reserved-memory',
    type: RESERVED_MEMORY,
    fallback: undefined,
    reloadable: true,
    help: 'Memory that all containers together leave to the host, 0 for none (default 320m plus 5 %, at most 2g)',
  }),
  runtime: working({
    flag: '--default-runtime <name>',
    key: 'default-runtime',
    type: RUNTIME,
    fallback: '',
    reloadable: true,
    help: 'Default OCI runtime for containers: crun or runc (default: the installed one)',
  }),
  socketOwner: working({
    flag: '--docker-socket <daemon>',
    key: 'docker-socket',
    type: choiceType(
      ['auto', 'shoal', 'docker'] as const,
      daemon => `unknown daemon ${daemon} for docker-socket: auto, shoal or docker`,
    ),
    fallback: 'auto',
    reloadable: true,
    help:
      'Daemon behind /var/run/docker.sock in containers that mount it: shoal, docker, or auto for dockerd if it ' +
      'runs and shoal otherwise (default auto)',
  }),
  defaultUlimits: working({
    flag: '--default-ulimit <name=soft:hard>',
    key: 'default-ulimits',
    type: ULIMITS,
    fallback: [],
    help: 'Default ulimit for containers',
  }),
  defaultShmBytes: working({
    flag: '--default-shm-size <bytes>',
    key: 'default-shm-size',
    type: BYTES,
    fallback: 0,
    reloadable: true,
    help: 'Default size of /dev/shm for containers (default 64m)',
  }),
  defaultIpcMode: working({
    flag: '--default-ipc-mode <mode>',
    key: 'default-ipc-mode',
    type: choiceType(
      ['private', 'shareable'] as const,
      mode => `IPC mode "${mode}" is not supported as default value; use "shareable" or "private"`,
    ),
    fallback: 'private',
    reloadable: true,
    help: 'Default IPC mode for containers: private or shareable (default private)',
  }),
  defaultCgroupNamespace: working({
    flag: '--default-cgroupns-mode <mode>',
    key: 'default-cgroupns-mode',
    type: choiceType(
      ['', 'host', 'private'] as const,
      mode => `invalid default cgroup namespace (${mode}): use "host" or "private"`,
    ),
    fallback: '',
    reloadable: true,
    help: 'Default cgroup namespace mode for containers: host or private (default: private with cgroup v2, else host)',
  }),
  init: working({
    flag: '--init',
    key: 'init',
    type: SWITCH,
    fallback: false,
    help: 'Run an init in containers by default, to forward signals and reap processes',
  }),
  noNewPrivileges: working({
    flag: '--no-new-privileges',
    key: 'no-new-privileges',
    type: SWITCH,
    fallback: false,
    help: 'Set no-new-privileges by default for new containers',
  }),
  seccompProfile: working({
    flag: '--seccomp-profile <path>',
    key: 'seccomp-profile',
    type: TEXT,
    fallback: 'builtin',
    help: 'Default seccomp profile for containers: a path, builtin or unconfined (default builtin)',
  }),
  usernsRemap: working({
    flag: '--userns-remap <user>',
    key: 'userns-remap',
    type: TEXT,
    fallback: '',
    help: 'Run containers in user namespaces with the subordinate IDs of user[:group]; default for dockremap',
  }),

  storageDriver: accepted({
    flag: '-s, --storage-driver <name>',
    key: 'storage-driver',
    type: STORAGE_DRIVER,
    why: 'overlay2 is always used',
  }),
  storageOptions: refused({
    flag: '--storage-opt <option>',
    key: 'storage-opts',
    type: LIST,
    unless: [],
    why: 'overlay2 has no options',
  }),
  addRuntime: refused({
    flag: '--add-runtime <name=path>',
    key: 'runtimes',
    type: ANYTHING,
    why: `only crun and runc are supported. NVIDIA's runtime is not needed: ${GPU_REMEDY}`,
  }),
  initPath: refused({
    flag: '--init-path <path>',
    key: 'init-path',
    type: TEXT,
    unless: '',
    why: 'the built-in init cannot be replaced',
  }),
  defaultInit: refused({
    key: 'default-init',
    type: TEXT,
    unless: '',
    why: 'the built-in init cannot be replaced',
  }),
  selinuxEnabled: refused({
    flag: '--selinux-enabled',
    key: 'selinux-enabled',
    type: SWITCH,
    unless: false,
    why: 'SELinux labels are not supported',
  }),
  cdiSpecDirs: working({
    flag: '--cdi-spec-dir <dir>',
    key: 'cdi-spec-dirs',
    type: LIST,
    fallback: [],
    help: 'Directory of CDI device specs, empty for none (default /etc/cdi and /var/run/cdi)',
  }),
  cpuRealtimePeriod: refused({
    flag: '--cpu-rt-period <microseconds>',
    key: 'cpu-rt-period',
    type: integerType(0),
    unless: 0,
    why: 'it is not supported',
  }),
  cpuRealtimeRuntime: refused({
    flag: '--cpu-rt-runtime <microseconds>',
    key: 'cpu-rt-runtime',
    type: integerType(0),
    unless: 0,
    why: 'it is not supported',
  }),
} as const
