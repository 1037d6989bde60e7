import { BUILDER, DEFAULT_BUILDER } from './builder-settings.ts'
import { accepted, refused, working } from './setting.ts'
import {
  badConfig,
  choiceType,
  integerType,
  LIST,
  listType,
  MAP,
  SWITCH,
  TEXT,
  textType,
  type SettingType,
} from './setting-types.ts'

export const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'] as const
/** dockerd has more levels, and another name for one. */
const NEAREST_LEVELS: Readonly<Record<string, string>> = { trace: 'debug', warning: 'warn', panic: 'fatal' }
const LEVEL = choiceType(LOG_LEVELS, level => `invalid logging level: ${level}; one of ${LOG_LEVELS.join(', ')}`)
const DEFAULT_HOST = 'unix:///run/shoal.sock'
const NAMED_LABEL = /^[^=\s]+=/
/** The default of dockerd. */
const SHUTDOWN_SECONDS = 15

const LABELS: SettingType<readonly string[]> = listType(label => {
  if (!NAMED_LABEL.test(label)) throw badConfig(`bad attribute format: ${label}; a label is key=value`)
  return label
})
/** Undefined, when neither flag nor file sets it, has a meaning of its own. */
const GIVEN_SWITCH: SettingType<boolean | undefined> = SWITCH
const HOSTS: SettingType<readonly string[]> = listType(normalizeHost)
const EXEC_OPTIONS: SettingType<readonly string[]> = listType(option => {
  if (option === 'native.cgroupdriver=cgroupfs') return option
  if (option.startsWith('native.cgroupdriver='))
    throw badConfig(
      `exec-opts: ${option} is refused: containers get their cgroups from the file system ` +
        '(native.cgroupdriver=cgroupfs), below --cgroup-parent',
    )
  throw badConfig(`exec-opts: unknown option: '${option.split('=')[0] ?? ''}'`)
})

