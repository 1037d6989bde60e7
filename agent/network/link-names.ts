/** Names a new container's interfaces. */
import type { NetworkedContainer } from './container-networks.ts'
import { LINK_NAME_OPTION, type Joining } from './sandboxes.ts'

const FIRST_LINK = 'eth0'

/**
 * Gives each network the interface name that it asks for, and numbers the others: in the given order as in Docker, or
 * so that eth0 is the way out as under Compose (D-943).
 */
export function withLinkNames(
  joinings: readonly Joining[],
  { composeLinks }: Pick<NetworkedContainer, 'composeLinks'>,
  isIngress: (networkId: string) => boolean,
): readonly Joining[] {
  const names = new Map(joinings.map(each => [each, each.settings.DriverOpts?.[LINK_NAME_OPTION]]))
  // A router names a network eth0 to masquerade on it, but an overlay's traffic leaves through the gateway bridge.
  if (composeLinks?.mayRoute === true && joinings.some(({ isHidden }) => isHidden))
    for (const [joining, name] of names)
      if (name === FIRST_LINK && !joining.network.isInternal) names.set(joining, undefined)
  const taken = new Set(names.values())
  for (const joining of composeLinks === undefined ? joinings : inComposeOrder(joinings, isIngress))
    for (let at = 0; names.get(joining) === undefined; at++) {
      const name = `${joining.network.linkPrefix}${at}`
      if (!taken.has(name)) names.set(joining, name)
      taken.add(name)
    }
  return joinings.map(joining => ({ ...joining, link: names.get(joining) }))
}

/** The way out, then the project's networks by name, and the ingress network last. */
function inComposeOrder(joinings: readonly Joining[], isIngress: (networkId: string) => boolean): readonly Joining[] {
  const sorted = joinings.toSorted(
    ({ network: a }, { network: b }) => Number(isIngress(a.id)) - Number(isIngress(b.id)) || (a.name < b.name ? -1 : 1),
  )
  const wayOut = sorted
    .filter(({ network }) => network.hasWayOut)
    .sort((a, b) => (b.settings.GwPriority ?? 0) - (a.settings.GwPriority ?? 0))
    .slice(0, 1)
  return [...new Set([...wayOut, ...sorted])]
}
