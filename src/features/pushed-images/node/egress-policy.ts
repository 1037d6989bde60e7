import { BlockList, isIP } from 'node:net'
import { notForDeployers } from '../../../../agent/build/deployer-refusal.ts'
import type { CheckTarget } from '../../../api/engine/build-request.ts'
import { formatIp, parseIp } from '../../../base/ip-address.ts'

/** Networks that are blocked for deployers: loopback, link-local, multicast, and cloud metadata services. */
const BLOCKED_NETWORKS: readonly string[] = [
  ...['0.0.0.0/8', '127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/3', '::/127', 'fe80::/10', 'ff00::/8'],
  ...['100.100.100.200/32', '168.63.129.16/32', 'fd00:ec2::254/128', 'fd20:ce::254/128'],
]
const IPV4_MAPPED = 0xffffn

export interface EgressPolicyDeps {
  /** The admin's allowlist, with entries "HOST" or "HOST:PORT". */
  readonly allowed: readonly string[]
  /** This host's addresses, and the networks of its containers: "10.0.0.1", "172.18.0.0/16". */
  readonly localNetworks: () => Promise<readonly string[]>
  /** Returns the given addresses that belong to cluster nodes. */
  readonly findNodes: (addresses: readonly string[]) => Promise<readonly string[]>
}

/**
 * Returns the check for connections that the daemon makes for a deployer's build. The daemon connects from the host
 * network, so it must refuse addresses that only hosts can reach.
 */
export function deployerEgressPolicy({ allowed, localNetworks, findNodes }: EgressPolicyDeps): CheckTarget {
  return async ({ host, port, addresses: given }) => {
    const name = host.includes(':') ? `[${host}]` : host
    if (allowed.includes(name) || allowed.includes(`${name}:${port}`)) return
    const addresses = given.map(normalizeAddress)
    const closed = blockListOf([...BLOCKED_NETWORKS, ...(await localNetworks())])
    const isBlocked = (address: string): boolean => isIP(address) === 0 || closed.check(address, familyOf(address))
    const found = addresses.find(isBlocked) ?? (await findNodes(addresses))[0]
    if (found === undefined) return
    throw notForDeployers(
      `${found}, an address of the cluster's own hosts`,
      `an admin can add "${name}:${port}" to builder.deployerHosts in the builder's daemon.json`,
    )
  }
}

/** Formats an IP address as node records do, which turns "::ffff:10.0.0.1" into "10.0.0.1". */
function normalizeAddress(text: string): string {
  const ip = parseIp(text)
  if (ip === undefined) return text
  return formatIp(
    ip.family === 6 && ip.value >> 32n === IPV4_MAPPED ? { family: 4, value: ip.value & 0xffffffffn } : ip,
  )
}

function blockListOf(networks: readonly string[]): BlockList {
  const list = new BlockList()
  for (const [address = '', bits] of networks.map(text => text.split('/'))) {
    if (bits === undefined) list.addAddress(address, familyOf(address))
    else list.addSubnet(address, Number(bits), familyOf(address))
  }
  return list
}

function familyOf(address: string): 'ipv4' | 'ipv6' {
  return isIP(address) === 6 ? 'ipv6' : 'ipv4'
}
