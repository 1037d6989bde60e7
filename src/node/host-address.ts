import { createSocket } from 'node:dgram'
import { promises as dns } from 'node:dns'
import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os'
import { ShoalError } from '../base/errors.ts'
import { formatIp, parseIp } from '../base/ip-address.ts'
import { hostOf, portOf } from './address-parts.ts'

const MANAGER_PORT = 2377
/** Interfaces of containers and bridges, whose addresses other hosts cannot reach. */
export const OWN_INTERFACES = /^(lo|docker0|docker_gwbridge|veth|br-|shoal|sb-)/

/**
 * Resolves "ip", "ip:port", "interface" or "interface:port" to "ip:port", with brackets for IPv6.
 * @throws ShoalError `bad-address`
 */
export function resolveAddress(text: string, defaultPort = MANAGER_PORT): string {
  if (parseIp(text)?.family === 6) return withPort(text, defaultPort)
  const match = /^(?:\[([^\]]+)\]|([^:]*))(?::(\d+))?$/.exec(text)
  if (match === null) throw badAddress(`${text} is not an address: use an IP or interface, with an optional port`)
  const name = match[1] ?? match[2] ?? ''
  const port = Number(match[3] ?? defaultPort)
  if (port < 1 || port > 65535) throw badAddress(`${text}: port ${port} is out of range`)
  if (parseIp(name) !== undefined) return withPort(name, port)
  if (/^[\d.]+$|:/.test(name)) throw badAddress(`${name} is not an IP address`)
  // Allows the loopback interface, for a cluster of one host.
  const found = routable(networkInterfaces()[name] ?? [])
  if (found.length === 0) throw badAddress(`interface ${name} has no usable IP address, or does not exist`)
  if (found.length > 1)
    throw badAddress(
      `interface ${name} has more than one IP address (${found.map(info => info.address).join(' and ')})`,
    )
  return withPort(found[0]?.address ?? '', port)
}

function withPort(address: string, port: number): string {
  const ip = parseIp(address)
  return ip?.family === 6 ? `[${formatIp(ip)}]:${port}` : `${address}:${port}`
}

/**
 * Resolves the address of another host, "ip" or "name" with an optional port, to "ip:port". @throws ShoalError
 * `bad-address`
 */
export async function resolveRemote(text: string): Promise<string> {
  return (await resolveRemotes(text))[0] ?? resolveAddress(text)
}

/** Like resolveRemote, but returns all addresses of a name: at least one. */
export async function resolveRemotes(text: string): Promise<readonly string[]> {
  const match = /^([a-zA-Z0-9](?:[a-zA-Z0-9.-]*[a-zA-Z0-9])?)(?::(\d+))?$/.exec(text)
  const name = match?.[1]
  if (name === undefined || /^[\d.]+$/.test(name)) return [resolveAddress(text)]
  try {
    const found = await dns.lookup(name, { all: true })
    const ipv4 = found.filter(({ family }) => family === 4)
    return (ipv4.length > 0 ? ipv4 : found).map(({ address }) => withPort(address, Number(match?.[2] ?? MANAGER_PORT)))
  } catch (cause) {
    throw cause instanceof ShoalError
      ? cause
      : new ShoalError(
          'invalid-argument',
          'bad-address',
          `the name ${name} cannot be resolved: give the manager's IP address, or correct the name`,
          { cause },
        )
  }
}

/**
 * The only address at which other hosts can reach this one.
 * @throws ShoalError `bad-address` when there is none or more than one, with Docker's text, to which its CLI adds
 * advice
 */
export function chooseAddress(): string {
  const candidates = usable(
    Object.entries(networkInterfaces())
      .filter(([name]) => !OWN_INTERFACES.test(name))
      .flatMap(([name, infos]) => (infos ?? []).map(info => ({ ...info, name }))),
  )
  const [only, second] = candidates
  if (only === undefined) throw badAddress("could not find the system's IP address - specify one with --advertise-addr")
  if (second === undefined) return only.address
  const where =
    only.name === second.name
      ? `multiple addresses on interface ${only.name} (${only.address} and ${second.address})`
      : `multiple addresses on different interfaces (${only.address} on ${only.name} and ${second.address} on ` +
        `${second.name})`
  throw badAddress(
    `could not choose an IP address to advertise since this system has ${where} - specify one with --advertise-addr`,
  )
}

/** The default advertised address for a listen address: "ip:port". @throws ShoalError `bad-address` */
export function defaultAdvertise(listenAddress: string): string {
  return isAnywhere(listenAddress) ? withPort(chooseAddress(), portOf(listenAddress)) : listenAddress
}

/** The listen address for an advertised address. The CLI's default of 0.0.0.0 does not accept IPv6. */
export function listenFor(advertiseAddress: string, listenAddress: string): string {
  const isMissed = hostOf(advertiseAddress).includes(':') && hostOf(listenAddress) === '0.0.0.0'
  return isMissed ? `[::]:${portOf(listenAddress)}` : listenAddress
}

function isAnywhere(listenAddress: string): boolean {
  return ['0.0.0.0', '::'].includes(hostOf(listenAddress))
}

/** The local address for connections to `remote` (host:port), with this port. Sends no packet. */
export async function localAddressTowards(remote: string, port: number): Promise<string> {
  const host = hostOf(remote)
  const socket = createSocket(host.includes(':') ? 'udp6' : 'udp4')
  try {
    await new Promise<void>((resolve, reject) => {
      socket.once('error', reject)
      socket.connect(portOf(remote), host, resolve)
    })
    return withPort(socket.address().address, port)
  } catch (cause) {
    throw new ShoalError('unavailable', 'bad-address', `there is no way from this host to ${remote}`, { cause })
  } finally {
    socket.close()
  }
}

/**
 * The address at which this host dials its own manager: the listen address if the advertised one is not local, such as
 * a router's public address.
 */
export function ownAddress({
  advertiseAddress,
  listenAddress,
}: {
  readonly advertiseAddress: string
  readonly listenAddress: string
}): string {
  const split = (address: string): { readonly host: string; readonly port: number } => ({
    host: hostOf(address),
    port: portOf(address),
  })
  const isHere = Object.values(networkInterfaces()).some(
    infos => infos?.some(info => info.address === split(advertiseAddress).host) === true,
  )
  const listen = split(listenAddress)
  if (isHere) return advertiseAddress
  if (listen.host === '::') return `[::1]:${listen.port}`
  return listen.host === '0.0.0.0' ? `127.0.0.1:${listen.port}` : listenAddress
}

/** Addresses that other hosts may reach. */
function usable<Info extends NetworkInterfaceInfo>(infos: readonly Info[]): readonly Info[] {
  return routable(infos.filter(({ internal }) => !internal))
}
/** The IPv4 addresses, or without any the IPv6 ones. */
function routable<Info extends NetworkInterfaceInfo>(infos: readonly Info[]): readonly Info[] {
  const routed = infos.filter(({ address }) => !/^(169\.254\.|fe[89ab])/.test(address))
  const ipv4 = routed.filter(({ family }) => family === 'IPv4')
  return ipv4.length > 0 ? ipv4 : routed
}
function badAddress(message: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-address', message)
}
