import { ipBytes } from '../../../src/base/ip-address.ts'
import type { PeerSettings, WireGuardPeer, WireGuardSettings } from '../wireguard.ts'
import { attribute, nested, parseAttributes, readText, text, u16, u16be, u32, u8 } from './netlink-message.ts'

/** Generic netlink of WireGuard (linux/wireguard.h, genetlink.h). Pure. */

export const GENL_ID_CTRL = 0x10
const CTRL_GET_FAMILY = 3
const CTRL = { familyId: 1, familyName: 2 }
const GET_DEVICE = 0
const SET_DEVICE = 1
const DEVICE = { name: 2, privateKey: 3, listenPort: 6, peers: 8 }
const PEER = { publicKey: 1, flags: 3, endpoint: 4, keepalive: 5, lastHandshake: 6, allowedIps: 9 }
const PEER_FLAG = { remove: 1, replaceAllowedIps: 2 }
const ALLOWED = { family: 1, ip: 2, prefix: 3 }
const AF_INET = 2
const AF_INET6 = 10
/** An attribute has at most 64 KiB. */
const PEERS_PER_MESSAGE = 200

/** struct genlmsghdr */
const header = (command: number): Buffer => Buffer.of(command, 1, 0, 0)

export const familyRequest = (): Buffer => header(CTRL_GET_FAMILY)

/** Netlink family id of WireGuard, from the answers to familyRequest(). */
export function wireGuardFamily(answers: readonly Buffer[]): number | undefined {
  const families = answers.map(body => parseAttributes(body.subarray(4)))
  const ours = families.find(family => readText(family.get(CTRL.familyName) ?? Buffer.alloc(0)) === 'wireguard')
  return ours?.get(CTRL.familyId)?.readUInt16LE(0)
}

/** Messages that configure a device, to send in order. */
export function setDeviceMessages(name: string, settings: WireGuardSettings): readonly (readonly Buffer[])[] {
  const { privateKey, listenPort, peers } = settings
  const deviceAttributes = [
    ...(privateKey === undefined ? [] : [attribute(DEVICE.privateKey, Buffer.from(privateKey, 'base64'))]),
    ...(listenPort === undefined ? [] : [attribute(DEVICE.listenPort, u16(listenPort))]),
  ]
  const messages: (readonly Buffer[])[] = []
  for (let at = 0; at === 0 || at < peers.length; at += PEERS_PER_MESSAGE) {
    const peerBatch = peers.slice(at, at + PEERS_PER_MESSAGE).map(peer => nested(0, ...peerAttributes(peer)))
    messages.push([
      header(SET_DEVICE),
      attribute(DEVICE.name, text(name)),
      ...(at === 0 ? deviceAttributes : []),
      ...(peerBatch.length === 0 ? [] : [nested(DEVICE.peers, ...peerBatch)]),
    ])
  }
  return messages
}

function peerAttributes(peer: PeerSettings): readonly Buffer[] {
  const key = attribute(PEER.publicKey, Buffer.from(peer.publicKey, 'base64'))
  if ('isRemoved' in peer) return [key, attribute(PEER.flags, u32(PEER_FLAG.remove))]
  return [
    key,
    attribute(PEER.flags, u32(PEER_FLAG.replaceAllowedIps)),
    attribute(PEER.endpoint, socketAddress(peer.endpoint)),
    attribute(PEER.keepalive, u16(peer.keepaliveSeconds)),
    nested(
      PEER.allowedIps,
      nested(
        0,
        attribute(ALLOWED.family, u16(AF_INET)),
        attribute(ALLOWED.ip, ipBytes(peer.address)),
        attribute(ALLOWED.prefix, u8(32)),
      ),
    ),
  ]
}

/** struct sockaddr_in or sockaddr_in6 */
function socketAddress({ ip, port }: { readonly ip: string; readonly port: number }): Buffer {
  const address = ipBytes(ip)
  return address.length === 4
    ? Buffer.concat([u16(AF_INET), u16be(port), address, Buffer.alloc(8)])
    : Buffer.concat([u16(AF_INET6), u16be(port), u32(0), address, u32(0)])
}

export const deviceRequest = (name: string): readonly Buffer[] => [
  header(GET_DEVICE),
  attribute(DEVICE.name, text(name)),
]

/** Reads peers from the answers to deviceRequest(). A peer with many addresses is split into several entries. */
export function readPeers(answers: readonly Buffer[]): readonly WireGuardPeer[] {
  const peers = new Map<string, WireGuardPeer>()
  for (const answer of answers)
    for (const item of listItems(parseAttributes(answer.subarray(4)).get(DEVICE.peers))) {
      const peer = parseAttributes(item)
      const publicKey = (peer.get(PEER.publicKey) ?? Buffer.alloc(0)).toString('base64')
      const time = peer.get(PEER.lastHandshake)
      const lastHandshakeMs =
        time === undefined
          ? 0
          : Number(time.readBigInt64LE(0)) * 1000 + Math.floor(Number(time.readBigInt64LE(8)) / 1e6)
      if (!peers.has(publicKey)) peers.set(publicKey, { publicKey, lastHandshakeMs })
    }
  return [...peers.values()]
}

/** Items of a nested array, whose attribute types have no meaning. */
function listItems(bytes: Buffer | undefined): readonly Buffer[] {
  const items: Buffer[] = []
  if (bytes === undefined) return items
  for (let at = 0; at + 4 <= bytes.length;) {
    const length = bytes.readUInt16LE(at)
    if (length < 4) break
    items.push(bytes.subarray(at + 4, at + length))
    at += (length + 3) & ~3
  }
  return items
}
