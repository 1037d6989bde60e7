import { poll } from '../../base/async/poll.ts'
import { familyOf, parseIp, parseIpSubnet, subnetHas } from '../../base/ip-address.ts'
import { machineProblem, throwIfProblems, type MachineDeps } from '../machine-deps.ts'
import type { SshHost } from '../ssh/ssh-host.ts'
import { readFacts, type HostFacts } from './host-facts.ts'

/** RFC 1918, shared address space (RFC 6598, as in Tailscale), and unique local addresses. */
const PRIVATE_SUBNETS = ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16', '100.64.0.0/10', 'fc00::/7']

const PRIVATE_ADDRESS_TIMEOUT_MS = 120_000
const POLL_MS = 2000

export interface HostAddresses {
  readonly name: string
  readonly addresses: readonly string[]
  /** Addresses to prefer if the host has them: the provider's private address, then the one that SSH reached. */
  readonly preferred: readonly string[]
}

export interface AddressRule {
  /** `--private` */
  readonly subnet?: string | undefined
  /** The address of a manager, if the cluster exists. New nodes must use the same IP family. */
  readonly manager?: string | undefined
}

/**
 * The address at which other nodes reach each host: IPv4 if all have it, else IPv6.
 * @throws ShoalError `machine-problems`
 */
export function chooseAddresses(hosts: readonly HostAddresses[], { subnet, manager }: AddressRule): readonly string[] {
  const choose = (isFit: (address: string) => boolean): readonly (string | undefined)[] =>
    hosts.map(({ addresses, preferred }) =>
      [...preferred.filter(one => addresses.includes(one)), ...addresses].find(isFit),
    )
  const ofFamily = (family: number): readonly (string | undefined)[] => choose(one => familyOf(one) === family)
  const family = manager === undefined ? 4 : familyOf(manager)
  const first = subnet === undefined ? ofFamily(family) : choose(address => isInSubnet(address, subnet))
  const others = subnet === undefined && manager === undefined ? [ofFamily(6)] : []
  const chosen = [first, ...others].find(found => !found.includes(undefined)) ?? first
  throwIfProblems(
    hosts.flatMap(({ name, addresses }, at) => {
      if (chosen[at] !== undefined) return []
      const has = `it has ${addresses.join(', ') || 'none'}`
      return subnet === undefined
        ? `${name}: it has no IPv${family} address, which the other nodes use (${has}). Give it one, also a private ` +
            `one, or make a cluster of hosts that all have IPv${family === 4 ? 6 : 4}`
        : `${name}: it has no address in ${subnet} (${has}). Connect it to that network, or change --private`
    }),
  )
  return chosen.filter(address => address !== undefined)
}

export function isPrivate(address: string): boolean {
  return PRIVATE_SUBNETS.some(subnet => isInSubnet(address, subnet))
}

export function isInSubnet(address: string, subnet: string): boolean {
  const ip = parseIp(address)
  return ip !== undefined && subnetHas(parseIpSubnet(subnet), ip)
}

export function withPort(address: string, port: number): string {
  return `${familyOf(address) === 6 ? `[${address}]` : address}:${port}`
}

/**
 * Waits until the machine has its provider's private address. Hetzner attaches the network separately from the boot,
 * sometimes late or never. The public address is no substitute, since the driver's firewall closes the cluster's ports
 * there.
 * @returns the host's facts, including the address
 * @throws ShoalError `machine-problems`
 */
export async function awaitPrivateAddress(
  host: SshHost,
  address: string,
  { clock, signal, report }: Omit<MachineDeps, 'environment'>,
): Promise<HostFacts> {
  const { hostname } = host
  report(hostname, 'reach', `waiting for its private address ${address}`)
  const probe = async (): Promise<HostFacts | false> => {
    const facts = await readFacts(host)
    return facts.addresses.includes(address) && facts
  }
  const facts = await poll(probe, { clock, signal, intervalMs: POLL_MS, timeoutMs: PRIVATE_ADDRESS_TIMEOUT_MS })
  if (facts !== undefined) return facts
  throw machineProblem(
    `${hostname}: its provider gave it the private address ${address}, but no interface has that after ` +
      `${PRIVATE_ADDRESS_TIMEOUT_MS / 1000} s. Run "shoal machine stop ${hostname}": ` +
      `the next start attaches the network again`,
  )
}
