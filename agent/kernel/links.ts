import type { NetnsPath } from './netns.ts'

/** Interfaces, addresses, routes and forwarding entries of one namespace (rtnetlink). */
export interface Links {
  /**
   * Applies operations in order and stops at the first failure. Adding existing entries and deleting missing ones
   * succeeds, except for new links.
   * @throws `link-exists` (already-exists), `no-such-link` (not-found), `rtnetlink-failed` (internal)
   */
  apply(netns: NetnsPath, operations: readonly LinkOperation[]): void
  /**
   * Deletes a link, and the peer of a veth; idempotent. Does not block: the kernel takes 20 ms for one link or for many
   * at once.
   */
  remove(netns: NetnsPath, name: string): Promise<void>
  list(netns: NetnsPath): readonly LinkInfo[]
  /** Names of all links; cheaper than list() with hundreds of links. */
  names(netns: NetnsPath): readonly string[]
  /** Addresses of both families with prefix length, such as 10.0.0.1/24, without IPv6 link-local ones. */
  addresses(netns: NetnsPath): readonly { readonly link: string; readonly cidr: string }[]
  /** The same without prefix length and link. Cheaper: listing links waits for a lock of the whole machine. */
  ips(netns: NetnsPath): readonly string[]
  /** Routes of all tables, except default routes and those to the host's own addresses. */
  routes(netns: NetnsPath): readonly RouteInfo[]
  /** Neighbour entries, and forwarding entries of bridges and tunnels. */
  neighbours(netns: NetnsPath): readonly NeighbourInfo[]
}

/** An entry from the operations add-neighbour (with `ip`) or add-forwarding (without). */
export interface NeighbourInfo {
  readonly link: string
  readonly mac: string
  readonly ip?: string
  /** Host that a tunnel sends frames for `mac` to; absent in entries of a bridge. */
  readonly host?: string
}

/** `link` is empty for unreachable and multipath routes. */
export interface RouteInfo {
  readonly to: string
  readonly link: string
  readonly isByGateway: boolean
}

export type LinkOperation =
  /** isFiltered: bridged packets pass the IP rules, whatever the namespace's default is (needs br_netfilter). */
  | {
      readonly kind: 'add-bridge'
      readonly name: string
      readonly mac?: string
      readonly mtu?: number
      readonly isFiltered?: boolean
    }
  /** A veth pair: `name` in this namespace, `peer` in its `netns`, or in this one if that is absent. */
  | {
      readonly kind: 'add-veth'
      readonly name: string
      readonly mtu?: number
      readonly peer: { readonly name: string; readonly netns?: string; readonly mac?: string }
    }
  /**
   * Created in `into`, while its UDP socket stays in the caller's namespace. It does not learn addresses, and answers
   * ARP for known neighbours.
   */
  | {
      readonly kind: 'add-vxlan'
      readonly name: string
      readonly vni: number
      readonly port: number
      readonly mtu: number
      readonly into: string
      /** Address family of the remote hosts; absent: IPv4. */
      readonly family?: 4 | 6
    }
  /** A macvlan or ipvlan link on `parent` in the caller's namespace; created in `into`. */
  | {
      readonly kind: 'add-macvlan'
      readonly name: string
      readonly parent: string
      readonly mode: 'bridge' | 'private' | 'vepa' | 'passthru'
      readonly into: string
      readonly mac?: string
      readonly mtu?: number
    }
  | {
      readonly kind: 'add-ipvlan'
      readonly name: string
      readonly parent: string
      readonly mode: 'l2' | 'l3' | 'l3s'
      readonly flag: 'bridge' | 'private' | 'vepa'
      readonly into: string
      readonly mtu?: number
    }
  | { readonly kind: 'add-vlan'; readonly name: string; readonly parent: string; readonly id: number }
  | { readonly kind: 'add-dummy'; readonly name: string }
  /** Created in `into` or in the caller's namespace, where its UDP socket stays. */
  | { readonly kind: 'add-wireguard'; readonly name: string; readonly into?: string }
  /** The moved link is down and has no addresses. */
  | { readonly kind: 'move-link'; readonly name: string; readonly into: string }
  | {
      readonly kind: 'set-link'
      readonly name: string
      readonly rename?: string
      readonly up?: boolean
      readonly mac?: string
      readonly mtu?: number
      readonly master?: string
    }
  /** Hairpin mode lets a bridge port send frames back where they came from. No frame passes between isolated ports. */
  | { readonly kind: 'set-port'; readonly name: string; readonly hairpin: boolean; readonly isIsolated?: boolean }
  /**
   * IPv6 addresses skip duplicate address detection, because they are unique already. isUnrouted: the kernel adds no
   * route to the subnet.
   */
  | {
      readonly kind: 'add-address' | 'delete-address'
      readonly link: string
      readonly cidr: string
      readonly isUnrouted?: boolean
    }
  /**
   * `to` is a CIDR, "default" (of the family of `via`, else IPv4) or "default6"; `table` is the main one when absent;
   * `source` is preferred for packets that have none yet. isConnected: it replaces the kernel's route to a link's
   * subnet.
   */
  | {
      readonly kind: 'add-route' | 'delete-route'
      readonly to: string
      readonly via?: string
      readonly link?: string
      readonly table?: number
      readonly source?: string
      readonly mtu?: number
      readonly isConnected?: boolean
    }
  /**
   * Selects a routing table for matching packets; the lowest priority number applies first. isDefaultIgnored: default
   * routes of the table are skipped.
   */
  | {
      readonly kind: 'add-rule' | 'delete-rule'
      readonly priority: number
      readonly table: number
      readonly mark?: number
      /** A single source address. */
      readonly source?: string
      readonly udpSourcePort?: number
      readonly isDefaultIgnored?: boolean
      /** Absent: IPv4. */
      readonly family?: 4 | 6
    }
  | {
      readonly kind: 'add-neighbour' | 'delete-neighbour'
      readonly link: string
      readonly ip: string
      readonly mac: string
    }
  /** With `host`, the VXLAN device sends frames for `mac` to that host. Without, the bridge sends them to this port. */
  | {
      readonly kind: 'add-forwarding' | 'delete-forwarding'
      readonly link: string
      readonly mac: string
      readonly host?: string
    }

export interface LinkInfo {
  readonly index: number
  readonly name: string
  /** bridge, veth, vxlan, …; empty for physical links and lo. */
  readonly kind: string
  readonly mac: string
  readonly mtu: number
  readonly up: boolean
  /** Index of the bridge that the link is a port of. */
  readonly master: number | undefined
  /** Settings of a VXLAN device. */
  readonly tunnel?: { readonly vni: number; readonly port: number; readonly family?: 4 | 6 }
}
