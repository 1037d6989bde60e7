import { ShoalError } from '../../src/base/errors.ts'
import type { BoundSocket } from './dns-sockets.ts'
import type { Echoes } from './icmp-echo.ts'
import type { LegacyFilter } from './host-firewalls.ts'
import type { LinkInfo, LinkOperation, NeighbourInfo, RouteInfo } from './links.ts'
import type { Listeners } from './listeners.ts'
import { FakeWireGuard } from './fake-wireguard.ts'
import type { NetnsPath } from './netns.ts'
import type { NetworkKernel } from './network-kernel.ts'
import type { NftObject } from './nft.ts'

interface ModelLink {
  readonly name: string
  readonly kind: string
  readonly tunnel?: LinkInfo['tunnel']
  readonly peer?: { readonly netns: NetnsPath; readonly name: string }
  mac: string
  mtu: number
  up: boolean
  master?: string
  readonly addresses: Set<string>
}

/** Models namespaces, links and sockets, and records all other calls for tests. */
export class FakeNetworkKernel implements NetworkKernel {
  /** nftables commands in order, with the namespace they ran in. */
  readonly nftRuns: { readonly netns: NetnsPath; readonly commands: string }[] = []
  /** Tables, chains and rules of other programs on the host. */
  readonly foreignRules: NftObject[] = []
  /** Filter tables of iptables-legacy, by address family. */
  readonly legacyFilters = new Map<4 | 6, LegacyFilter>()
  readonly linkOperations: { readonly netns: NetnsPath; readonly operation: LinkOperation }[] = []
  readonly sysctls = new Map<string, string>()
  hasIpv6 = true
  /** Kernel modules that are missing and cannot be loaded. */
  readonly missingModules = new Set<string>()
  readonly openSockets = new Map<number, string>()
  /** Sockets of other programs on the host. */
  readonly hostListeners: { protocol: 'tcp' | 'udp'; address: string; port: number; program: string }[] = []
  /** Routes of the host, in addition to those of its links' subnets. */
  readonly hostRoutes: RouteInfo[] = []
  /** Address -> size of the largest packet that it answers. */
  readonly answering = new Map<string, number>()
  /** Makes the next link operation of this kind fail. */
  failNext: LinkOperation['kind'] | undefined
  readonly #namespaces = new Map<NetnsPath, Map<string, ModelLink>>([[undefined, new Map()]])
  #nextFd = 1000

