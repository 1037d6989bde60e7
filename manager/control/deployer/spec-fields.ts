/** A decision for each field of the specs that a deployer can send. A field without one is refused. */
import { ISOLATION_OPTION } from '../../../src/api/swarm/labels/network-labels.ts'

/**
 * The rule for one field. `allowed` fields that name other objects are checked in check-service.ts. A function returns
 * true, or a description of what is allowed. A table has the rules for a nested message or list of messages.
 */
export type Decision = 'allowed' | 'refused' | ((value: never) => true | string) | FieldTable
export interface FieldTable {
  readonly [field: string]: Decision
}
type Texts = Readonly<Record<string, string>>

const forFields = (decision: Decision, fields: string): FieldTable =>
  Object.fromEntries(fields.split(' ').map(field => [field, decision]))
const oneOf =
  (...values: readonly string[]) =>
  (value: string) =>
    values.includes(value) || `only ${values.join(', ')}`
const valuesMatching = (pattern: RegExp, hint: string) => (values: readonly string[]) => {
  const refused = values.find(value => !pattern.test(value))
  return refused === undefined || `not ${refused}, ${hint}`
}
const keysMatching = (pattern: RegExp, hint: string) => (texts: Texts) =>
  valuesMatching(pattern, hint)(Object.keys(texts))

/** Labels that the cluster acts on must be on the allowlist `known`. All other labels are allowed. */
const labels = (known: string) =>
  keysMatching(new RegExp(`^(?!(shoal|swarm|traefik|com\\.docker)\\.)|^(${known})$`, 'i'), 'which needs an admin')
const STACK_LABELS = 'com\\.docker\\.stack\\.(namespace|image)'
const VOLUME_LABELS = 'shoal\\.volume\\.(follow|single-writer|copies|every|freeze|failover|before|after|backup(\\..*)?)'
const SERVICE_LABELS = [
  STACK_LABELS,
  VOLUME_LABELS,
  'shoal\\.(affinity|reaches|depends-on|rebalance|preview|decrypted|takes-routes-from|shared-with|up\\.host)',
  'shoal\\.drops-protection',
  'shoal\\.backup\\.(check|test)',
  'shoal\\.(http|update|cronjob)(\\..*)?',
  'swarm\\.cronjob\\..*',
  // The autoscaler's `prometheus` label is not allowed, because the leader would query that URL from its host's
  // network.
  'swarm\\.autoscaler(\\.(minimum|maximum|min|max|cpu|memory|period|up-cooldown|down-cooldown))?',
  'traefik\\.(enable|(http|docker|swarm)\\..*)',
].join('|')
const annotations = (known: string): FieldTable => ({ name: 'allowed', labels: labels(known) })
const OBJECT_ANNOTATIONS = annotations(`${STACK_LABELS}|shoal\\.(preview|decrypted|shared-with)`)

/** The capabilities that containers have by default, allowed for Compose files that drop all and add some back. */
const DEFAULT_CAPABILITIES = new RegExp(
  '^(CAP_)?(AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|KILL|MKNOD|NET_BIND_SERVICE|NET_RAW|SETFCAP|SETGID|SETPCAP|' +
    'SETUID|SYS_CHROOT)$',
  'i',
)
const TMPFS_OPTION = /^((size|mode|uid|gid|nr_inodes)=\w+%?|r[ow]|(no)?exec|nosuid|nodev|noatime|)$/
/** Ports that the hosts and the cluster use. Publishing one would take it over on every node. */
const CLUSTER_PORTS = [2375, 2376, 2377, 4787, 4788, 4789, 7443, 7946]
const isAllowedPort = (port: number): boolean =>
  port >= 1024 ? !CLUSTER_PORTS.includes(port) : [80, 443].includes(port)

