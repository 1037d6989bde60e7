import { readFileSync } from 'node:fs'
import { networkInterfaces, type NetworkInterfaceInfo } from 'node:os'
import type { NodeLinks } from '../api/generated/objects.ts'
import { OWN_INTERFACES } from './host-address.ts'

type Interfaces = Readonly<Record<string, readonly NetworkInterfaceInfo[] | undefined>>

/** Limits the addresses per host, because every node receives those of all others. */
const ADDRESSES_MAX = 16
const LINK_LOCAL = /^(169\.254\.|fe[89ab])/

/**
 * What other nodes must know about this host's links: the source addresses that its packets may have, and the MTU of
 * the data path's link, or the path MTU to other nodes if that is lower.
 */
export function hostLinks(
  dataAddress: string,
  pathMtu: number | undefined,
  interfaces: Interfaces = networkInterfaces(),
  mtuOf = readMtu,
): NodeLinks {
  const all = Object.entries(interfaces).flatMap(([name, infos = []]) =>
    infos.filter(({ address }) => !LINK_LOCAL.test(address)).map(({ address }) => ({ name, address })),
  )
  const external = all.filter(({ name }) => !OWN_INTERFACES.test(name))
  const dataPathLink = all.find(({ address }) => address === dataAddress)
  const mtus = [dataPathLink && mtuOf(dataPathLink.name), pathMtu].filter(mtu => mtu !== undefined)
  const dataPathLinkFirst = [...external.filter(({ name }) => name === dataPathLink?.name), ...external].map(
    ({ address }) => address,
  )
  return {
    addresses: [...new Set(dataPathLinkFirst)].filter(address => address !== dataAddress).slice(0, ADDRESSES_MAX),
    mtu: mtus.length === 0 ? 0 : Math.min(...mtus),
  }
}

/** The MTU of an interface; undefined if it no longer exists. An address alias such as `eth0:1` is read as `eth0`. */
function readMtu(name: string): number | undefined {
  try {
    return Number(readFileSync(`/sys/class/net/${name.replace(/:.*/, '')}/mtu`, 'utf8'))
  } catch {
    return undefined
  }
}