  readonly netns = {
    create: (path: string): void => {
      if (this.#namespaces.has(path))
        throw new ShoalError('already-exists', 'netns-exists', `a network namespace is bound to ${path} already`)
      this.#namespaces.set(path, new Map())
    },
    createMapped: async (path: string): Promise<void> => {
      this.netns.create(path)
    },
    remove: (path: string): void => {
      for (const name of [...(this.#namespaces.get(path)?.keys() ?? [])]) this.#delete(path, name)
      this.#namespaces.delete(path)
    },
    exists: (path: string): boolean => this.#namespaces.has(path),
    list: (directory: string): readonly string[] =>
      [...this.#namespaces.keys()].flatMap(path =>
        path?.startsWith(`${directory}/`) === true ? [path.slice(directory.length + 1)] : [],
      ),
    bound: (): readonly string[] => [...this.#namespaces.keys()].flatMap(path => path ?? []),
    readSysctl: (netns: NetnsPath, key: string): string => this.sysctls.get(`${netns ?? ''}:${key}`) ?? '0',
    wrongChecksums: (): number => 0,
    tcpOpens: (): number => 0,
    writeSysctl: (netns: NetnsPath, key: string, value: string): void => {
      this.sysctls.set(`${netns ?? ''}:${key}`, value)
    },
    forwardIpv6: (netns: NetnsPath): void => {
      this.sysctls.set(`${netns ?? ''}:ipv6/conf/all/forwarding`, '1')
    },
  }

  readonly links = {
    apply: (netns: NetnsPath, operations: readonly LinkOperation[]): void => {
      for (const operation of operations) this.#apply(netns, operation)
    },
    remove: async (netns: NetnsPath, name: string): Promise<void> => this.#delete(netns, name),
    list: (netns: NetnsPath): readonly LinkInfo[] => {
      const links = [...this.#in(netns).values()]
      return links.map((link, at) => ({
        index: at + 1,
        name: link.name,
        kind: link.kind,
        mac: link.mac,
        mtu: link.mtu,
        up: link.up,
        ...(link.tunnel === undefined ? {} : { tunnel: link.tunnel }),
        master: link.master === undefined ? undefined : links.findIndex(other => other.name === link.master) + 1,
      }))
    },
    names: (netns: NetnsPath): readonly string[] => [...this.#in(netns).keys()],
    addresses: (netns: NetnsPath): readonly { readonly link: string; readonly cidr: string }[] =>
      [...this.#in(netns).values()].flatMap(link => [...link.addresses].map(cidr => ({ link: link.name, cidr }))),
    ips: (netns: NetnsPath): readonly string[] =>
      this.links.addresses(netns).map(({ cidr }) => cidr.replace(/\/.*/, '')),
    routes: (netns: NetnsPath): readonly RouteInfo[] => (netns === undefined ? this.hostRoutes : []),
    neighbours: (): readonly NeighbourInfo[] => [],
  }

  /** Decides for each echo request whether it is lost on the way. */
  isEchoLost = (_address: string): boolean => false

  /** Echoes, answered by the hosts in `answering`. */
  readonly echoes: Echoes = {
    open: (_, heard) => ({
      ask: (from, { packetBytes, ...echo }) => {
        const longest = this.answering.get(from) ?? 0
        if (packetBytes <= longest && !this.isEchoLost(from))
          queueMicrotask(() => heard({ ...echo, from, isAnswer: true }))
        return true
      },
      [Symbol.dispose]: () => {},
    }),
  }

  readonly nft = {
    run: async (netns: NetnsPath, commands: string): Promise<string> => {
      this.#in(netns)
      this.nftRuns.push({ netns, commands })
      return ''
    },
    list: async (): Promise<readonly NftObject[]> => this.foreignRules,
    watch: (): Disposable => ({ [Symbol.dispose]: () => {} }),
  }
  readonly legacyTables = { filter: (family: 4 | 6) => this.legacyFilters.get(family) }
  readonly firewalld = {
    run: async (): Promise<string> => {
      throw new ShoalError('unavailable', 'firewalld-failed', 'FirewallD is not running')
    },
  }
  readonly conntrack = {
    deleteByReplySource: async (): Promise<[]> => [],
    probeClients: (): void => {},
    deleteUdpByDestinationPort: async (): Promise<number> => 0,
  }

  readonly modules = {
    need: async (name: string): Promise<void> => {
      if (this.missingModules.has(name))
        throw new ShoalError(
          'failed-precondition',
          'kernel-module-missing',
          `the kernel module ${name} is needed and could not be loaded`,
        )
    },
  }

  readonly wireguard = new FakeWireGuard(this.links)

  readonly sockets = {
    bind: (netns: NetnsPath, protocol: 'tcp' | 'udp' | 'sctp', address: string, port: number): BoundSocket => {
      const fd = this.#nextFd++
      const key = `${netns ?? ''} ${protocol} ${address} ${port === 0 ? fd : port}`
      if ([...this.openSockets.values()].includes(key))
        throw new ShoalError('conflict', 'address-in-use', `${address}:${port}/${protocol}: address already in use`)
      this.openSockets.set(fd, key)
      return { fd, port: port === 0 ? fd : port }
    },
    connect: (): number => {
      throw new ShoalError('internal', 'socket-failed', 'connection refused')
    },
    pathMtu: (): number | undefined => undefined,
    listen: (): void => {},
    forward: (): void => {},
    close: (fd: number): void => {
      this.openSockets.delete(fd)
    },
  }

  readonly listeners: Listeners = {
    list: protocol =>
      this.hostListeners.flatMap((each, inode) => (each.protocol === protocol ? [{ ...each, inode }] : [])),
    owners: async () =>
      new Map(this.hostListeners.map(({ program }, inode) => [inode, { name: program, isSelf: false }])),
  }

  #in(netns: NetnsPath): Map<string, ModelLink> {
    const links = this.#namespaces.get(netns)
    if (links === undefined) throw new ShoalError('not-found', 'no-such-netns', `no network namespace at ${netns}`)
    return links
  }

  #link(netns: NetnsPath, name: string): ModelLink {
    const link = this.#in(netns).get(name)
    if (link === undefined) throw new ShoalError('not-found', 'no-such-link', `no network interface named ${name}`)
    return link
  }

  #apply(netns: NetnsPath, operation: LinkOperation): void {
    if (this.failNext === operation.kind) {
      this.failNext = undefined
      throw new ShoalError('internal', 'rtnetlink-failed', `${operation.kind}: EIO`)
    }
    this.linkOperations.push({ netns, operation })
    switch (operation.kind) {
      case 'add-bridge':
        return this.#add(netns, operation.name, 'bridge', operation)
      case 'add-vxlan':
        this.#checkName(netns, operation.name)
        if (this.#hasTunnel(operation))
          throw new ShoalError('already-exists', 'link-exists', `VXLAN ${operation.vni}: it exists already`)
        return this.#add(operation.into, operation.name, 'vxlan', {
          ...operation,
          tunnel: { vni: operation.vni, port: operation.port },
        })
      case 'add-veth':
        this.#add(netns, operation.name, 'veth', {
          ...operation,
          peerAt: { netns: operation.peer.netns ?? netns, name: operation.peer.name },
        })
        return this.#add(operation.peer.netns ?? netns, operation.peer.name, 'veth', {
          ...operation.peer,
          peerAt: { netns, name: operation.name },
        })
      case 'add-macvlan':
      case 'add-ipvlan': {
        this.#link(netns, operation.parent)
        this.#checkName(netns, operation.name)
        return this.#add(operation.into, operation.name, operation.kind.slice(4), operation)
      }
      case 'add-wireguard':
        return this.#add(operation.into ?? netns, operation.name, 'wireguard', {})
      case 'add-vlan':
      case 'add-dummy':
        return this.#add(netns, operation.name, operation.kind.slice(4), {})
      case 'set-link':
        return this.#set(netns, operation)
      case 'add-address': {
        this.#link(netns, operation.link).addresses.add(operation.cidr)
        return
      }
      case 'delete-address': {
        this.#in(netns).get(operation.link)?.addresses.delete(operation.cidr)
        return
      }
      default:
        return
    }
  }