const UPDATE = forFields('allowed', 'parallelism delayNs failureAction monitorNs maxFailureRatio order')
const RESOURCES = { ...forFields('allowed', 'nanoCpus memoryBytes pids'), generic: 'refused' } as const
const FILE = forFields('allowed', 'name uid gid mode')
const HOOK = { ...forFields('allowed', 'command user workingDir env'), privileged: 'refused' } as const
const TEMPLATING = { name: oneOf('golang'), options: 'refused' } as const
const ATTACHMENT = forFields('allowed', 'target aliases addresses driverOptions')

const MOUNT: FieldTable = {
  type: oneOf('volume', 'tmpfs', 'image'),
  ...forFields('allowed', 'source target readOnly consistency imageSubpath'),
  bind: 'refused',
  volume: {
    ...forFields('allowed', 'noCopy subpath'),
    labels: labels(`${STACK_LABELS}|${VOLUME_LABELS}|shoal\\.preview`),
    driver: { name: oneOf('local'), options: 'refused' },
  },
  tmpfs: {
    ...forFields('allowed', 'sizeBytes mode'),
    options: valuesMatching(TMPFS_OPTION, 'only options of the file system'),
  },
}

const HOST: FieldTable = {
  ...forFields('allowed', 'shmSize cpuShares cpuPeriod cpuQuota cpusetCpus cpusetMems cpuCount cpuPercent blkioWeight'),
  ...forFields('allowed', 'storageOpt domainname exposedPorts aliases hostIps'),
  ...forFields(
    'refused',
    'privileged devices deviceCgroupRules deviceRequests pidMode utsMode usernsMode cgroupParent',
  ),
  ...forFields('refused', 'cpuRealtimePeriod cpuRealtimeRuntime oomKillDisable annotations runtime blkioWeightDevice'),
  ...forFields('refused', 'blkioDeviceReadBps blkioDeviceWriteBps blkioDeviceReadIops blkioDeviceWriteIops'),
  ipcMode: oneOf('private', 'none'),
  cgroupnsMode: oneOf('private'),
  networkMode: oneOf('none'),
  securityOpt: valuesMatching(/^no-new-privileges([=:]true)?$/, 'only no-new-privileges'),
  tmpfs: (mounts: Texts) =>
    valuesMatching(TMPFS_OPTION, 'only options of the file system')(Object.values(mounts).join().split(',')),
  postStart: HOOK,
  preStop: HOOK,
}

const CONTAINER: FieldTable = {
  ...forFields(
    'allowed',
    'image command args hostname env dir user groups tty openStdin readOnly stopSignal hosts init',
  ),
  ...forFields('allowed', 'stopGracePeriodNs capabilityDrop registryAuth'),
  labels: labels(`${STACK_LABELS}|shoal\\.(preview|http(\\..*)?)|traefik\\..*`),
  mounts: MOUNT,
  healthcheck: forFields('allowed', 'test intervalNs timeoutNs retries startPeriodNs startIntervalNs'),
  dnsConfig: forFields('allowed', 'nameservers search options'),
  secrets: { ...forFields('allowed', 'secretId secretName'), file: FILE },
  configs: { ...forFields('allowed', 'configId configName'), file: FILE, runtime: 'refused' },
  privileges: {
    ...forFields('refused', 'credentialSpecConfig credentialSpecFile credentialSpecRegistry seccompProfile'),
    ...forFields('refused', 'selinuxUser selinuxRole selinuxType selinuxLevel selinuxDisable'),
    seccompMode: oneOf('default'),
    apparmorMode: oneOf('default'),
    noNewPrivileges: 'allowed',
  },
  sysctls: keysMatching(/^(net\.|fs\.mqueue\.|kernel\.(shm|msg|sem))/, "which is not the container's own"),
  capabilityAdd: valuesMatching(DEFAULT_CAPABILITIES, 'only capabilities that containers have by default'),
  ulimits: forFields('allowed', 'name soft hard'),
  isolation: oneOf('default'),
  oomScoreAdj: (value: number) => value >= 0 || 'no negative values',
  host: HOST,
}

