/** Request for a node's network checks, for `shoal network doctor`. */
export interface NetworkExaminationRequest {
  readonly Networks?: readonly ExaminedNetwork[]
  /** IP:port of managers that the node must reach. */
  readonly Managers?: readonly string[]
  /** Skips the checks of single containers, of which there may be hundreds. */
  readonly IsBrief?: boolean
}

export interface ExaminedNetwork {
  readonly ID?: string
  /**
   * Addresses of other nodes on the network to probe; each of them probes this node too. Absent: the node chooses some.
   */
  readonly Nodes?: readonly string[]
  /** Addresses of tasks to probe. */
  readonly Tasks?: readonly string[]
  /** The network's services in the store at `Version`, which the node compares with its own. Absent: no comparison. */
  readonly Services?: readonly ExaminedService[]
  readonly Version?: number
}

export interface ExaminedService {
  readonly ID?: string
  readonly Name?: string
  readonly VirtualIP?: string
  readonly Backends?: readonly string[]
}

export interface NetworkExamination {
  /** The node's clock when it answered, ms since 1970. */
  readonly TimeMs: number
  readonly Faults: readonly NetworkFault[]
  readonly Networks: readonly NetworkPaths[]
  /** Managers that could not be reached, and why. */
  readonly ClosedManagers: readonly ClosedManager[]
  /** Firewall chains that drop traffic which Shoal needs. Shown to the user only if packets are lost. */
  readonly Drops: readonly FirewallDrop[]
}

export interface ClosedManager {
  readonly Address: string
  readonly Reason: 'refused' | 'silent'
  /** Whether the host answers ICMP echo requests. */
  readonly IsHostUp: boolean
}

/** Results of probes from this node's network sandbox. */
export interface NetworkPaths {
  readonly ID: string
  /** Addresses that did not answer correctly. */
  readonly Lost: readonly LostPath[]
  /** Nodes of the request whose probes arrived here. */
  readonly Heard: readonly string[]
  /** Packets with a wrong checksum received during the probes. */
  readonly WrongChecksums: number
}

export interface LostPath {
  readonly Address: string
  /**
   * `all`: no reply. `some`: a share of small packets is lost. `large`: no reply to full-size packets. `tcp`: replies
   * to ICMP, but not to TCP.
   */
  readonly Kind: 'all' | 'some' | 'large' | 'tcp'
  /** IP of the address's node, and whether it responds outside the tunnel. Absent for a task's address. */
  readonly Host?: string
  readonly IsHostUp?: boolean
  /** Only for `large`: size of the largest packet that got a reply, and of the full-size one. */
  readonly PassedBytes?: number
  readonly WantedBytes?: number
  /** Only for `some`: the share of echo requests without a reply. */
  readonly LossPercent?: number
}

export interface FirewallDrop {
  /** "inet filter" */
  readonly Table: string
  readonly Chain: string
  readonly Protocol: 'tcp' | 'udp'
  readonly Port: number
  readonly Direction: 'in' | 'out'
}

/** In order of severity: faults of a whole node first, then of a network, then of a container. */
export const FAULT_CODES = [
  'no-leader',
  'node-down',
  'node-silent',
  'manager-closed',
  'same-data-address',
  'path-blocked',
  'tunnel-broken',
  'packets-lost',
  'path-narrow',
  'checksums-wrong',
  'tcp-blocked',
  'setting-off',
  'firewall-drops',
  'rules-differ',
  'entries-differ',
  'table-old',
  'route-hidden',
  'task-cut-off',
  'container-rules',
  'names-wrong',
  'clock-wrong',
] as const
export type FaultCode = (typeof FAULT_CODES)[number]

/** A fault, described for the operator. */
export interface NetworkFault {
  readonly Code: FaultCode
  /** Name of the affected network; absent: all. */
  readonly Network?: string
  readonly Problem: string
  readonly Remedy: string
  /** Addresses on the network that this fault makes unreachable; `*`: all. */
  readonly Explains?: readonly string[]
}

/** A row in the output of `shoal network doctor`. */
export interface NetworkFinding {
  readonly Code: FaultCode
  /** Names of the nodes that need repair. */
  readonly Nodes: readonly string[]
  readonly Network: string
  readonly Problem: string
  readonly Remedy: string
}

export interface NetworkDiagnosis {
  /** Sorted by severity. */
  readonly Findings: readonly NetworkFinding[]
  /** Checks that were skipped, and why. */
  readonly Notes: readonly string[]
  readonly Nodes: number
  readonly Networks: number
}