  #hasTunnel({ vni, port }: { readonly vni: number; readonly port: number }): boolean {
    return [...this.#namespaces.values()]
      .flatMap(links => [...links.values()])
      .some(({ tunnel }) => tunnel?.vni === vni && tunnel.port === port)
  }

  /** Before 6.14 Linux also checks the name of a new link in the caller's namespace, wherever the link is created. */
  #checkName(netns: NetnsPath, name: string): void {
    if (this.#in(netns).has(name)) throw new ShoalError('already-exists', 'link-exists', `${name}: it exists already`)
  }

  #add(
    netns: NetnsPath,
    name: string,
    kind: string,
    options: {
      readonly mac?: string
      readonly mtu?: number
      readonly tunnel?: LinkInfo['tunnel']
      readonly peerAt?: { readonly netns: NetnsPath; readonly name: string }
    },
  ): void {
    this.#checkName(netns, name)
    this.#in(netns).set(name, {
      name,
      kind,
      mac: options.mac ?? '02:00:00:00:00:01',
      mtu: options.mtu ?? 1500,
      up: false,
      addresses: new Set(),
      ...(options.tunnel === undefined ? {} : { tunnel: options.tunnel }),
      ...(options.peerAt === undefined ? {} : { peer: options.peerAt }),
    })
  }

  #set(netns: NetnsPath, operation: Extract<LinkOperation, { readonly kind: 'set-link' }>): void {
    const link = this.#link(netns, operation.name)
    if (operation.up === true) this.wireguard.goesUp(operation.name)
    if (operation.up !== undefined) link.up = operation.up
    if (operation.mac !== undefined) link.mac = operation.mac
    if (operation.mtu !== undefined) link.mtu = operation.mtu
    if (operation.master !== undefined) link.master = operation.master
    if (operation.rename === undefined) return
    this.#in(netns).delete(link.name)
    this.#in(netns).set(operation.rename, { ...link, name: operation.rename })
  }

  #delete(netns: NetnsPath, name: string): void {
    const link = this.#namespaces.get(netns)?.get(name)
    this.#namespaces.get(netns)?.delete(name)
    if (link?.peer !== undefined) this.#namespaces.get(link.peer.netns)?.delete(link.peer.name)
  }
}
