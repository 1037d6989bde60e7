import { closeSync } from 'node:fs'
import { ShoalError } from '../../../src/base/errors.ts'
import { ipOfBytes } from '../../../src/base/ip-address.ts'
import type { LinkInfo, LinkOperation, Links, NeighbourInfo, RouteInfo } from '../links.ts'
import type { NetnsPath } from '../netns.ts'
import { linkRequest, type Lookups } from './link-messages.ts'
import { LinkRemovals } from './link-removals.ts'
import { attribute, parseAttributes, readMac, readText, u32 } from './netlink-message.ts'
import { netlinkFailure, NetlinkSocket } from './netlink-socket.ts'
import { errnoName, openNetns, type NetworkLibc } from './network-libc.ts'

const NETLINK_ROUTE = 0
const RTM_GETLINK = 18
const RTM_GETADDR = 22
const RTM_GETROUTE = 26
const RTM_GETNEIGH = 30
const AF_INET = 2
const AF_INET6 = 10
const AF_BRIDGE = 7
/** struct ndmsg; NDA_DST, NDA_LLADDR */
const NEIGHBOUR_HEADER_BYTES = 12
const NEIGHBOUR = { destination: 1, mac: 2 }
/** Acknowledgements of a batch must fit into the socket's receive buffer. */
const BATCH_MAX = 64
/** linux/rtnetlink.h: struct rtmsg, and types of routes to addresses of the host itself or to many */
const ROUTE_HEADER_BYTES = 12
const RTN = { local: 2, broadcast: 3, anycast: 4, multicast: 5 }
/** RTA_*; the last three also describe gateways. */
const ROUTE = { destination: 1, link: 4, gateway: 5, multipath: 9, via: 18, nextHop: 30 }
/** struct ifinfomsg; IFLA_IFNAME, IFLA_EXT_MASK and its RTEXT_FILTER_SKIP_STATS */
const LINK_HEADER_BYTES = 16
const IFLA_IFNAME = 3
const IFLA_EXT_MASK = 29
const SKIP_STATISTICS = 1 << 3
/** IFLA_VXLAN_* */
const VXLAN = { id: 1, port: 15 }
const GONE = ['ENODEV', 'ESRCH', 'ENOENT', 'EADDRNOTAVAIL']

/** Links through rtnetlink. Each call opens a socket, so that it uses the namespace that the path currently names. */
export class LinuxLinks implements Links {
  readonly #libc: NetworkLibc
  readonly #removals: LinkRemovals

  constructor(libc: NetworkLibc) {
    this.#libc = libc
    this.#removals = new LinkRemovals(libc)
  }

