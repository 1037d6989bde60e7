import { make } from '../../src/api/codec/codec.ts'
import { OWN_CAPABILITY } from '../../src/api/swarm/capability.ts'
import type {
  DiskPressure,
  NodeDescription,
  NodeEncryption,
  NodeLinks,
  TlsInfo,
} from '../../src/api/generated/objects.ts'
import type { GenericResource } from '../../src/api/generated/specs.ts'
import type { Drivers } from '../engine/drivers.ts'

/** Managers keep the description of each node in the store. */
const FAULTS_MAX = 20
const FAULT_LENGTH_MAX = 300

/** Properties of the host, determined by the daemon. */
export interface HostFacts {
  readonly hostname: string
  /** As `uname -m` says, e.g. x86_64. */
  readonly architecture: string
  readonly cpus: number
  readonly memoryBytes: number
  readonly reservedMemoryBytes?: number | undefined
  readonly engineVersion: string
  readonly engineLabels: Readonly<Record<string, string>>
  readonly drivers: Drivers
  readonly genericResources: readonly GenericResource[]
  /** IP address for VXLAN traffic from other nodes. */
  readonly dataAddress: string
  readonly links?: NodeLinks
  readonly tlsInfo?: TlsInfo | undefined
  readonly encryption?: NodeEncryption | undefined
  /** Why the HTTP ingress does not serve its newest routes. */
  readonly httpProblem?: string | undefined
  /** Why the host cannot store new tasks. */
  readonly diskProblem?: string | undefined
  readonly diskPressure?: DiskPressure | undefined
  /** Single routes that the HTTP ingress does not serve. */
  readonly httpFaults?: readonly string[]
}

export function nodeDescription(facts: HostFacts): NodeDescription {
  return make('NodeDescription', {
    hostname: facts.hostname,
    platform: { architecture: facts.architecture, os: 'linux' },
    resources: {
      nanoCpus: facts.cpus * 1_000_000_000,
      memoryBytes: facts.memoryBytes,
      generic: facts.genericResources,
    },
    engineVersion: facts.engineVersion,
    engineLabels: facts.engineLabels,
    plugins: pluginsOf(facts.drivers),
    dataAddress: facts.dataAddress,
    ...(facts.links === undefined ? {} : { links: facts.links }),
    ...(facts.reservedMemoryBytes ? { reservedMemoryBytes: facts.reservedMemoryBytes } : {}),
    ...OWN_CAPABILITY,
    ...(facts.tlsInfo === undefined ? {} : { tlsInfo: facts.tlsInfo }),
    ...(facts.encryption === undefined ? {} : { encryption: facts.encryption }),
    httpFaults: (facts.httpFaults ?? []).slice(0, FAULTS_MAX).map(fault => fault.slice(0, FAULT_LENGTH_MAX)),
    ...(facts.httpProblem === undefined ? {} : { httpProblem: facts.httpProblem }),
    ...(facts.diskProblem === undefined ? {} : { diskProblem: facts.diskProblem.slice(0, FAULT_LENGTH_MAX) }),
    ...(facts.diskPressure === undefined ? {} : { diskPressure: facts.diskPressure }),
  })
}

/** The plugins of the node by type. The list of networks starts with overlay. */
function pluginsOf({ log, network, volume }: Drivers): NodeDescription['plugins'] {
  const named = (type: string, names: readonly string[]): NodeDescription['plugins'] =>
    names.map(name => ({ type, name }))
  return [...named('Network', [...new Set(['overlay', ...network])]), ...named('Volume', volume), ...named('Log', log)]
}
