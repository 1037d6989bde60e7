/**
 * Who may import whom. Longest matching prefix wins on both sides; a folder may always import itself.
 * `/*` stands for each folder there that has no line of its own.
 * Order is bottom to top: a reader can trust that a line only names lines above it.
 */
export const LAYERS: readonly (readonly [folder: string, mayImport: readonly string[]])[] = [
  ['src/base', []],
  ['src/system', ['src/base']],
  ['src/api', ['src/base']],
  ['src/ca', ['src/base', 'src/api']],
  ['src/platform', ['src/base']],
  ['src/http', ['src/base', 'src/api']],
  ['src/client', ['src/base', 'src/api', 'src/platform']],
  ['src/compose', ['src/base', 'src/api']],
  ['src/machine', ['src/base', 'src/api', 'src/client']],
  ['src/dashboard/gate', ['src/base', 'src/api', 'src/client']],
  [
    'src/cli',
    ['src/base', 'src/api', 'src/platform', 'src/client', 'src/compose', 'src/machine', 'src/dashboard/gate'],
  ],

  ['src/dashboard/model', ['src/base', 'src/api']],
  ['src/dashboard/page', ['src/base', 'src/api', 'src/dashboard/model']],

  ['manager/raft-ts', []],
  ['manager/raft', ['src/base', 'src/api', 'manager/raft-ts']],
  ['manager/store', ['src/base', 'src/api']],
  ['manager/start-order', ['src/base', 'src/api', 'manager/store']],
  ['manager/scheduler', ['src/base', 'src/api', 'manager/store']],
  ['manager/allocator', ['src/base', 'src/api', 'manager/store']],
  ['manager/dispatcher', ['src/base', 'src/api', 'manager/store', 'manager/start-order']],
  ['manager/schedule', ['src/base', 'src/api', 'manager/store']],
  ['manager/autoscale', ['src/base', 'src/api', 'manager/store']],
  ['manager/feature', ['src/base', 'src/api', 'manager/store', 'manager/troubles/finding.ts']],
  [
    'manager/control',
    ['src/base', 'src/api', 'src/ca', 'manager/store', 'manager/schedule', 'manager/autoscale', 'manager/start-order'],
  ],
  ['manager/orchestrator', ['src/base', 'src/api', 'manager/store', 'manager/start-order', 'manager/control']],
  [
    'manager/stack',
    [
      'src/base',
      'src/api',
      'manager/store',
      'manager/control',
      'manager/orchestrator',
      'manager/scheduler',
      'manager/start-order',
      'manager/schedule',
      'manager/autoscale',
    ],
  ],
  [
    'manager/updates',
    ['src/base', 'src/api', 'manager/store', 'manager/feature', 'manager/orchestrator', 'manager/start-order'],
  ],
  ['manager/health', ['src/base', 'src/api', 'manager/store', 'manager/orchestrator']],
  ['manager/troubles', ['src/base', 'src/api', 'src/ca', 'manager/store', 'manager/feature']],
  ['manager/live', ['src/base', 'src/api', 'manager/store', 'manager/orchestrator', 'manager/troubles']],
  ['manager/*', ['src/base', 'src/api', 'manager/store', 'manager/feature']],
  ['manager', ['src/base', 'src/api', 'src/ca', 'manager']],

  ['agent/kernel/linux', ['src/base', 'agent/kernel']],
  ['agent/kernel', ['src/base']],
  ['agent/disk', ['src/base', 'agent/kernel']],
  ['agent/network', ['src/base', 'src/api/engine', 'agent/kernel', 'agent/disk']],
  ['agent/dockerfile', ['src/base', 'src/api/engine', 'agent/kernel']],
  ['agent/engine', ['src/base', 'src/api/engine', 'agent/kernel', 'agent/disk', 'agent/network', 'agent/dockerfile']],
  [
    'agent/build',
    [
      'src/base',
      'src/api/engine',
      'src/api/generated/buildkit',
      'src/api/generated/message-types.ts',
      'src/api/codec',
      'agent/kernel',
      'agent/disk',
      'agent/dockerfile',
      'agent/engine',
    ],
  ],
  ['agent/haproxy', ['src/base', 'agent/kernel']],
  ['agent/node-port', ['src/base', 'src/api/engine']],
  ['agent/exec', ['src/base', 'src/api', 'agent/network', 'agent/engine']],
  ['agent/csi', ['src/base', 'src/api', 'agent/kernel', 'agent/engine', 'agent/exec']],
  ['agent', ['src/base', 'src/api', 'agent/exec']],

  ['src/node', ['src/base', 'src/api', 'src/ca', 'src/platform']],
  ['src/daemon', ['src', 'manager', 'agent']],
  ['test', ['src', 'manager', 'agent', 'test']],
]
/**
 * The sides of a feature in src/features. Each may import the folders and packages that this folder of the core may.
 * So `manager` sides run in the simulator, and `model` runs everywhere.
 */