export const SERVICE_FIELDS: FieldTable = {
  annotations: annotations(SERVICE_LABELS),
  task: {
    container: CONTAINER,
    attachment: 'refused',
    resources: { limits: RESOURCES, reservations: RESOURCES, ...forFields('allowed', 'swapBytes memorySwappiness') },
    restart: forFields('allowed', 'condition delayNs attemptsMax windowNs'),
    placement: {
      ...forFields('allowed', 'constraints replicasMax'),
      preferences: { spreadDescriptor: 'allowed' },
      platforms: forFields('allowed', 'architecture os'),
    },
    // Other log drivers connect from the host's network, or to the host's sockets.
    logDriver: {
      name: oneOf('json-file', 'local', 'none'),
      options: keysMatching(
        /^(max-(size|file|buffer-size)|compress|mode|tag|(labels|env)(-regex)?)$/,
        'which needs an admin',
      ),
    },
    networks: ATTACHMENT,
    forceUpdate: 'allowed',
    runtime: oneOf('container'),
  },
  replicated: { replicas: 'allowed' },
  global: {},
  replicatedJob: forFields('allowed', 'maxConcurrent totalCompletions'),
  globalJob: {},
  update: UPDATE,
  rollback: UPDATE,
  endpoint: {
    mode: 'allowed',
    ports: {
      ...forFields('allowed', 'name protocol targetPort'),
      publishedPort: (port: number) =>
        isAllowedPort(port) || 'only 80, 443, and ports from 1024 that the cluster does not use itself',
      publishMode: oneOf('ingress'),
    },
  },
  networks: ATTACHMENT,
}

export const NETWORK_FIELDS: FieldTable = {
  annotations: OBJECT_ANNOTATIONS,
  driver: {
    name: oneOf('overlay'),
    options: keysMatching(
      new RegExp(`^(encrypted|com\\.docker\\.network\\.driver\\.mtu|${ISOLATION_OPTION})$`),
      'which needs an admin',
    ),
  },
  ipam: {
    driver: { name: oneOf('default'), options: 'refused' },
    configs: forFields('allowed', 'subnet range gateway reserved'),
  },
  ...forFields('allowed', 'internal attachable ipv6Enabled ipv4Disabled'),
  ...forFields('refused', 'ingress configOnly configFrom'),
}

export const CONFIG_FIELDS: FieldTable = { annotations: OBJECT_ANNOTATIONS, data: 'allowed', templating: TEMPLATING }
export const SECRET_FIELDS: FieldTable = { ...CONFIG_FIELDS, driver: 'refused' }

export const TIME_ZONE_FILES: readonly string[] = ['/etc/localtime', '/etc/timezone']

/** The refused fields of a service, with the short paths that messages use. */
export function serviceFieldFaults(spec: object): readonly string[] {
  return refusedFields(SERVICE_FIELDS, spec).map(fault => fault.replace(/^task\.(container\.(host\.)?)?/, ''))
}

/** One error text for each field of `message` that the table rejects. Zero values always pass. */
export function refusedFields(table: FieldTable, message: object, prefix = ''): readonly string[] {
  return Object.entries(message).flatMap(([field, value]: readonly [string, unknown]) => {
    const decision = (Object.hasOwn(table, field) ? table[field] : undefined) ?? 'refused'
    const path = `${prefix}${field}`
    if (decision === 'allowed' || isZero(value)) return []
    if (decision === 'refused') return `${path} needs an admin`
    if (typeof decision !== 'function')
      return [value].flat().flatMap(item => {
        const { source } = item as { readonly source?: string }
        const hint = TIME_ZONE_FILES.includes(source ?? '') ? '; set the variable TZ instead' : ''
        return refusedFields(decision, item as object, `${path}.`).map(fault =>
          source ? `${fault} (${source})${hint}` : fault,
        )
      })
    const verdict = decision(value as never)
    const given = typeof value === 'string' || typeof value === 'number' ? `not ${value}, ` : ''
    return verdict === true ? [] : `${path}: ${given}${verdict}`
  })
}

function isZero(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return !value
  return Array.isArray(value) || value instanceof Uint8Array ? value.length === 0 : Object.keys(value).length === 0
}
