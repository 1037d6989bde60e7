import { ShoalError } from '../../../src/base/errors.ts'
import type { LinkInfo } from '../../kernel/links.ts'
import { macOf } from '../addresses/mac-address.ts'
import type { BridgeSettings } from '../network-records.ts'
import { LINK_PREFIX } from '../sandboxes.ts'

/**
 * The default bridge has a name of its own, because a dockerd that is installed later would take over docker0 (D-772).
 */
const OWN_BRIDGE = 'shoal0'
const DOCKER_BRIDGE = 'docker0'

export interface DefaultBridgeLink {
  readonly name: string
  /** Another program created it or uses it too: its addresses must not change. */
  readonly isForeign: boolean
  /** Containers of this engine are on it. */
  readonly isInUse: boolean
}

/**
 * Chooses the interface of the default bridge. Pure.
 * @param wanted the configured name; empty: automatic
 * @param around.known the default bridge at the last start
 * @throws `bad-daemon-config` (invalid-argument) if the configured bridge does not exist
 */
export function defaultBridgeLink(
  wanted: string,
  around: { readonly known: BridgeSettings | undefined; readonly links: readonly LinkInfo[] },
): DefaultBridgeLink {
  if (wanted !== '') return describe(wanted, around)
  // Existing installations keep docker0, unless dockerd uses it now.
  const docker0 = around.known?.name === DOCKER_BRIDGE ? describe(DOCKER_BRIDGE, around) : undefined
  return docker0 !== undefined && (docker0.isInUse || !docker0.isForeign) ? docker0 : describe(OWN_BRIDGE, around)
}

/** Whether containers of this engine are on a bridge. */
export function hasContainers(name: string, links: readonly LinkInfo[]): boolean {
  const link = links.find(each => each.name === name)
  return link !== undefined && links.some(port => port.master === link.index && port.name.startsWith(LINK_PREFIX))
}

function describe(
  name: string,
  { known, links }: { readonly known: BridgeSettings | undefined; readonly links: readonly LinkInfo[] },
): DefaultBridgeLink {
  const link = links.find(each => each.name === name)
  const isMadeByUs = name === OWN_BRIDGE || name === DOCKER_BRIDGE
  if (link === undefined && !isMadeByUs)
    throw new ShoalError(
      'invalid-argument',
      'bad-daemon-config',
      `bridge device with non default name ${name} must be created manually`,
    )
  const ports = links.filter(port => link !== undefined && port.master === link.index)
  const own = ports.filter(port => port.name.startsWith(LINK_PREFIX))
  // The engine derives a bridge's MAC from its address; dockerd's are random.
  const isOurs =
    link === undefined ||
    name === OWN_BRIDGE ||
    (isMadeByUs && known?.name === name && link.mac === macOf(known.gateway) && own.length === ports.length)
  return { name, isForeign: !isOurs, isInUse: known?.name === name && hasContainers(name, links) }
}
