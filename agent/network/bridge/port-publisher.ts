import { checkPortSources, portSources } from '../../../src/api/engine/port-sources.ts'
import { randomInt, type Random } from '../../../src/base/random.ts'
import { familyOf, formatIp, parseIp, withoutMask } from '../../../src/base/ip-address.ts'
import { hasCode, messageOf, ShoalError } from '../../../src/base/errors.ts'
import type { NetworkKernel } from '../../kernel/network-kernel.ts'
import type { NetworkedContainer } from '../container-networks.ts'
import type { HostFirewall } from './host-firewall.ts'
import type { HostListeners } from './host-listeners.ts'
import type { PortProtocol, PublishedPort } from '../network-records.ts'

/** Range of automatically chosen host ports: the kernel's ephemeral range. */
const DYNAMIC_FIRST = 32768
const DYNAMIC_LAST = 60999
const DYNAMIC_TRIES = 256

/** Addresses of a container that published ports lead to; empty for a family it does not have. */
export interface PublishTarget {
  readonly address: string
  readonly address6: string
  /** Default host address. */
  readonly defaultHostIp: string
  /** The port is opened at the container's own address, without translation. */
  readonly isRouted4: boolean
  readonly isRouted6: boolean
  readonly endpointId: string
  /** The container's ports on another network: automatically chosen numbers stay if they are free. */
  readonly earlier?: readonly PublishedPort[]
}

/** One container port with the host addresses to publish it at, all with the same host port. */
interface WantedPort {
  readonly protocol: PortProtocol
  readonly containerPort: number
  readonly binds: readonly Bind[]
  readonly first: number
  readonly last: number
}
interface Bind {
  readonly hostIp: string
  readonly containerIp: string
}

const ANY4 = '0.0.0.0'
const ANY6 = '::'

/**
 * Published ports of this host. The daemon binds a socket for each, so that no other program can take the port.
 * nftables translates the traffic. The socket proxies only what the kernel cannot translate: connections from ::1, and
 * IPv6 clients of a container without IPv6 (D-382).
 */
export class PortPublisher {
  readonly #kernel: NetworkKernel
  readonly #firewall: HostFirewall
  readonly #listeners: HostListeners
  readonly #random: Random
  readonly #hasProxy: boolean
  /** Descriptor of the socket; undefined for protocols that the kernel has no sockets for. */
  readonly #held = new Map<string, number | undefined>()

  constructor(options: {
    readonly kernel: NetworkKernel
    readonly firewall: HostFirewall
    readonly listeners: HostListeners
    readonly random: Random
    readonly hasProxy: boolean
  }) {
    this.#kernel = options.kernel
    this.#firewall = options.firewall
    this.#listeners = options.listeners
    this.#random = options.random
    this.#hasProxy = options.hasProxy
  }

