/** Values of a stack file that YAML, interpolation or the short syntaxes make easy to misread. */

export const EDGE_ENVIRONMENT = { FROM_SHELL: 'value', INNER: 'inner', NO: 'false' }

const SCALARS = ['123456789012345678', 'on', 'no', 'yes', '0755', '007', '1_000', '1e3', '0b11', '12:30:45']

/** Keys of a service that the stock CLI and the loader both take, with the same meaning. */
const TAKEN_KEYS = [
  ...SCALARS.flatMap(value => [`environment: {A: ${value}}`, `labels: {a: ${value}}`]),
  'environment: {A: 100000000000000000000000}',
  'environment: [FROM_SHELL, UNSET]',
  'environment: {A: "${UNSET:-${INNER:-c}}", B: "${UNSET-}"}',
  'labels: {a: }',
  'tty: ${UNSET:-true}',
  'deploy: {replicas: 010}',
  'deploy: {restart_policy: {condition: none}}',
  'deploy: {resources: {limits: {memory: 64 MB}, reservations: {memory: 64MiB}}}',
  'tmpfs: ["/run:size=64m,mode=755"]',
  'volumes: ["/tmp:/x:rshared", "/tmp:/y:rw"]',
  'networks: []',
  'network_mode: host',
  'ports: [53:53/udp]',
  'ports: ["${UNSET}:80"]',
  'ports: ["127.0.0.1::80"]',
  'ports: ["8183:80/TCP"]',
  'healthcheck: {test: []}',
  'command: >\n      sh -c "a\n      b"',
  'command: "sh -c x # y"',
  'entrypoint: ""',
  'user: 1000:1000',
  'sysctls: ["net.core.somaxconn=5"]',
  'extra_hosts: {a: 1.2.3.4}',
  'logging: {driver: json-file, options: {max-file: 3, max-size: 10m}}',
  'isolation: default',
]

/** Keys of a service that both refuse. */
const REFUSED_KEYS = [
  'environment: {A: {b: c}}',
  'environment: {A: "${UNSET?need it}"}',
  'environment: {A: "${a.b}"}',
  ...['"${UNSET}"', 'three', '-1'].map(value => `deploy: {replicas: ${value}}`),
  'deploy: {replica: 3}',
  'deploy: {resources: {limits: {mem: 1g}}}',
  'healthcheck: {test: "true", intervall: 3s}',
  'healthcheck: {test: "true", interval: 30}',
  'ports: [{target: 80, publish: 8090}]',
  'ports: [80.5]',
  'ports: ["localhost:8182:80"]',
  'stop_grace_period: 1m 30s',
  `command: "echo 'x"`,
  'hostname: a\n    hostname: b',
  'env_file: ./absent.env',
]

const withKey = (key: string): string => `services:\n  web:\n    image: example/web:1\n    ${key}\n`

export const TAKEN_FILES: readonly string[] = [
  ...TAKEN_KEYS.map(withKey),
  `---\n${withKey('hostname: a')}`,
  `%YAML 1.1\n---\n${withKey('environment: {A: yes}')}`,
  `x-a: &a {hostname: h}\nx-b: &b {user: u}\n${withKey('<<: [*a, *b]')}`,
  `${withKey('volumes: ["data:/x"]')}volumes: {data: {driver_opts: {size: 100}}}`,
  `${withKey('networks: [a]')}networks: {a: {driver_opts: {com.docker.network.driver.mtu: 1400}}}`,
  `${withKey('networks: [a]')}networks: {a: {external: "\${NO}"}}`,
  `${withKey('networks: [a]')}networks: {a: {external: true, name: host}}`,
  'services: {Web: {image: example/web:1}}',
]

export const REFUSED_FILES: readonly string[] = [
  ...REFUSED_KEYS.map(withKey),
  `${withKey('networks: [a]')}networks: {a: {interal: true}}`,
  'services: [{image: x}]',
]

/** `docker stack config` prints these; `docker stack deploy` refuses them. */
export const UNDEPLOYABLE_FILES: readonly string[] = [
  'volumes: ["undeclared:/x"]',
  'volumes: [{type: volume, source: undeclared, target: /x}]',
  'secrets: [undeclared]',
  'deploy: {mode: Global}',
].map(withKey)