  apply(netns: NetnsPath, operations: readonly LinkOperation[]): void {
    if (operations.length === 0) return
    const fds = new Map<string, number>()
    const indexes = new Map<string, number>()
    const lookups: Lookups = { index: name => this.#index(indexes, name), netnsFd: path => openOnce(fds, path) }
    try {
      this.#withSocket(netns, socket => {
        for (const batch of batches(operations)) {
          applyBatch(socket, batch, lookups)
          if (!isEntry(batch[0])) indexes.clear()
        }
      })
    } finally {
      for (const fd of fds.values()) closeSync(fd)
    }
  }

  async remove(netns: NetnsPath, name: string): Promise<void> {
    await this.#removals.remove(netns, name)
  }

  list(netns: NetnsPath): readonly LinkInfo[] {
    return this.#dumpLinks(netns).map(readLink)
  }

  names(netns: NetnsPath): readonly string[] {
    return [...this.#names(netns).values()]
  }

  /** Link names by index. */
  #names(netns: NetnsPath): ReadonlyMap<number, string> {
    return new Map(this.#dumpLinks(netns).map(body => [body.readInt32LE(4), readName(body)]))
  }

  #dumpLinks(netns: NetnsPath): readonly Buffer[] {
    return this.#withSocket(netns, socket =>
      socket.dump(RTM_GETLINK, Buffer.alloc(LINK_HEADER_BYTES), attribute(IFLA_EXT_MASK, u32(SKIP_STATISTICS))),
    )
  }

  addresses(netns: NetnsPath): readonly { readonly link: string; readonly cidr: string }[] {
    const links = this.#names(netns)
    return this.#addresses(netns).map(({ index, ip, prefix }) => ({
      link: links.get(index) ?? '',
      cidr: `${ip}/${prefix}`,
    }))
  }

  ips(netns: NetnsPath): readonly string[] {
    return this.#addresses(netns).map(({ ip }) => ip)
  }

  #addresses(netns: NetnsPath): readonly { readonly index: number; readonly ip: string; readonly prefix: number }[] {
    const bodies = this.#withSocket(netns, socket => socket.dump(RTM_GETADDR, Buffer.alloc(8)))
    return bodies
      .filter(body => isGlobal(body))
      .map(body => {
        const attributes = parseAttributes(body.subarray(8))
        const address = attributes.get(2) ?? attributes.get(1) ?? Buffer.alloc(4)
        return { index: body.readUInt32LE(4), ip: ipOfBytes(address), prefix: body.readUInt8(1) }
      })
  }

  routes(netns: NetnsPath): readonly RouteInfo[] {
    const links = this.#names(netns)
    const dump = (family: number): readonly Buffer[] =>
      this.#withSocket(netns, socket =>
        socket.dump(RTM_GETROUTE, Buffer.of(family, ...Buffer.alloc(ROUTE_HEADER_BYTES - 1))),
      )
    return [AF_INET, AF_INET6].flatMap(family =>
      dump(family)
        .filter(body => body.readUInt8(0) === family)
        .flatMap(body => readRoute(body, links)),
    )
  }

  neighbours(netns: NetnsPath): readonly NeighbourInfo[] {
    const links = this.#names(netns)
    return [AF_INET, AF_INET6, AF_BRIDGE].flatMap(family =>
      this.#withSocket(netns, socket =>
        socket.dump(RTM_GETNEIGH, Buffer.of(family, ...Buffer.alloc(NEIGHBOUR_HEADER_BYTES - 1))),
      )
        .filter(body => body.readUInt8(0) === family)
        .map(body => readNeighbour(body, links)),
    )
  }

  #withSocket<T>(netns: NetnsPath, work: (socket: NetlinkSocket) => T): T {
    return this.#libc.inside(netns, () => {
      const socket = new NetlinkSocket(this.#libc, NETLINK_ROUTE)
      try {
        return work(socket)
      } finally {
        socket.close()
      }
    })
  }

  #index(known: Map<string, number>, name: string): number {
    const index = known.get(name) ?? this.#libc.if_nametoindex(name)
    known.set(name, index)
    if (index === 0) throw new ShoalError('not-found', 'no-such-link', `no network interface named ${name}`)
    return index
  }
}

/** Addresses, neighbours, rules and forwarding entries are sent in batches; links one by one. */
function batches(operations: readonly LinkOperation[]): LinkOperation[][] {
  const groups: LinkOperation[][] = []
  for (const operation of operations) {
    const last = groups.at(-1)
    if (last !== undefined && last.length < BATCH_MAX && isEntry(operation) && isEntry(last[0])) last.push(operation)
    else groups.push([operation])
  }
  return groups
}

function isEntry(operation: LinkOperation | undefined): boolean {
  return operation !== undefined && /-(address|neighbour|forwarding|route|rule)$/.test(operation.kind)
}

function applyBatch(socket: NetlinkSocket, operations: readonly LinkOperation[], lookups: Lookups): void {
  const requested = operations.flatMap(operation => {
    try {
      return [{ operation, request: linkRequest(operation, lookups) }]
    } catch (error) {
      if (operation.kind.startsWith('delete-') && error instanceof ShoalError && error.code === 'no-such-link')
        return []
      throw error
    }
  })
  if (requested.length === 0) return
  const results = socket.requestMany(requested.map(({ request }) => request))
  requested.forEach(({ operation }, at) => checkResult(operation, results[at] ?? 0))
}

