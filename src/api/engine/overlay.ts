/** Docker Swarm's port for traffic between all nodes, which firewalls of swarms already have open. */
export const NODE_PORT = 7946
/** Packet mark that passes the cluster's closed ports, for the test of the way from a host that is about to join. */
export const JOINING_MARK = 0x53490002

/**
 * One overlay network as this host must program it. The engine does not know the cluster: the managers compute the
 * table and send it with a growing revision. Has the same structure as the dispatcher protocol's NetworkTable.
 */
export interface OverlayTable {
  readonly networkId: string
  readonly revision: number
  readonly name: string
  readonly vni: number
  /** CIDR */
  readonly subnet: string
  /** IP without mask */
  readonly gateway: string
  /** MTU from the network's option; 0: none. */
  readonly mtu: number
  /** MTU of the narrowest link of the network's hosts; absent: unknown. */
  readonly linkMtu?: number
  /** The cluster's own ports are closed to hosts that are not in `nodes`. */
  readonly closesPorts?: boolean
  readonly internal: boolean
  readonly ingress: boolean
  readonly attachable: boolean
  readonly encrypted: boolean
  /** UDP port of VXLAN */
  readonly vxlanPort: number
  /** This host's own address on the network, CIDR. */
  readonly nodeAddress: string
  readonly endpoints: readonly OverlayEndpoint[]
  readonly nodes: readonly OverlayNode[]
  readonly services: readonly OverlayService[]
  readonly labels: Readonly<Record<string, string>>
  readonly options: Readonly<Record<string, string>>
  /**
   * Driver of a node-local network, whose addresses this host allocates itself; absent: an overlay. Then only name,
   * labels, options and `configFrom` apply.
   */
  readonly driver?: string
  /** Local config-only network that provides the settings. */
  readonly configFrom?: string
  /** IPv6; absent or empty: none. Without IPv4 the members above are empty. */
  readonly ipv6Subnet?: string
  readonly ipv6Gateway?: string
  readonly nodeAddress6?: string
  /** Address for traffic from other hosts; absent: an IPv4 address. */
  readonly nodeDataAddress?: string
  /** Further IPv4 subnets on the same link, separated by commas. The list only grows. */
  readonly addedSubnets?: string
  /** Only for a network that was created without encryption. */
  readonly encryptionStep?: TunnelStep
  /** Only for encrypted networks. */
  readonly encryption?: OverlayEncryption
  /** Only for the ingress network: this host answers ports 80 and 443 of the routing mesh itself. */
  readonly httpIngress?: object
}

/** How a network in use is encrypted: hosts also receive encrypted packets, then send them, then accept no others. */
export type TunnelStep = 'receive' | 'send' | 'done'

/** Peers of encrypted networks, and their keys. */
export interface OverlayEncryption {
  /** This host's address inside the WireGuard tunnel. */
  readonly address: string
  readonly peers: readonly EncryptionPeer[]
  /** Keys created before this time must be replaced. */
  readonly renewBeforeMs: number
}
export interface EncryptionPeer {
  readonly nodeId: string
  /** Address inside the WireGuard tunnel. */
  readonly address: string
  /** Address for traffic to the host. */
  readonly dataAddress: string
  readonly keys: readonly TunnelKey[]
}
/** A WireGuard public key, in base64. */
export interface TunnelKey {
  readonly generation: number
  readonly publicKey: string
  /** UDP */
  readonly port: number
}
/** This host's data for encryption, which its peers need. */
export interface HostEncryption {
  readonly keys: readonly TunnelKey[]
  /** Why the host cannot encrypt; else empty. */
  readonly problem: string
  /** The step that the host has applied, once it has a session with all its peers. */
  readonly completedStep?: TunnelStep
}

/** A container's address on the network. Its MAC is 02:42:<ip>, from the IPv4 address if there is one. */
export interface OverlayEndpoint {
  readonly taskId: string
  readonly serviceId: string
  readonly address: string
  readonly nodeId: string
  /** IP of its host. */
  readonly dataAddress: string
  readonly names: readonly string[]
  readonly ready: boolean
  readonly address6?: string
  /** Slot number within its service, from 1. */
  readonly slot?: number
  /** The host has lost its connection to the managers. */
  readonly lost?: boolean
  /** Resolves to the address, unless another container has the same name. */
  readonly hostname?: string
  /** Its names resolve although it is not ready. */
  readonly namedEarly?: boolean
  /** It is starting, and gets connections only because its service has no ready task. */
  readonly standsIn?: boolean
}

/** A host's own address on the network. */
export interface OverlayNode {
  readonly nodeId: string
  readonly address: string
  readonly dataAddress: string
  readonly address6?: string
  /** Further IPs that the host's packets may come from, separated by commas. */
  readonly otherAddresses?: string
}

/** A service name with its virtual IP (empty: DNS round robin over the backends). */
export interface OverlayService {
  readonly serviceId: string
  readonly name: string
  readonly virtualIp: string
  readonly names: readonly string[]
  /** IPs. */
  readonly backends: readonly string[]
  /**
   * Ports published on every host (ingress network only), and UDP ports published in host mode with the same target
   * port.
   */
  readonly ports: readonly OverlayPort[]
  /** Host addresses, separated by commas, that a port is bound to, by port: "8080/tcp". */
  readonly hostIps?: Readonly<Record<string, string>>
  /** Addresses and subnets that may reach a published port, separated by commas, by its number. */
  readonly portSources?: { readonly byPort: Readonly<Record<string, string>> }
  readonly virtualIp6?: string
  readonly backends6?: readonly string[]
  /** Services of one group (a stack) resolve each other by `nameInGroup` first. */
  readonly group?: string
  readonly nameInGroup?: string
  /** Ids of services that it may reach on a network with isolated services, or `*`. */
  readonly reaches?: readonly string[]
  /** Source-IP affinity: a client always gets the same backend. */
  readonly clientAffinity?: boolean
}
export interface OverlayPort {
  readonly protocol: 'tcp' | 'udp' | 'sctp'
  readonly targetPort: number
  readonly publishedPort: number
  /** Absent: ingress. */
  readonly publishMode?: 'ingress' | 'host'
}
