import { KEYS_RENEWED } from '../../src/api/swarm/defaults.ts'
import type { EncryptionPeer, NetworkEncryption } from '../../src/api/generated/dispatcher.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { StoreView } from '../store/object-store.ts'

/**
 * The nodes of an encrypted network with their addresses and public keys.
 * @param dataAddressOf address of the node's data path
 */
export function networkEncryption(
  view: Pick<StoreView, 'list' | 'cluster'>,
  isOnNetwork: (node: Node) => boolean,
  dataAddressOf: (node: Node) => string,
): NetworkEncryption {
  const nodes = view.list('node')
  const addresses = tunnelAddresses(nodes)
  const peers = nodes.filter(isOnNetwork).flatMap((node): EncryptionPeer[] => {
    const keys = node.description?.encryption?.keys ?? []
    const address = addresses.get(node.id) ?? ''
    return keys.length === 0 ? [] : [{ nodeId: node.id, address, dataAddress: dataAddressOf(node), keys }]
  })
  const renewBeforeMs = Number(view.cluster()?.spec?.annotations?.labels[KEYS_RENEWED] ?? 0) || 0
  return { address: '', peers, renewBeforeMs }
}

/** A network's encryption as one node sees it: its own address, and the other nodes as peers. */
export function encryptionFor({ id }: Node, encryption: NetworkEncryption): NetworkEncryption {
  return {
    ...encryption,
    address: encryption.peers.find(peer => peer.nodeId === id)?.address ?? '',
    peers: encryption.peers.filter(peer => peer.nodeId !== id),
  }
}

/**
 * An address for each node inside the encrypted tunnels. Tunnels are in network namespaces of their own, where every
 * address is free, so the address is a hash of the node's id. If two nodes have the same hash, the younger one takes
 * the next free address.
 */
export function tunnelAddresses(nodes: readonly Node[]): ReadonlyMap<string, string> {
  const taken = new Set<number>()
  const addresses = new Map<string, string>()
  const createdMs = (node: Node): number => node.meta?.createdAtMs ?? 0
  for (const { id } of [...nodes].sort((a, b) => createdMs(a) - createdMs(b) || (a.id < b.id ? -1 : 1))) {
    let number = hash(id)
    while (taken.has(number)) number = (number + 1) >>> 0
    taken.add(number)
    addresses.set(id, addressOf(number))
  }
  return addresses
}

/** FNV-1a */
function hash(text: string): number {
  let value = 0x811c9dc5
  for (let at = 0; at < text.length; at++) value = Math.imul(value ^ text.charCodeAt(at), 0x01000193)
  return (value >>> 0) % HOSTS
}

/** The number of tunnel addresses: 1.0.0.0 to 126.255.255.255. */
const HOSTS = 126 * 2 ** 24
function addressOf(number: number): string {
  const value = 2 ** 24 + (number % HOSTS)
  return [24, 16, 8, 0].map(shift => (value >>> shift) & 0xff).join('.')
}
