/** What services in real files have. The same table counts a feature in a file, and gives it to a generated service. */
import { statSync } from 'node:fs'
import type { Dice } from '../../hosts/long/builds/generated-builds/dice.ts'
import { hasHealthCheck, replicasOf, type Project, type Service } from './project.ts'
import { kindOf, type MountKind } from './stand-ins.ts'

/** A service that is being generated. */
export interface Draft {
  readonly name: string
  readonly dice: Dice
  /** The files of the project. */
  readonly files: Record<string, string>
  /** A port of the host that no other service has. */
  readonly port: () => string
}

interface Feature {
  readonly isIn: (service: Service, project: Project) => boolean
  /** The keys that it adds. Lists are joined with those of other features. */
  readonly keys?: (draft: Draft) => Readonly<Record<string, unknown>>
}

/** A feature that is one key, with one of these values. */
function key(name: string, ...values: readonly unknown[]): readonly [string, Feature] {
  return [name, { isIn: service => name in service, keys: ({ dice }) => ({ [name]: dice.pick(values) }) }]
}

type Shape = MountKind | 'file' | 'folder'

function mount(shape: Shape, mode: '' | ':ro', entry: (draft: Draft) => string): readonly [string, Feature] {
  const isIn = ({ volumes = [] }: Service, project: Project): boolean =>
    volumes.some(each => {
      const kind = kindOf(project, each)
      const own = kind !== 'shipped' ? kind : statSync(each.source ?? '').isFile() ? 'file' : 'folder'
      const hasModes = ['file', 'folder', 'host'].includes(own)
      return own === shape && (!hasModes || (each.read_only === true) === (mode === ':ro'))
    })
  return [`volumes:${shape}${mode}`, { isIn, keys: draft => ({ volumes: [`${entry(draft)}${mode}`] }) }]
}

function file({ name, dice, files }: Draft, suffix: string): string {
  const path = `${name}${suffix}${dice.pick(['.conf', '.json', '/config.yml'])}`
  files[path] = `settings of ${name}\n`
  return `./${path}:/etc/${path}`
}

function folder({ name, dice, files }: Draft, suffix: string): string {
  if (dice.chance(0.6)) {
    files[`conf/${name}${suffix}/main.conf`] = `settings of ${name}\n`
    return `./conf/${name}${suffix}:/etc/app${suffix}/conf.d`
  }
  files[`${name}${suffix}/dist/index.html`] = 'the first build\n'
  files[`${name}${suffix}/dist/assets/first.js`] = 'the first build\n'
  return `./${name}${suffix}/dist:/srv/www${suffix}`
}

function condition(name: string): readonly [string, Feature] {
  const isIn = ({ depends_on: all = {} }: Service): boolean => Object.values(all).some(each => each.condition === name)
  return [`depends_on:${name}`, { isIn }]
}

function restart(policy: string): readonly [string, Feature] {
  return [
    `restart:${policy}`,
    { isIn: service => service.restart?.split(':')[0] === policy, keys: () => ({ restart: policy }) },
  ]
}

function ports(
  name: string,
  matches: (text: string) => boolean,
  entry: (port: string) => string,
): readonly [string, Feature] {
  const isIn = ({ ports: all = [] }: Service): boolean =>
    all.some(port => matches(`${port.host_ip ?? ''}/${port.protocol}`))
  return [name, { isIn, keys: ({ port }) => ({ ports: [entry(port())] }) }]
}

export const HEALTH_CHECK = { test: 'true', interval: '15s', retries: 2, start_period: '30s', start_interval: '2s' }
const VARIABLES = [
  { PASSWORD: '${PASSWORD:?}', MODE: '${MODE:-production}', PRICE: '$$5', COLOR: '${COLOR:-white}' },
  ['DEBUG=false', 'URL=http://db:5432/?a=b&c', 'EMPTY=', 'UNSET'],
  { WORKERS: 4, FORMAT: '{{ .Time }} {level}', TEXT: 'two\nlines' },
]

