import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import type { LinkOperation } from '../../kernel/links.ts'
import { bitsOf, familyOf, withoutMask } from '../../../src/base/ip-address.ts'
import { macOf } from '../addresses/mac-address.ts'
import { FAMILIES, ownAddress, subnetOf, subnetsIn, subnetWith, viewsOf, type Family } from './overlay-family.ts'
import {
  SANDBOX_BRIDGE,
  SANDBOX_LATE_TUNNEL,
  SANDBOX_TUNNEL,
  SANDBOX_TUNNEL6,
  virtualIps,
} from './load-balancing-rules.ts'

/** IANA port of VXLAN, the default of a cluster. */
const VXLAN_PORT = 4789
/** Bytes that a tunnel adds to a packet. WireGuard adds at most 80 to VXLAN over IPv4. */
export const VXLAN_BYTES = 50
const VXLAN6_BYTES = 70
const ENCRYPTED_BYTES = 130
/** Wider links count only if the network's option asks for it: routers between them rarely carry more. */
const ETHERNET_MTU = 1500
/** What every IPv4 host must take. One node that reports less must not break the network for all. */
const LINK_MTU_MIN = 576
/** Linux turns IPv6 off on a link with a smaller MTU. */
const IPV6_MTU_MIN = 1280

export function vxlanPortOf({ vxlanPort }: OverlayTable): number {
  return vxlanPort === 0 ? VXLAN_PORT : vxlanPort
}

/** The largest packet that fits through the tunnel between any two hosts of the network (D-778). */
export function fittingMtu(table: OverlayTable): number {
  const tunnel = table.encrypted ? ENCRYPTED_BYTES : tunnelFamilies(table).includes(6) ? VXLAN6_BYTES : VXLAN_BYTES
  return Math.min(table.mtu || ETHERNET_MTU - tunnel, Math.max(table.linkMtu ?? Infinity, LINK_MTU_MIN) - tunnel)
}

/** MTU of the network's interfaces. */
export function mtuOf(table: OverlayTable): number {
  return Math.max(fittingMtu(table), subnetOf(table, 6) === '' ? 0 : IPV6_MTU_MIN)
}

/**
 * IPv6 if any host, including this one, has an IPv6 address. Encrypted networks always use IPv4 between VXLAN
 * endpoints.
 */
export function tunnelFamilies(table: OverlayTable): readonly Family[] {
  const { nodeDataAddress = '', nodes, endpoints } = table
  if (table.encrypted && !isBeingEncrypted(table)) return [4]
  const isOver6 = ({ dataAddress }: { readonly dataAddress: string }): boolean => dataAddress.includes(':')
  return nodeDataAddress.includes(':') || nodes.some(isOver6) || endpoints.some(isOver6) ? FAMILIES : [4]
}

export function isBeingEncrypted({ encryptionStep }: OverlayTable): boolean {
  return encryptionStep === 'receive' || encryptionStep === 'send'
}

export interface Tunnel {
  readonly name: string
  readonly family: Family
  readonly isEncrypted: boolean
}

/** A VXLAN socket has one family and one namespace, so each kind of peer needs its own tunnel. */
export function tunnelsOf(table: OverlayTable): readonly Tunnel[] {
  const plain = tunnelFamilies(table).map(family => ({
    name: family === 4 ? SANDBOX_TUNNEL : SANDBOX_TUNNEL6,
    family,
    isEncrypted: false,
  }))
  if (!table.encrypted) return plain
  return [...(isBeingEncrypted(table) ? plain : []), { name: encryptedTunnel(table), family: 4, isEncrypted: true }]
}

function encryptedTunnel({ encryptionStep }: OverlayTable): string {
  return encryptionStep === undefined ? SANDBOX_TUNNEL : SANDBOX_LATE_TUNNEL
}

/** Addresses of the sandbox's bridge and forwarding entries for remote endpoints. Pure. */
export interface OverlayLinks {
  /** Bridge addresses with prefix length. */
  readonly addresses: readonly string[]
  /** Subnets on the bridge in which it has no address. */
  readonly routes: readonly string[]
  /** The tunnel to hosts with IPv4 addresses. */
  readonly tunnel: string
  /** Overlay address -> IP of its host. */
  readonly remotes: ReadonlyMap<string, string>
  /** IPv6 addresses of dual-stack endpoints. Their MACs derive from the IPv4 address. */
  readonly twins: ReadonlyMap<string, { readonly link: string; readonly mac: string }>
}