/** The daemon itself: directories, sockets, logging and shutdown. */
export const SERVICE_SETTINGS = {
  dataRoot: working({
    flag: '--data-root <dir>',
    key: 'data-root',
    type: TEXT,
    fallback: '/var/lib/shoal',
    help: 'Root directory of persistent state (default /var/lib/shoal)',
  }),
  execRoot: working({
    flag: '--exec-root <dir>',
    key: 'exec-root',
    type: TEXT,
    fallback: '/run/shoal',
    help: 'Root directory for execution state files (default /run/shoal)',
  }),
  pidFile: working({
    flag: '-p, --pidfile <file>',
    key: 'pidfile',
    type: TEXT,
    fallback: '/run/shoal.pid',
    help: 'Path of the PID file (default /run/shoal.pid)',
  }),
  hosts: working({
    flag: '-H, --host <address>',
    key: 'hosts',
    type: HOSTS,
    fallback: [DEFAULT_HOST],
    help: `Socket to listen on: unix:///path, tcp://host:port, or fd:// for systemd sockets (default ${DEFAULT_HOST})`,
  }),
  group: working({
    flag: '-G, --group <group>',
    key: 'group',
    type: TEXT,
    fallback: 'docker',
    help: 'Group of the Unix socket (default docker)',
  }),
  debug: working({
    flag: '-D, --debug',
    key: 'debug',
    type: SWITCH,
    fallback: false,
    reloadable: true,
    help: 'Enable debug logging',
  }),
  level: working({
    flag: '-l, --log-level <level>',
    key: 'log-level',
    type: textType((text, name) => LEVEL.fromJson(NEAREST_LEVELS[text.toLowerCase()] ?? text, name)),
    fallback: 'info',
    reloadable: true,
    help: `Log level: ${LOG_LEVELS.join(', ')} (default info)`,
  }),
  serverVersion: working({
    flag: '--server-version <product>',
    key: 'server-version',
    type: choiceType(
      ['docker', 'shoal'] as const,
      product => `unknown product ${product} for server-version: docker or shoal`,
    ),
    fallback: 'docker',
    reloadable: true,
    help: 'Engine version to report: docker for the release with the same API, or shoal (default docker)',
  }),
  labels: working({
    flag: '--label <key=value>',
    key: 'labels',
    type: LABELS,
    fallback: [],
    reloadable: true,
    help: 'Label of the daemon: key=value',
  }),
  shutdownTimeoutSeconds: working({
    flag: '--shutdown-timeout <seconds>',
    key: 'shutdown-timeout',
    type: integerType(-1),
    fallback: SHUTDOWN_SECONDS,
    reloadable: true,
    help: 'Seconds to wait for the daemon, and for containers that stop with it; -1 for no limit (default 15)',
  }),
  nodeGenericResources: working({
    flag: '--node-generic-resource <kind=value>',
    key: 'node-generic-resources',
    type: LIST,
    fallback: [],
    help: 'Generic resource to advertise to the swarm: kind=value',
  }),
  tlsEnabled: working({
    flag: '--tls',
    key: 'tls',
    type: SWITCH,
    fallback: false,
    help: 'Connect by TLS; --tlsverify does so too',
  }),
  tlsVerify: working({
    flag: '--tlsverify',
    key: 'tlsverify',
    type: GIVEN_SWITCH,
    fallback: undefined,
    help: 'Use TLS and verify client certificates; false for TLS without verification',
  }),
  tlsCaFile: working({
    flag: '--tlscacert <file>',
    key: 'tlscacert',
    type: TEXT,
    fallback: '',
    help: 'CA certificate file that client certificates must be signed with (default ~/.docker/ca.pem)',
  }),
  tlsCertFile: working({
    flag: '--tlscert <file>',
    key: 'tlscert',
    type: TEXT,
    fallback: '',
    help: 'TLS certificate file (default ~/.docker/cert.pem)',
  }),
  tlsKeyFile: working({
    flag: '--tlskey <file>',
    key: 'tlskey',
    type: TEXT,
    fallback: '',
    help: 'TLS key file (default ~/.docker/key.pem)',
  }),

  givenLiveRestore: working({
    flag: '--live-restore',
    key: 'live-restore',
    type: GIVEN_SWITCH,
    fallback: undefined,
    reloadable: true,
    help: 'Keep containers running when the daemon stops (default true)',
  }),
  logFormat: refused({
    flag: '--log-format <format>',
    key: 'log-format',
    type: TEXT,
    unless: 'json',
    why: 'the daemon logs JSON lines; pipe them through a formatter',
  }),
  rawLogs: accepted({
    flag: '--raw-logs',
    key: 'raw-logs',
    type: SWITCH,
    why: "the daemon's log has full timestamps and no colours",
  }),
  execOptions: accepted({
    flag: '--exec-opt <option>',
    key: 'exec-opts',
    type: EXEC_OPTIONS,
    why: 'native.cgroupdriver=cgroupfs is always used',
  }),
  features: working({
    flag: '--feature <name=bool>',
    key: 'features',
    type: MAP,
    fallback: {},
    help: 'Enable or disable a feature: cdi (the other features of dockerd have no effect)',
  }),
  builder: working({
    key: 'builder',
    type: BUILDER,
    fallback: DEFAULT_BUILDER,
    help: 'What builds may do (entitlements) and use (resources), and how much cache is kept (gc, without policy)',
  }),
  containerd: accepted({
    flag: '--containerd <address>',
    key: 'containerd',
    type: TEXT,
    why: 'containerd is not used',
  }),
  containerdNamespace: accepted({
    flag: '--containerd-namespace <name>',
    key: 'containerd-namespace',
    type: TEXT,
    why: 'containerd is not used',
  }),
  containerdPluginsNamespace: accepted({
    flag: '--containerd-plugins-namespace <name>',
    key: 'containerd-plugin-namespace',
    type: TEXT,
    why: 'containerd is not used',
  }),
  criContainerd: refused({
    flag: '--cri-containerd',
    key: 'cri-containerd',
    type: SWITCH,
    unless: false,
    why: 'containerd, which Kubernetes needs, is not used',
  }),
  rootless: refused({ flag: '--rootless', key: 'rootless', type: SWITCH, unless: false, why: 'the daemon needs root' }),
  experimental: working({
    flag: '--experimental',
    key: 'experimental',
    type: SWITCH,
    fallback: false,
    help: 'Report the daemon as experimental, without other effects',
  }),
  metricsAddress: working({
    flag: '--metrics-addr <address>',
    key: 'metrics-addr',
    type: TEXT,
    fallback: '',
    help: 'Address for Prometheus metrics: host:port',
  }),
  corsHeader: working({
    flag: '--api-cors-header <origins>',
    key: 'api-cors-header',
    type: TEXT,
    fallback: '',
    help: 'Access-Control-Allow-Origin header of the API, for web pages of other origins',
  }),
  apiNames: working({
    flag: '--api-name <name>',
    key: 'api-names',
    type: LIST,
    fallback: [],
    help:
      'Additional DNS name of this host for API clients over TCP without client certificates; localhost, its ' +
      'addresses and its host name are allowed already',
  }),
  authorizationPlugins: refused({
    flag: '--authorization-plugin <name>',
    key: 'authorization-plugins',
    type: LIST,
    unless: [],
    why: 'authorization plugins are not supported; use TLS client certificates, or a proxy that decides',
  }),
  oomScoreAdjust: working<number | undefined>({
    flag: '--oom-score-adjust <score>',
    key: 'oom-score-adjust',
    type: integerType(-1000),
    fallback: undefined,
    help: 'OOM score adjustment of the daemon and its helpers; 0 to leave it unchanged (default -500)',
  }),
  swarmAdvertiseAddress: working({
    flag: '--swarm-default-advertise-addr <address>',
    key: 'swarm-default-advertise-addr',
    type: TEXT,
    fallback: '',
    help: 'Default address or interface for swarm init and swarm join to advertise',
  }),
  networkDiagnosticPort: refused({
    key: 'network-diagnostic-port',
    type: integerType(0),
    unless: 0,
    why: 'there is no gossip between hosts to diagnose',
  }),
  clusterStore: refused({
    key: 'cluster-store',
    type: TEXT,
    unless: '',
    why: 'use the overlay networks of a swarm',
  }),
  clusterStoreOptions: refused({
    key: 'cluster-store-opts',
    type: MAP,
    unless: {},
    why: 'use the overlay networks of a swarm',
  }),
  clusterAdvertise: refused({
    key: 'cluster-advertise',
    type: TEXT,
    unless: '',
    why: 'use the overlay networks of a swarm',
  }),
  graph: refused({ key: 'graph', type: TEXT, why: 'use data-root instead' }),
} as const

/** The addresses that dockerd accepts; the default port is added later, since it depends on TLS. */
function normalizeHost(host: string): string {
  if (host === '' || host === 'unix://') return DEFAULT_HOST
  if (/^(unix:\/\/\/.|fd:\/\/)/.test(host)) return host
  const address = host.includes('://') ? host : `tcp://${host}`
  if (/^tcp:\/\/(\[[0-9a-f:.]+\]|[^/:[\]]*)(:\d*)?$/i.test(address)) return address
  throw badConfig(`invalid bind address (${host}): give unix:///path, tcp://address:port or fd://`)
}