export const SIDES: Readonly<Record<string, string>> = {
  model: 'src/api',
  manager: 'manager',
  node: 'src/daemon',
  api: 'src/daemon',
  // The network code of alerts, which the manager process loads on demand and the simulator replaces.
  channels: 'src/daemon',
  cli: 'src/cli',
  page: 'src/dashboard/page',
}
/** The core imports no feature, except these paths below src/features. */
export const FEATURE_USERS: readonly (readonly [core: RegExp, feature: RegExp])[] = [
  // Each program takes its list.
  [/^src\/daemon\/manager\/manager-main\.ts$/, /^manager\.ts$/],
  [/^src\/daemon\/(daemon|host|member|node-agent|stop-leftovers|feature|node-feature)\.ts$/, /^node\.ts$/],
  [/^src\/daemon\/node-agent\.ts$/, /^agent\.ts$/],
  [/^src\/daemon\/create-api\.ts$/, /^api\.ts$/],
  [/^src\/cli\/command-table\.ts$/, /^cli\.ts$/],
  [/^src\/dashboard\/page\/app\.tsx$/, /^page\.ts$/],
  // A command or view that shows a feature, such as `up --preview`.
  [/^src\/cli\//, /^[\w-]+\/(cli|model)\b/],
  [/^src\/dashboard\/(page|model)\//, /^[\w-]+\/(page|model)\b/],
]
/** The only paths below src/daemon that features and their lists may import. None of them assembles the daemon. */
export const DAEMON_CONTRACT: readonly RegExp[] = [
  // The interfaces that features implement, and the dependencies that they receive.
  /^(feature|node-feature)\.ts$/,
  // Settings.
  /^config\//,
  // Calls to managers, other nodes, the internet and restic.
  /^(api\/call-manager|task-access\/(ask-node|deadline|relay-stream))\.ts$/,
  /^(outbound|restic)\//,
  // Core code that one feature builds on: pushed-images, cluster-backups, disk-cleanup and diagnosis, in this order.
  /^(api\/build-backend|recovery\/backup-stream|disk-watch|troubles\/deployer-troubles)\.ts$/,
  // Core code that the list in api.ts names.
  /^(troubles\/(feature|port-check)|warn-of-downgrade)\.ts$/,
]
/** Folders that hold implementations of the outside world. Only these callers may name them. */
export const IMPLEMENTATIONS: readonly (readonly [folder: string, callers: readonly string[]])[] = [
  ['src/platform', ['src/node', 'src/daemon', 'src/client', 'src/cli', 'test']],
  ['agent/kernel/linux', ['src/daemon', 'test']],
]
/** Who may import each file of src/system, in place of LAYERS: those who may import the modules that it wraps. */
const HOST_SIDE = ['src/system', 'src/platform', 'src/client', 'src/machine', 'src/cli', 'src/node', 'src/daemon']
export const SYSTEM_USERS: Readonly<Record<string, readonly string[]>> = {
  'src/system/sha256.ts': [
    ...HOST_SIDE,
    'manager/control',
    'src/ca',
    'src/compose',
    'src/dashboard/gate',
    'manager/stack',
    'agent',
    'src/api/calls',
  ],
  'src/system/proxy-rules.ts': [...HOST_SIDE, 'agent/engine', 'agent/build'],
  'src/system/system-roots.ts': [...HOST_SIDE, 'agent/engine'],
  'src/system/outgoing-http.ts': [...HOST_SIDE, 'agent/engine'],
  'src/system/host-family.ts': [...HOST_SIDE, 'agent'],
  // The rest of the agent runs programs through KernelProcesses, which has a twin.
  'src/system/run-program.ts': [...HOST_SIDE, 'agent/kernel/linux'],
  'src/system/tar.ts': [...HOST_SIDE, 'agent/engine', 'agent/build'],
  'src/system/replace-file.ts': [
    ...HOST_SIDE,
    ...['disk', 'network', 'engine', 'build', 'csi'].map(name => `agent/${name}`),
  ],
}
/**
 * Every dependency has one home, so replacing it touches one folder. Unlisted packages are refused; so manager/ runs
 * whole in the simulator.
 */
export const HOMES: readonly (readonly [specifier: RegExp, folders: readonly string[]])[] = [
  [/^level$/, ['src/platform/storage']],
  [/^@grpc\/grpc-js(\/|$)/, ['src/platform/rpc']],
  [/^protobufjs/, ['src/api']],
  [/^pino$/, ['src/platform']],
  [/^re2js$/, ['src/base']],
  [/^fastest-levenshtein$/, ['src/base']],
  [/^acme-client$/, ['src/platform/acme']],
  [/^(jose|openid-client)$/, ['src/features/access/node']],
  [/^nodemailer$/, ['src/features/alerts/channels']],
  [/^age-encryption$/, ['src/compose/sops', 'src/features/follow/api']],
  [/^semver\//, ['src/api']],
  [/^croner$/, ['manager/schedule']],
  [/^prom-client$/, ['src/daemon/metrics']],
  [/^raft-ts\//, ['manager']],
  [/^ws$/, ['src/http/server']],
  [/^find-my-way$/, ['src/http/server']],
  [/^yaml$/, ['src/compose', 'agent/engine/runtime']],
  [/^string-width$/, ['src/cli/output']],
  [/^@peculiar\/(asn1-schema|asn1-x509|asn1-csr|utils\/pem)$/, ['src/ca', 'src/platform/acme']],
  [/^dns-packet$/, ['agent/network']],
  [/^https?-proxy-agent$/, ['src/system']],
  [/^tar-stream$/, ['src/system']],
  [/^undici$/, ['agent/engine/registry']],
  [/^@msgpack\/msgpack$/, ['agent/engine/log']],
  [/^@balena\/dockerignore$/, ['agent/build', 'src/cli']],
  [/^(preact|@xterm|uplot)(\/|$)/, ['src/dashboard/page']],
  [/^koffi$/, ['agent/kernel/linux', 'src/platform/files', 'src/platform/processes']],
  [/^node:(assert|assert\/strict|util)$/, ['']],
  [
    /^node:crypto$/,
    ['src/system', 'src/ca', 'src/platform', 'agent', 'manager/stack', 'src/machine', 'src/compose/sops'],
  ],
  [/^node:(crypto|fs|fs\/promises|http|https|net|path|stream|zlib)$/, ['src/dashboard/gate']],
  [/^node:crypto$/, ['src/features/ingress/node/proxy']],
  [/^node:buffer$/, ['agent/engine/log']],
  [/^node:tls$/, ['src/ca']],
  [/^node:sea$/, ['src/cli/dashboard']],
  [/^node:module$/, ['src/platform/log']],
  [/^node:(v8|vm)$/, ['src/platform/processes']],
  [/^node:worker_threads$/, ['src/platform/storage', 'src/daemon']],
  [
    /^node:(fs|fs\/promises|path|os|stream|stream\/promises|zlib|url)$/,
    [
      'src/system',
      'src/platform',
      'src/http',
      'src/client',
      'src/compose',
      'src/machine',
      'src/cli',
      'src/node',
      'src/daemon',
      'agent/kernel',
      'agent/disk',
      'agent/network',
      'agent/engine',
      'agent/build',
      'agent/csi',
      'agent/haproxy',
      'agent/node-port',
    ],
  ],
  [
    /^node:(net|tls|http|https|http2|dgram|dns)$/,
    [
      'src/system',
      'src/platform',
      'src/http/server',
      'src/client',
      'src/compose',
      'src/machine',
      'src/cli',
      'src/node',
      'src/daemon',
      'agent/build',
      'agent/engine/registry',
      'agent/network',
      'agent/engine/volume',
      'agent/engine/log',
      'agent/node-port',
      'agent/kernel/linux',
    ],
  ],
  [
    /^node:(child_process|process)$/,
    ['src/system', 'agent/kernel/linux', 'src/node', 'src/daemon', 'src/cli', 'src/client', 'src/machine'],
  ],
  [/^node:(timers\/promises|perf_hooks|async_hooks|events)$/, ['src/platform']],
]