/** @param hostAddresses this host's own IPs: endpoints there are reached without the tunnel */
export function overlayLinks(table: OverlayTable, hostAddresses: ReadonlySet<string>): OverlayLinks {
  const own = viewsOf(table).map(ownAddress)
  const sendsEncrypted = table.encrypted && table.encryptionStep !== 'receive'
  const tunnel = sendsEncrypted ? encryptedTunnel(table) : SANDBOX_TUNNEL
  const remotes = new Map<string, string>()
  const twins = new Map<string, { readonly link: string; readonly mac: string }>()
  const encrypting = new Map((table.encryption?.peers ?? []).map(peer => [peer.nodeId, peer.address]))
  for (const { address, address6 = '', nodeId, dataAddress } of [...table.nodes, ...table.endpoints]) {
    const ip = address === '' ? address6 : withoutMask(address)
    const clear = hostAddresses.has(dataAddress) ? '' : dataAddress
    const host = sendsEncrypted ? (encrypting.get(nodeId) ?? '') : clear
    if (ip === '' || own.includes(ip) || host === '') continue
    remotes.set(ip, host)
    if (address6 !== '' && address6 !== ip) twins.set(address6, { link: tunnelTo(host, tunnel), mac: macOf(ip) })
  }
  const routes = subnetsIn(table).filter(subnet => subnet !== subnetWith(table, ownAddress(table)))
  return { addresses: viewsOf(table).flatMap(bridgeAddresses), routes, tunnel, remotes, twins }
}

function bridgeAddresses(view: OverlayTable): readonly string[] {
  const { gateway } = view
  const own = ownAddress(view)
  const single = [...(gateway === own || gateway === '' ? [] : [gateway]), ...virtualIps(view)]
  return [`${own}/${subnetWith(view, own).split('/')[1] ?? ''}`, ...single.map(ip => `${ip}/${bitsOf(familyOf(ip))}`)]
}

/**
 * Operations that update the links from one state to the next. Existing entries may be added again, so `from` may be
 * incomplete.
 */
export function changeLinks(from: OverlayLinks | undefined, to: OverlayLinks): LinkOperation[] {
  const operations: LinkOperation[] = []
  const before = new Set(from?.addresses)
  const after = new Set(to.addresses)
  for (const cidr of before)
    if (!after.has(cidr)) operations.push({ kind: 'delete-address', link: SANDBOX_BRIDGE, cidr })
  for (const cidr of after) if (!before.has(cidr)) operations.push({ kind: 'add-address', link: SANDBOX_BRIDGE, cidr })
  for (const subnet of to.routes)
    if (from?.routes.includes(subnet) !== true) operations.push({ kind: 'add-route', to: subnet, link: SANDBOX_BRIDGE })
  for (const [ip, host] of from?.remotes ?? []) {
    const next = to.remotes.get(ip)
    const link = tunnelTo(host, from?.tunnel)
    if (next === undefined || tunnelTo(next, to.tunnel) !== link) operations.push(...remote('delete', ip, host, link))
    else if (next !== host) operations.push({ kind: 'delete-forwarding', link, mac: macOf(ip), host })
  }
  for (const [ip, host] of to.remotes)
    if (from?.remotes.get(ip) !== host) operations.push(...remote('add', ip, host, tunnelTo(host, to.tunnel)))
  operations.push(...changeTwins(from?.twins, to.twins))
  return operations
}

function changeTwins(from: OverlayLinks['twins'] | undefined, to: OverlayLinks['twins']): LinkOperation[] {
  const operations: LinkOperation[] = []
  for (const [ip, old] of from ?? [])
    if (to.get(ip)?.link !== old.link) operations.push({ kind: 'delete-neighbour', ip, ...old })
  for (const [ip, next] of to) {
    const old = from?.get(ip)
    if (old?.link !== next.link || old.mac !== next.mac) operations.push({ kind: 'add-neighbour', ip, ...next })
  }
  return operations
}

function tunnelTo(host: string, tunnel4 = SANDBOX_TUNNEL): string {
  return familyOf(host) === 4 ? tunnel4 : SANDBOX_TUNNEL6
}

/**
 * Entries for a remote endpoint: the tunnel answers ARP and neighbour solicitations for it, the bridge forwards its
 * frames to the tunnel, and the tunnel to the host.
 */
function remote(verb: 'add' | 'delete', ip: string, host: string, link: string): LinkOperation[] {
  const mac = macOf(ip)
  return [
    { kind: `${verb}-forwarding`, link, mac, host },
    { kind: `${verb}-forwarding`, link, mac },
    { kind: `${verb}-neighbour`, link, ip, mac },
  ]
}
