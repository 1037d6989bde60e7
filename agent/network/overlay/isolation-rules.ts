import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { familyOf } from '../../../src/base/ip-address.ts'
import { isolationOf } from './isolation.ts'

/**
 * Static rules of an isolated network. `numbers` maps each container's address to a packet mark, and `reachable` has
 * the allowed pairs of destination and mark. The rules run before a backend is chosen, so that a connection to a
 * virtual IP is checked against that IP. The receiver's host checks again.
 * @param hostAddress this host's address on the network
 */
export function isolationChain(table: OverlayTable, hostAddress: string): string {
  if (isolationOf(table) === undefined) return ''
  const ip = familyOf(hostAddress) === 4 ? 'ip' : 'ip6'
  const type = `ipv${familyOf(hostAddress)}_addr`
  return `  map numbers {
    type ${type} : mark
  }
  set reachable {
    type ${type} . mark
  }
  chain isolation {
    type filter hook prerouting priority -110; policy accept
    ct state established,related,untracked accept
    ${ip} daddr != ${table.subnet} accept
    ${ip} daddr ${hostAddress} accept
    ${ip} daddr ${table.gateway || hostAddress} accept
    meta mark set 0
    meta mark set ${ip} saddr map @numbers
    meta mark 0 drop comment "a container we have not heard of yet: it tries again"
    ${ip} daddr . meta mark @reachable accept
    meta l4proto tcp reject with tcp reset
    reject
  }
`
}

/** Commands that update the sets from one table to the next. */
export function changeIsolation(nftTable: string, from: OverlayTable | undefined, to: OverlayTable): readonly string[] {
  const [old, next] = [isolationOf(from), isolationOf(to)]
  if (next === undefined) return []
  const numbers = [...next.numbers].filter(([address, number]) => old?.numbers.get(address) !== number)
  const stale = [...(old?.numbers ?? [])].filter(([address, number]) => next.numbers.get(address) !== number)
  const change = (verb: string, what: string, elements: readonly string[]): string[] =>
    elements.length === 0 ? [] : [`${verb} element ${nftTable} ${what} { ${elements.join(', ')} }`]
  return [
    ...change(
      'delete',
      'numbers',
      stale.map(([address]) => address),
    ),
    ...change(
      'add',
      'numbers',
      numbers.map(([address, number]) => `${address} : ${number}`),
    ),
    ...change(
      'delete',
      'reachable',
      [...(old?.reachable ?? [])].filter(each => !next.reachable.has(each)),
    ),
    ...change(
      'add',
      'reachable',
      [...next.reachable].filter(each => old?.reachable.has(each) !== true),
    ),
  ]
}
