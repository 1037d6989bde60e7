import { isInIpv4Block, parseIpv4, parseIpv4Block } from '../../../base/ip-address.ts'
import { badOption } from '../driver-options.ts'
import type { Programs } from './programs.ts'

/**
 * A machine has two network interfaces. The first is on a bridge with the host and the other machines. The second,
 * described here, uses qemu's user networking for outbound traffic, so the host needs no forwarding, NAT rules or DNS
 * server.
 */
export const UPLINK = {
  subnet: '192.168.212.0/24',
  address: '192.168.212.15/24',
  gateway: '192.168.212.2',
  nameServer: '192.168.212.3',
  mac: '52:54:00:12:34:56',
}

/** The first three bytes of a /24. */
export function prefixOfSubnet(subnet: string): string {
  const prefix = /^(\d+\.\d+\.\d+)\.0\/24$/.exec(subnet)?.[1]
  if (prefix !== undefined && parseIpv4(`${prefix}.0`) !== undefined && subnet !== UPLINK.subnet) return prefix
  throw badOption(`the option subnet is "${subnet}": give a /24 such as 192.168.214.0/24, other than ${UPLINK.subnet}`)
}

export const prefixOf = (address: string): string => address.slice(0, address.lastIndexOf('.'))
const bytesOf = (address: string): string[] =>
  address.split('.').map(byte => Number(byte).toString(16).padStart(2, '0'))
/** The bridge of a prefix, or the tap device of an address. */
export const linkOf = (address: string): string => `shoal${bytesOf(address).join('')}`
export const macOf = (address: string): string => ['52', '54', ...bytesOf(address)].join(':')

/** Refuses a subnet in which another interface of the host has an address. */
export async function checkSubnet(programs: Programs, prefix: string, signal: AbortSignal): Promise<void> {
  const lines = await programs.run('ip', ['-o', '-4', 'address', 'show'], signal)
  const gateway = parseIpv4(`${prefix}.1`) ?? 0
  for (const [, link = '', address = '', length] of lines.matchAll(/^\d+: (\S+)\s+inet ([\d.]+)\/(\d+)/gm)) {
    const block = parseIpv4Block(`${address}/${length}`)
    const overlaps = prefixOf(address) === prefix || (block !== undefined && isInIpv4Block(block, gateway))
    if (overlaps && link !== linkOf(prefix))
      throw badOption(`${prefix}.0/24 is in use on ${link}: give a free /24 with --driver-opt subnet=`)
  }
}

/** Attaches a running machine's tap device to the bridge. Creates the bridge if needed, as after a host reboot. */
export async function connectTap(programs: Programs, address: string, signal: AbortSignal): Promise<void> {
  const ip = (...words: string[]) => programs.run('ip', words, signal)
  const prefix = prefixOf(address)
  const bridge = linkOf(prefix)
  // A fixed MAC address: otherwise the bridge takes that of a port, and changes it when machines stop.
  await ip('link', 'add', bridge, 'address', macOf(`${prefix}.1`), 'type', 'bridge').catch(async (error: unknown) => {
    if (!(await hasLink(programs, bridge, signal))) throw error
  })
  await ip('address', 'replace', `${prefix}.1/24`, 'dev', bridge)
  await ip('link', 'set', bridge, 'up')
  await ip('link', 'set', linkOf(address), 'master', bridge, 'up')
}

export async function removeBridge(programs: Programs, prefix: string, signal: AbortSignal): Promise<void> {
  await programs.run('ip', ['link', 'delete', linkOf(prefix)], signal).catch(async (error: unknown) => {
    if (await hasLink(programs, linkOf(prefix), signal)) throw error
  })
}

async function hasLink(programs: Programs, name: string, signal: AbortSignal): Promise<boolean> {
  return (await programs.run('ip', ['-br', 'link', 'show', 'type', 'bridge'], signal)).includes(`${name} `)
}