/** Those without `keys` concern several services, so the generator adds them itself. */
export const FEATURES: ReadonlyMap<string, Feature> = new Map<string, Feature>([
  ['build', { isIn: service => 'build' in service }],
  ['network_mode:service', { isIn: ({ network_mode: mode }) => mode?.startsWith('service:') === true }],
  ['links', { isIn: service => 'links' in service }],
  [
    'networks:several',
    {
      isIn: ({ networks = {} }) => Object.keys(networks).length > 1,
      keys: () => ({ networks: { default: {}, back: {} } }),
    },
  ],
  [
    'networks:aliases',
    {
      isIn: ({ networks = {} }) => Object.values(networks).some(network => network?.aliases !== undefined),
      keys: ({ name }) => ({ networks: { default: { aliases: [`${name}.internal`] } } }),
    },
  ],
  ...['service_started', 'service_healthy', 'service_completed_successfully'].map(condition),
  ...['always', 'unless-stopped', 'on-failure', 'no'].map(restart),
  ports(
    'ports',
    text => /^(0\.0\.0\.0)?\/tcp/.test(text),
    port => `${port}:8080`,
  ),
  ports(
    'ports:local',
    text => text.startsWith('127.'),
    port => `127.0.0.1:${port}:8081`,
  ),
  ports(
    'ports:udp',
    text => text.endsWith('/udp'),
    port => `${port}:5353/udp`,
  ),
  ['healthcheck', { isIn: hasHealthCheck, keys: () => ({ healthcheck: HEALTH_CHECK }) }],
  [
    'container_name',
    {
      isIn: service => 'container_name' in service,
      keys: ({ name }) => ({ container_name: `\${COMPOSE_PROJECT_NAME}_${name}` }),
    },
  ],
  ['hostname', { isIn: service => 'hostname' in service, keys: ({ name }) => ({ hostname: `${name}-host` }) }],
  ['replicas', { isIn: service => replicasOf(service) > 1, keys: () => ({ deploy: { replicas: 2 } }) }],
  [
    'limits',
    {
      isIn: ({ deploy }) => deploy?.resources?.limits !== undefined,
      keys: () => ({ deploy: { resources: { limits: { memory: '256M', cpus: '1.5' } } } }),
    },
  ],
  mount('named', '', ({ name, dice }) => `${dice.chance(0.3) ? 'shared' : `${name}-data`}:/var/lib/app`),
  mount('anonymous', '', ({ dice }) => dice.pick(['/var/spool/app', '/app/node_modules'])),
  mount('missing', '', ({ name, dice }) => `./${dice.pick([`data/${name}`, `${name}-uploads`])}:/data`),
  mount('file', '', draft => file(draft, '')),
  mount('file', ':ro', draft => file(draft, '-ro')),
  mount('folder', '', draft => folder(draft, '')),
  mount('folder', ':ro', draft => folder(draft, '-ro')),
  mount('host', '', ({ name }) => `/srv/${name}:/media`),
  mount('host', ':ro', () => '/srv/certs:/certs'),
  mount('system', '', () => '/etc/localtime:/etc/localtime:ro'),
  mount('socket', '', () => '/var/run/docker.sock:/var/run/docker.sock'),
  key('environment', ...VARIABLES),
  key('env_file', '.env', ['.env']),
  key('command', 'serve --name "two words"', ['sh', '-c', 'migrate && exec serve $$PORT']),
  key('entrypoint', '/entry.sh --flag'),
  key('expose', ['9000']),
  key('extra_hosts', ['host.docker.internal:host-gateway']),
  key('profiles', ['${OPTIONAL_PROFILE:-}']),
  key('secrets', ['token']),
  key('configs', [{ source: 'settings', target: '/etc/settings.ini' }]),
  key('user', '1000:1000', 'www-data', 'root'),
  key('working_dir', '/app'),
  key('labels', { 'com.example.role': 'app' }),
  key('logging', { driver: 'json-file', options: { 'max-size': '10m' } }),
  key('init', true),
  key('tty', true),
  key('stdin_open', true),
  key('read_only', true),
  key('privileged', true),
  key('tmpfs', ['/tmp'], ['/run', '/var/cache:size=1m']),
  key('cap_add', ['NET_ADMIN'], ['SYS_NICE', 'MKNOD']),
  key('cap_drop', ['ALL'], ['NET_RAW']),
  key('security_opt', ['no-new-privileges:true'], ['seccomp:unconfined']),
  key('shm_size', '128mb'),
  key('mem_limit', '256m'),
  key('ulimits', { nofile: { soft: 2048, hard: 4096 } }),
  key('sysctls', { 'net.core.somaxconn': 1024 }),
  key('stop_grace_period', '30s'),
  key('stop_signal', 'SIGINT', 'SIGQUIT'),
])

export function featuresOf(service: Service, project: Project): readonly string[] {
  return [...FEATURES].filter(([, { isIn }]) => isIn(service, project)).map(([name]) => name)
}