  /**
   * Publishes all ports of the container, or none.
   * @throws `port-in-use` (internal, as Docker's API answers), `invalid-port` (invalid-argument)
   */
  async publish(container: NetworkedContainer, target: PublishTarget): Promise<readonly PublishedPort[]> {
    const ports: PublishedPort[] = []
    const wantedPorts = this.#wantedPorts(container, target)
    try {
      for (const wanted of wantedPorts)
        ports.push(...this.#takeOne(wanted, `${container.name} (${target.endpointId})`, target.earlier ?? []))
      const restricted = ports.map(port => withSources(port, container))
      await this.#firewall.changePorts({ add: restricted, remove: [] })
      return restricted
    } catch (error) {
      for (const port of ports) this.release(port.protocol, port.hostIp, port.hostPort)
      throw hasCode(error, 'port-in-use') ? await this.#withPrograms(error, wantedPorts) : error
    }
  }

  /** Adds to Docker's message which programs have the ports. */
  async #withPrograms(error: unknown, wanted: readonly WantedPort[]): Promise<unknown> {
    const ports = wanted.flatMap(({ protocol, last: port, binds }) =>
      binds.flatMap(({ hostIp }) => (hostIp === '' ? [] : [{ protocol, port, address: hostIp, owner: '' }])),
    )
    const users = (await this.#listeners.conflicts(ports).catch(() => []))
      .filter(({ program }) => program !== '')
      .map(({ program, port, protocol }) => `${program} listens on ${port}/${protocol}`)
    if (users.length === 0) return error
    return new ShoalError('internal', 'port-in-use', `${messageOf(error)} (${users.join(', ')})`, { cause: error })
  }

  async unpublish(ports: readonly PublishedPort[]): Promise<void> {
    await this.#firewall.changePorts({ add: [], remove: ports })
    for (const port of ports) this.release(port.protocol, port.hostIp, port.hostPort)
  }

  /**
   * Binds the sockets of a port on the ingress network.
   * @param addresses addresses of the ingress sandbox, one for each family: nftables translates to them, the sockets
   * proxy the rest (D-941)
   * @param hostIps host addresses to publish at; empty: all. Addresses that this host does not have are skipped.
   * @returns the reason if it failed, else undefined
   */
  hold(
    protocol: PortProtocol,
    port: number,
    addresses: readonly string[],
    hostIps: readonly string[],
  ): string | undefined {
    const [first = ''] = addresses
    const ports = { hostPort: port, containerPort: port }
    const binds = this.#present(everyIp(hostIps)).flatMap(hostIp => {
      const family = familyOf(hostIp)
      const address = addresses.find(ip => familyOf(ip) === family)
      if ((address === undefined && !this.#hasProxy) || (family === 6 && !this.#kernel.hasIpv6)) return []
      // nftables translates IPv4. It cannot translate connections from ::1.
      return [{ hostIp, containerIp: family === 4 && address !== undefined ? '' : (address ?? first) }]
    })
    return binds.map(bind => this.#tryTake(protocol, bind, ports)).find(failure => failure !== undefined)
  }
  letGo(protocol: PortProtocol, port: number, hostIps: readonly string[]): void {
    for (const hostIp of everyIp(hostIps)) this.release(protocol, hostIp, port)
  }

  #present(hostIps: readonly string[]): readonly string[] {
    const isSure = (ip: string): boolean => ip === ANY4 || ip === ANY6 || ip === '::1' || ip.startsWith('127.')
    if (hostIps.every(isSure)) return hostIps
    const own = new Set(this.#kernel.links.addresses(undefined).map(({ cidr }) => withoutMask(cidr)))
    return hostIps.filter(ip => isSure(ip) || own.has(ip))
  }

  /** Binds the socket of a published port again after a restart. Returns the reason if it failed, else undefined. */
  adopt(port: PublishedPort): string | undefined {
    return isOpenedOnly(port) ? undefined : this.#tryTake(port.protocol, port, port)
  }

  release(protocol: string, hostIp: string, port: number): void {
    const key = `${protocol} ${hostIp} ${port}`
    const fd = this.#held.get(key)
    this.#held.delete(key)
    if (fd !== undefined) this.#kernel.sockets.close(fd)
  }

  releaseAll(): void {
    for (const fd of this.#held.values()) if (fd !== undefined) this.#kernel.sockets.close(fd)
    this.#held.clear()
  }

  #tryTake(
    protocol: PortProtocol,
    bind: Bind,
    ports: { readonly hostPort: number; readonly containerPort: number },
  ): string | undefined {
    try {
      this.#take(protocol, bind, ports)
      return undefined
    } catch (error) {
      return messageOf(error)
    }
  }

  #takeOne(wanted: WantedPort, endpoint: string, earlier: readonly PublishedPort[]): readonly PublishedPort[] {
    const { protocol, containerPort, binds } = wanted
    const isDynamic = wanted.first === 0
    const span = isDynamic ? DYNAMIC_LAST - DYNAMIC_FIRST + 1 : wanted.last - wanted.first + 1
    const kept = earlier.find(
      port => port.protocol === protocol && port.containerPort === containerPort && port.hostPort >= DYNAMIC_FIRST,
    )
    const start = !isDynamic ? 0 : kept === undefined ? randomInt(this.#random, span) : kept.hostPort - DYNAMIC_FIRST
    const tries = Math.min(span, isDynamic ? DYNAMIC_TRIES : span)
    const opened = binds
      .filter(bind => bind.hostIp === '')
      .map(({ containerIp }): PublishedPort => ({ protocol, hostIp: '', hostPort: 0, containerIp, containerPort }))
    const bound = binds.filter(bind => bind.hostIp !== '')
    if (bound.length === 0) return opened
    for (let step = 0; ; step += 1) {
      const hostPort = (isDynamic ? DYNAMIC_FIRST : wanted.first) + ((start + step) % span)
      try {
        this.#takeAll(protocol, bound, { hostPort, containerPort })
        return [
          ...opened,
          ...bound.map(({ hostIp, containerIp }): PublishedPort => ({
            protocol,
            hostIp,
            hostPort,
            containerIp,
            containerPort,
          })),
        ]
      } catch (error) {
        if (!hasCode(error, 'port-in-use') || step === tries - 1) throw inContext(error, endpoint)
      }
    }
  }

  /** Binds one port at several addresses, or at none. */
  #takeAll(
    protocol: PortProtocol,
    binds: readonly Bind[],
    ports: { readonly hostPort: number; readonly containerPort: number },
  ): void {
    const taken: Bind[] = []
    try {
      for (const bind of binds) {
        this.#take(protocol, bind, ports)
        taken.push(bind)
      }
    } catch (error) {
      for (const { hostIp } of taken) this.release(protocol, hostIp, ports.hostPort)
      throw error
    }
  }

  #take(
    protocol: PortProtocol,
    { hostIp, containerIp }: Bind,
    { hostPort, containerPort }: { readonly hostPort: number; readonly containerPort: number },
  ): void {
    const key = `${protocol} ${hostIp} ${hostPort}`
    const shown = hostIp.includes(':') ? `[${hostIp}]` : hostIp
    if (this.#isTaken(protocol, hostIp, hostPort))
      throw new ShoalError('internal', 'port-in-use', `Bind for ${shown}:${hostPort} failed: port is already allocated`)
    try {
      const { fd } = this.#kernel.sockets.bind(undefined, protocol, hostIp, hostPort)
      this.#held.set(key, fd)
      const isPassedOn = containerIp !== '' && (familyOf(hostIp) === 6 || familyOf(containerIp) === 6)
      if (protocol !== 'sctp' && isPassedOn && this.#hasProxy)
        this.#kernel.sockets.forward(fd, protocol, { address: containerIp, port: containerPort }, familyOf(hostIp))
      else if (protocol === 'tcp') this.#kernel.sockets.listen(fd)
    } catch (error) {
      if (hasCode(error, 'protocol-unsupported')) {
        this.#held.set(key, undefined)
        return
      }
      this.release(protocol, hostIp, hostPort)
      if (!hasCode(error, 'address-in-use')) throw error
      throw new ShoalError(
        'internal',
        'port-in-use',
        `failed to bind host port for ${shown}:${hostPort}:${containerIp}:${containerPort}/${protocol}: address ` +
          'already in use',
        { cause: error },
      )
    }
  }

  /** A wildcard binding conflicts with every address of its family, and vice versa. */
  #isTaken(protocol: string, hostIp: string, port: number): boolean {
    const any = familyOf(hostIp) === 4 ? ANY4 : ANY6
    if (hostIp !== any)
      return this.#held.has(`${protocol} ${hostIp} ${port}`) || this.#held.has(`${protocol} ${any} ${port}`)
    return [...this.#held.keys()].some(key => {
      const [heldProtocol, heldIp = '', heldPort] = key.split(' ')
      return heldProtocol === protocol && heldPort === String(port) && familyOf(heldIp) === familyOf(hostIp)
    })
  }

