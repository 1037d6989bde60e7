import { NODE_PORT, type OverlayTable } from '../../../src/api/engine/overlay.ts'
import { formatIp, parseIp } from '../../../src/base/ip-address.ts'
import type { ClusterPorts } from '../bridge/firewall-rules.ts'
import { KEY_PORTS } from '../encryption/own-keys.ts'
import { vxlanPortOf } from './overlay-links.ts'

/**
 * The ports to close to hosts outside the cluster (D-775): those of VXLAN, WireGuard (KEY_PORTS) and data transfers
 * between nodes (NODE_PORT). Undefined if the cluster leaves them open. Tunnel peers are listed in their networks'
 * tables. Any node may use NODE_PORT, and only the ingress network lists all nodes.
 */
export function clusterPorts(tables: readonly OverlayTable[]): ClusterPorts | undefined {
  if (!tables.some(({ closesPorts }) => closesPorts === true)) return undefined
  const addresses = tables.flatMap(({ nodes }) =>
    nodes.flatMap(({ dataAddress, otherAddresses }) => [dataAddress, ...(otherAddresses?.split(',') ?? [])]),
  )
  return {
    udp: [...new Set([...tables.map(vxlanPortOf), ...KEY_PORTS])],
    tcp: tables.some(({ ingress }) => ingress) ? [NODE_PORT] : [],
    // Parse the addresses: nodes report their own, and they have not been validated.
    nodes: [...new Set(addresses)]
      .flatMap(text => parseIp(text) ?? [])
      .map(formatIp)
      .sort(),
  }
}
