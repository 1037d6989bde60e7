/** Names and orders a new container's interfaces. */
import type { NetworkedContainer } from './container-networks.ts'
import { LINK_NAME_OPTION, type Joining } from './sandboxes.ts'

const FIRST_LINK = 'eth0'

type IsIngress = (networkId: string) => boolean

export function asksForFirstLink({ settings }: Joining): boolean {
  return settings.DriverOpts?.[LINK_NAME_OPTION] === FIRST_LINK
}

/**
 * Gives each network the interface name that it asks for, and numbers the others: in the given order as in Docker, or
 * as under Compose (D-943), or so that eth0 is the gateway bridge as in version 0.5.0.
 * @returns the networks in the order in which to connect them, which decides the indexes and the host name's address
 */
export function withLinkNames(
  joinings: readonly Joining[],
  { composeLinks }: Pick<NetworkedContainer, 'composeLinks'>,
  isIngress: IsIngress,
): readonly Joining[] {
  if (composeLinks === undefined) return numbered(joinings, joinings)
  // A router masquerades on eth0, so the gateway bridge gets that name unless an overlay leads out.
  const needsGatewayFirst =
    composeLinks.mayRoute && joinings.some(({ isHidden }) => isHidden) && !joinings.some(({ leadsOut }) => leadsOut)
  if (composeLinks.hasOneAddress === true && !needsGatewayFirst) {
    const ordered = withProjectFirst(joinings, composeLinks.mayRoute, isIngress)
    return [...numbered(ordered, ordered), ...joinings.filter(({ uplinkOf }) => uplinkOf !== undefined)]
  }
  const isOverruled = (joining: Joining): boolean =>
    needsGatewayFirst && asksForFirstLink(joining) && !joining.network.isInternal
  return numbered(joinings, withWayOutFirst(joinings, isIngress), isOverruled)
}

/** @param order in which the networks without a name of their own get their numbers */
function numbered(
  joinings: readonly Joining[],
  order: readonly Joining[],
  isOverruled: (joining: Joining) => boolean = () => false,
): readonly Joining[] {
  const names = new Map(
    joinings.map(each => [each, isOverruled(each) ? undefined : each.settings.DriverOpts?.[LINK_NAME_OPTION]]),
  )
  const taken = new Set(names.values())
  for (const joining of order)
    for (let at = 0; names.get(joining) === undefined; at++) {
      const name = `${joining.network.linkPrefix}${at}`
      if (!taken.has(name)) names.set(joining, name)
      taken.add(name)
    }
  return joinings.map(joining => ({ ...joining, link: names.get(joining) }))
}

/**
 * The project's networks in Compose's order, by gateway priority and name; then the gateway bridge and the ingress
 * network. A router begins with the network that leads out.
 */
function withProjectFirst(joinings: readonly Joining[], mayRoute: boolean, isIngress: IsIngress): readonly Joining[] {
  const rank = (joining: Joining): number => {
    if (asksForFirstLink(joining)) return 0
    if (isIngress(joining.network.id)) return 4
    if (joining.isHidden) return 3
    return mayRoute && (joining.leadsOut !== undefined || joining.network.hasWayOut) ? 1 : 2
  }
  return joinings
    .filter(({ uplinkOf }) => uplinkOf === undefined)
    .sort((a, b) => rank(a) - rank(b) || byGatewayOrder(a, b))
}

function byGatewayOrder(a: Joining, b: Joining): number {
  return (b.settings.GwPriority ?? 0) - (a.settings.GwPriority ?? 0) || (a.network.name < b.network.name ? -1 : 1)
}

/** The way out, then the project's networks by name, and the ingress network last. */
function withWayOutFirst(joinings: readonly Joining[], isIngress: IsIngress): readonly Joining[] {
  const sorted = joinings.toSorted(
    ({ network: a }, { network: b }) => Number(isIngress(a.id)) - Number(isIngress(b.id)) || (a.name < b.name ? -1 : 1),
  )
  const wayOut = sorted
    .filter(({ network }) => network.hasWayOut)
    .sort((a, b) => (b.settings.GwPriority ?? 0) - (a.settings.GwPriority ?? 0))
    .slice(0, 1)
  return [...new Set([...wayOut, ...sorted])]
}