  /** Requested ports. Fixed host ports come first, so that automatic ones do not take them. */
  #wantedPorts(container: NetworkedContainer, target: PublishTarget): WantedPort[] {
    return portRequests(container)
      .map(({ hostIp, ...request }) => ({ ...request, binds: this.#binds(hostIp, request.protocol, target) }))
      .sort((a, b) => Number(a.first === 0) - Number(b.first === 0))
  }

  /**
   * @returns addresses to bind for a binding's host address, which is empty for all; none if the port only needs
   * opening
   */
  #binds(hostIp: string, protocol: PortProtocol, target: PublishTarget): readonly Bind[] {
    const { address, address6, defaultHostIp } = target
    const wants4 = hostIp === '' || familyOf(hostIp) === 4
    const wants6 = hostIp === '' ? defaultHostIp === ANY4 : familyOf(hostIp) === 6
    const canProxy = protocol !== 'sctp' && this.#hasProxy
    const binds: Bind[] = []
    if (wants4 && address !== '')
      binds.push({ hostIp: target.isRouted4 ? '' : hostIp === '' ? defaultHostIp : hostIp, containerIp: address })
    if (wants6 && address6 !== '')
      binds.push({ hostIp: target.isRouted6 ? '' : hostIp === '' ? ANY6 : hostIp, containerIp: address6 })
    if (wants6 && address6 === '' && address !== '' && !target.isRouted4 && canProxy && this.#kernel.hasIpv6)
      binds.push({ hostIp: hostIp === '' ? ANY6 : hostIp, containerIp: address })
    if (binds.length === 0 && hostIp !== '')
      throw new ShoalError(
        'invalid-argument',
        'invalid-port',
        `cannot publish on ${hostIp}: the container has no address of that family; use a network that has one`,
      )
    return binds
  }
}

function withSources(port: PublishedPort, { portLabels = {} }: NetworkedContainer): PublishedPort {
  const sources = portSources(portLabels, isOpenedOnly(port) ? port.containerPort : port.hostPort)
  return sources === undefined ? port : { ...port, sources }
}

/** Expands an empty address to the wildcards of both families. */
function everyIp(hostIps: readonly string[]): readonly string[] {
  return hostIps.flatMap(ip => (ip === '' ? [ANY4, ANY6] : [ip]))
}

/** Whether the port is open at the container's own address only, without a host port. */
export function isOpenedOnly(port: PublishedPort): boolean {
  return port.hostIp === ''
}

interface PortRequest {
  readonly protocol: PortProtocol
  readonly containerPort: number
  readonly hostIp: string
  readonly first: number
  readonly last: number
}

function portRequests(container: NetworkedContainer): readonly PortRequest[] {
  const requests: PortRequest[] = []
  for (const [key, bindings] of Object.entries(container.portBindings)) {
    const port = parsePortKey(key)
    for (const binding of bindings === null || bindings.length === 0 ? [{}] : bindings)
      requests.push({ ...port, hostIp: hostIpOf(binding.HostIp), ...parseRange(binding.HostPort ?? '') })
  }
  if (container.publishAllPorts) {
    for (const key of container.exposedPorts)
      if (container.portBindings[key] === undefined)
        requests.push({ ...parsePortKey(key), hostIp: '', first: 0, last: 0 })
  }
  return requests
}

/** @throws `invalid-port` when a binding cannot be served, `invalid-spec`; for checking a container before it starts */
export function checkPorts(container: NetworkedContainer): void {
  const requests = portRequests(container)
  // A range leaves the number open, as 0 does.
  checkPortSources(
    container.portLabels ?? {},
    requests.map(({ first, last }) => (first === last ? first : 0)),
  )
}

function parsePortKey(key: string): { readonly protocol: PortProtocol; readonly containerPort: number } {
  const [port = '', protocol = 'tcp'] = key.split('/')
  if (protocol !== 'tcp' && protocol !== 'udp' && protocol !== 'sctp')
    throw new ShoalError('invalid-argument', 'invalid-port', `invalid protocol: ${protocol}`)
  if (!isPort(port)) throw new ShoalError('invalid-argument', 'invalid-port', `invalid port specification: "${key}"`)
  return { protocol, containerPort: Number(port) }
}

function parseRange(text: string): { readonly first: number; readonly last: number } {
  if (text === '' || text === '0') return { first: 0, last: 0 }
  const [first = '', last = first] = text.split('-')
  if (!isPort(first) || !isPort(last) || Number(first) > Number(last))
    throw new ShoalError('invalid-argument', 'invalid-port', `invalid port specification: "${text}"`)
  return { first: Number(first), last: Number(last) }
}

function hostIpOf(text = ''): string {
  const ip = text.replace(/^\[(.*)\]$/, '$1')
  if (ip === '') return ''
  const parsed = parseIp(ip)
  if (parsed === undefined) throw new ShoalError('invalid-argument', 'invalid-port', `invalid IP address: ${text}`)
  return formatIp(parsed)
}

function isPort(text: string): boolean {
  return /^\d{1,5}$/.test(text) && Number(text) >= 1 && Number(text) <= 65535
}

function inContext(error: unknown, endpoint: string): unknown {
  if (!hasCode(error, 'port-in-use')) return error
  return new ShoalError(
    'internal',
    'port-in-use',
    'failed to set up container networking: driver failed programming external connectivity on endpoint ' +
      `${endpoint}: ${messageOf(error)}`,
    { cause: error },
  )
}
