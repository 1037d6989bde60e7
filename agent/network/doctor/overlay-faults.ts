import type { ExaminedService, NetworkFault } from '../../../src/api/engine/network-examination.ts'
import type { OverlayTable } from '../../../src/api/engine/overlay.ts'
import { withoutMask } from '../../../src/base/ip-address.ts'
import { macOf } from '../addresses/mac-address.ts'
import { addressesIn } from '../dns/all-addresses.ts'
import { SANDBOX_BRIDGE } from '../overlay/load-balancing-rules.ts'
import type { LinkDifference } from './compare-links.ts'
import type { RuleDifference } from './kernel-rules.ts'

/** The daemon repairs its networks at start, and tasks keep running. */
export const RESTART_REMEDY = 'restart its daemon, which sets this right (systemctl restart shoal); containers go on'
const IPV4 = /\b\d{1,3}(?:\.\d{1,3}){3}\b/g

/** Number of names in a message; the others are counted. */
const NAMES_MAX = 3

/** Links and forwarding entries of a network's sandbox that differ from its table. */
export function linkFaults(table: OverlayTable, differences: readonly LinkDifference[]): readonly NetworkFault[] {
  // A missing service address does not affect connections to other nodes.
  const cutsOffAllNodes = differences.some(({ operation }) =>
    operation.kind === 'add-address'
      ? !/\/(32|128)$/.test(operation.cidr)
      : operation.kind === 'set-link' || operation.kind === 'add-vxlan',
  )
  const broken = differences.flatMap(({ operation, found }): readonly string[] => {
    if (operation.kind === 'add-address') return [`its address ${operation.cidr} is ${found}`]
    if (operation.kind !== 'set-link' && operation.kind !== 'add-vxlan') return []
    const what = operation.name === SANDBOX_BRIDGE ? 'bridge of its containers' : 'tunnel to other nodes'
    return [`the ${what} (${operation.name}) is ${found}`]
  })
  // If an interface is broken, report only that: forwarding entries disappear with their interface.
  if (broken.length > 0)
    return [
      {
        Code: 'tunnel-broken',
        Network: table.name,
        Problem: `the network is not whole here: ${broken.join(', ')}`,
        Remedy: RESTART_REMEDY,
        // `Explains` lists the addresses that a fault makes unreachable; `*` means all.
        ...(cutsOffAllNodes ? { Explains: ['*'] } : {}),
      },
    ]
  const entries = new Map<string, string>()
  for (const { operation, found } of differences) {
    if (operation.kind === 'add-neighbour')
      entries.set(operation.ip, found === 'missing' ? 'no neighbour entry' : `the wrong neighbour entry ${found}`)
    if (operation.kind !== 'add-forwarding') continue
    const ip = addressOf(table, operation.mac)
    if (!entries.has(ip)) entries.set(ip, found === 'missing' ? 'no forwarding entry' : `the wrong host, ${found}`)
  }
  const shown = [...entries].slice(0, NAMES_MAX).map(([ip, what]) => `${nameOf(table, ip)} (${ip} has ${what})`)
  const rest = entries.size - shown.length
  return entries.size === 0
    ? []
    : [
        {
          Code: 'entries-differ',
          Network: table.name,
          Problem: `this node cannot reach ${shown.join(', ')}${rest > 0 ? ` and ${rest} more` : ''}`,
          Remedy: RESTART_REMEDY,
          Explains: [...entries.keys()],
        },
      ]
}

/** Firewall rules of the sandbox that were changed or deleted. */
export function ruleFaults(table: OverlayTable, differences: readonly RuleDifference[]): readonly NetworkFault[] {
  if (differences.length === 0) return []
  const Network = table.name
  if (differences.every(({ found }) => found === ''))
    return [
      {
        Code: 'rules-differ',
        Network,
        Problem: 'the rules of the network are gone: virtual IPs and published ports do not work on this node',
        Remedy: `${RESTART_REMEDY}. Find the program that deletes them (nft flush ruleset)`,
      },
    ]
  return differences.map(({ part, wanted, found }) => {
    const known = new Set(wanted.match(IPV4))
    const stale = [...new Set(found.match(IPV4))].filter(ip => !known.has(ip))
    const service = table.services.find(({ virtualIp }) => part === `chain vip_${virtualIp.replaceAll('.', '_')}`)
    return {
      Code: 'rules-differ',
      Network,
      Problem:
        service !== undefined && stale.length > 0
          ? `connections to the service ${service.name} go to ${stale.join(', ')}, where none of its tasks is`
          : service === undefined
            ? `the rules of the network were changed (${part})`
            : `connections to the service ${service.name} do not reach all of its tasks (${part} was changed)`,
      Remedy: RESTART_REMEDY,
    }
  })
}

/** Services whose addresses on this node differ from the managers', who do not list stand-ins as backends. */
export function staleServices(table: OverlayTable, services: readonly ExaminedService[]): readonly string[] {
  const known = new Map(table.services.map(service => [service.serviceId, service]))
  const standIns = new Set(table.endpoints.flatMap(({ standsIn, address }) => (standsIn === true ? address : [])))
  return services.flatMap(({ ID = '', Name = '', VirtualIP = '', Backends = [] }) => {
    const service = known.get(ID)
    const ready = service?.backends.filter(address => !standIns.has(address)) ?? []
    const isSame = service?.virtualIp === VirtualIP && isSameSet(ready, Backends)
    return isSame ? [] : [Name]
  })
}

export function isSameSet(one: readonly string[], other: readonly string[]): boolean {
  return [...one].sort().join() === [...other].sort().join()
}

export function tableFault(table: OverlayTable, services: readonly string[]): NetworkFault {
  return {
    Code: 'table-old',
    Network: table.name,
    Problem: `this node has old addresses of ${services.join(', ')}`,
    Remedy: `look into its daemon's log for what keeps the managers' news from it; then ${RESTART_REMEDY}`,
  }
}

/** Name of the container or node with this address. */
export function nameOf(table: OverlayTable, ip: string): string {
  const endpoint = table.endpoints.find(each => addressesIn(each).includes(ip))
  if (endpoint !== undefined) return endpoint.names[0] ?? endpoint.taskId
  const node = table.nodes.find(({ address }) => withoutMask(address) === ip)
  return node === undefined ? ip : `the node at ${node.dataAddress}`
}

function addressOf(table: OverlayTable, mac: string): string {
  const all = [...table.endpoints, ...table.nodes].map(each => withoutMask(addressesIn(each)[0] ?? ''))
  return all.find(ip => ip !== '' && macOf(ip) === mac) ?? mac
}