function checkResult(operation: LinkOperation, errno: number): void {
  if (errno === 0) return
  const name = errnoName(errno)
  if (operation.kind.startsWith('delete-') && GONE.includes(name)) return
  if (name === 'EEXIST' && (operation.kind === 'add-address' || operation.kind === 'add-rule')) return
  if (name === 'EEXIST')
    throw new ShoalError('already-exists', 'link-exists', `${JSON.stringify(operation)}: it exists already`)
  // A tunnel binds its UDP port when it is brought up.
  if (name === 'EADDRINUSE')
    throw new ShoalError('conflict', 'address-in-use', `${JSON.stringify(operation)}: its port is in use`)
  throw netlinkFailure(JSON.stringify(operation), errno)
}

/** struct ifaddrmsg: family, prefix, flags, scope. Excludes link-local and host-local IPv6 addresses. */
function isGlobal(body: Buffer): boolean {
  return body.readUInt8(0) === AF_INET || (body.readUInt8(0) === AF_INET6 && body.readUInt8(3) === 0)
}

function readRoute(body: Buffer, links: ReadonlyMap<number, string>): readonly RouteInfo[] {
  const attributes = parseAttributes(body.subarray(ROUTE_HEADER_BYTES))
  const destination = attributes.get(ROUTE.destination)
  if (destination === undefined || Object.values(RTN).includes(body.readUInt8(7))) return []
  return [
    {
      to: `${ipOfBytes(destination)}/${body.readUInt8(1)}`,
      link: links.get(attributes.get(ROUTE.link)?.readUInt32LE(0) ?? 0) ?? '',
      isByGateway: [ROUTE.gateway, ROUTE.multipath, ROUTE.via, ROUTE.nextHop].some(type => attributes.has(type)),
    },
  ]
}

function readNeighbour(body: Buffer, links: ReadonlyMap<number, string>): NeighbourInfo {
  const attributes = parseAttributes(body.subarray(NEIGHBOUR_HEADER_BYTES))
  const [destination, mac] = [attributes.get(NEIGHBOUR.destination), attributes.get(NEIGHBOUR.mac)]
  const target = destination === undefined ? undefined : ipOfBytes(destination)
  return {
    link: links.get(body.readInt32LE(4)) ?? '',
    mac: mac === undefined ? '' : readMac(mac),
    ...(target === undefined ? {} : body.readUInt8(0) === AF_BRIDGE ? { host: target } : { ip: target }),
  }
}

function openOnce(fds: Map<string, number>, path: string): number {
  const fd = fds.get(path) ?? openNetns(path)
  fds.set(path, fd)
  return fd
}

/** Reads the name without parsing the other attributes: it is the first. */
function readName(body: Buffer): string {
  const isFirst = body.readUInt16LE(LINK_HEADER_BYTES + 2) === IFLA_IFNAME
  return isFirst
    ? readText(body.subarray(LINK_HEADER_BYTES + 4, LINK_HEADER_BYTES + body.readUInt16LE(LINK_HEADER_BYTES)))
    : readLink(body).name
}

function readLink(body: Buffer): LinkInfo {
  const attributes = parseAttributes(body.subarray(16))
  const info = parseAttributes(attributes.get(18) ?? Buffer.alloc(0))
  const kind = info.get(1)
  const data = parseAttributes(info.get(2) ?? Buffer.alloc(0))
  const isTunnel = kind !== undefined && readText(kind) === 'vxlan'
  const address = attributes.get(1)
  return {
    index: body.readInt32LE(4),
    name: readText(attributes.get(3) ?? Buffer.alloc(0)),
    kind: kind === undefined ? '' : readText(kind),
    mac: address === undefined ? '' : readMac(address),
    mtu: attributes.get(4)?.readUInt32LE(0) ?? 0,
    up: (body.readUInt32LE(8) & 1) === 1,
    master: attributes.get(10)?.readUInt32LE(0),
    ...(isTunnel
      ? { tunnel: { vni: data.get(VXLAN.id)?.readUInt32LE(0) ?? 0, port: data.get(VXLAN.port)?.readUInt16BE(0) ?? 0 } }
      : {}),
  }
}
