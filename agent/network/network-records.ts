import type { IPAM } from '../../src/api/engine/engine-json.ts'
import type { OverlayTable } from '../../src/api/engine/overlay.ts'
import type { NetworkedContainer } from './container-networks.ts'
import type { SubnetSettings } from './addresses/network-pools.ts'

/** A local network, as stored on disk. */
export interface NetworkRecord {
  readonly id: string
  readonly name: string
  readonly driver: 'bridge' | 'host' | 'null' | 'macvlan' | 'ipvlan'
  /** RFC 3339. */
  readonly created: string
  readonly internal: boolean
  readonly attachable: boolean
  /** Holds settings that other networks are created from (--config-only). */
  readonly configOnly?: boolean
  /** Name of the configuration network that the settings were copied from. */
  readonly configFrom?: string
  /** The managers created it and will remove it (D-925). */
  readonly isOfCluster?: boolean
  /** Absent in older records: the network has IPv4 only. */
  readonly hasIpv4?: boolean
  readonly hasIpv6?: boolean
  /** The gateway bridge has its IPv6 subnet only for the HTTP ingress, so containers get no address of it. */
  readonly isIpv6ForProxy?: boolean
  /** Families with subnets from the user; absent in older records: unknown. */
  readonly hasOwnSubnets?: readonly (4 | 6)[]
  readonly options: Readonly<Record<string, string>>
  readonly labels: Readonly<Record<string, string>>
  readonly ipam: IPAM
  readonly bridge?: BridgeSettings
  /** For macvlan and ipvlan. */
  readonly shared?: SharedLinkSettings
}

/**
 * How containers are reachable from outside. nat: at the host's addresses. routed: at their own addresses, published
 * ports only. nat-unprotected: like nat, with all ports open. isolated: not at all, and the bridge has no address.
 */
export type GatewayMode = 'nat' | 'routed' | 'isolated' | 'nat-unprotected'

/** The inherited members describe the IPv4 subnet; they are empty without IPv4. */
export interface BridgeSettings extends SubnetSettings {
  /** Name of the interface. */
  readonly name: string
  readonly ipv6?: SubnetSettings
  /** False: containers on the bridge cannot reach each other. */
  readonly icc: boolean
  readonly masquerade: boolean
  readonly mtu: number
  /** Default host address of published ports. */
  readonly hostIp: string
  readonly internal: boolean
  // Absent in older records.
  readonly gatewayMode?: GatewayMode
  readonly gatewayMode6?: GatewayMode
  /** The bridge has no IPv4 address, because the gateway is another machine. */
  readonly hasNoAddress?: boolean
  /** Prefix of interface names in containers: "eth" for eth0, eth1, … */
  readonly linkPrefix?: string
  /** Host interfaces from which published ports may be reached at the containers' own addresses. */
  readonly trusted?: readonly string[]
  /** The interface existed before the network, and is kept when the network is removed. */
  readonly isForeign?: boolean
}

/** Settings of a macvlan or ipvlan network. */
export interface SharedLinkSettings {
  readonly parent: string
  /** The parent link was created for this network: a VLAN, or a dummy link. */
  readonly isParentOurs: boolean
  readonly mode: string
  readonly flag: string
  readonly mtu: number | undefined
  readonly subnets: readonly SubnetSettings[]
}

/** A container's interface on a network. */
export interface EndpointRecord {
  readonly id: string
  readonly networkId: string
  readonly networkName: string
  readonly driver: 'bridge' | 'overlay' | 'macvlan' | 'ipvlan'
  /** An automatic endpoint on docker_gwbridge for external traffic, which `docker inspect` does not show. */
  readonly isHidden: boolean
  /** Empty without IPv4; so is the gateway. */
  readonly address: string
  readonly prefix: number
  readonly gateway: string
  // Absent in older records.
  readonly address6?: string
  readonly prefix6?: number
  readonly gateway6?: string
  readonly wantedAddress6?: string
  readonly linkLocals?: readonly string[]
  /** The default route has no gateway (ipvlan l3). */
  readonly isDirect?: boolean
  /** Of a hidden endpoint: the id of the overlay whose sandbox has the interface, instead of the container (D-943). */
  readonly uplinkOf?: string
  /** Of that overlay's endpoint: the MTU of the gateway bridge. */
  readonly outerMtu?: number
  readonly mac: string
  /** Interface in the container. */
  readonly link: string
  /** Other end of the veth pair, in the host's namespace or the overlay's sandbox. */
  readonly hostLink: string
  readonly aliases: readonly string[]
  readonly links: readonly string[]
  readonly wantedAddress: string
  readonly priority: number
  readonly driverOpts: Readonly<Record<string, string>>
}

export type PortProtocol = 'tcp' | 'udp' | 'sctp'

export interface PublishedPort {
  readonly protocol: PortProtocol
  /** Empty, with port 0, on networks whose containers are reached at their own addresses. */
  readonly hostIp: string
  readonly hostPort: number
  readonly containerIp: string
  readonly containerPort: number
  /** Addresses and subnets that may reach the port; absent: all. */
  readonly sources?: readonly string[]
}

/** A container's network namespace with its endpoints and published ports. */
export interface SandboxRecord {
  readonly container: NetworkedContainer
  readonly netnsPath: string
  readonly endpoints: readonly EndpointRecord[]
  readonly ports: readonly PublishedPort[]
  /** The container uses the embedded resolver on the default bridge too. Absent in older records: no. */
  readonly asksByHost?: boolean
}

export function hasIpv6({ endpoints }: SandboxRecord): boolean {
  return endpoints.some(endpoint => (endpoint.address6 ?? '') !== '')
}

export interface OverlayRecord {
  readonly table: OverlayTable
  /** The previous table: after a crash the kernel may have entries of both. */
  readonly previous?: OverlayTable
}

/** What a user of the gateway bridge needs of it. */
export interface GatewayNeeds {
  readonly hasIpv6?: boolean
  readonly isForProxy?: boolean
}
