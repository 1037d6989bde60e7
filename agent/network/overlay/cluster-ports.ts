import { NODE_PORT, type OverlayTable } from '../../../src/api/engine/overlay.ts'
import type { ClusterPorts } from '../bridge/firewall-rules.ts'
import { KEY_PORTS } from '../encryption/own-keys.ts'
import { vxlanPortOf } from './overlay-links.ts'

/**
 * The ports to close to hosts that are no nodes (D-775); undefined if the cluster leaves them open. The tunnels' peers
 * are in the tables of their networks. Any node may use the node port, and only the ingress network lists them all.
 */
export function clusterPorts(tables: readonly OverlayTable[]): ClusterPorts | undefined {
  if (!tables.some(({ closesPorts }) => closesPorts === true)) return undefined
  const addresses = tables.flatMap(({ nodes }) =>
    nodes.flatMap(({ dataAddress, otherAddresses }) => [dataAddress, ...(otherAddresses?.split(',') ?? [])]),
  )
  return {
    udp: [...new Set([...tables.map(vxlanPortOf), ...KEY_PORTS])],
    tcp: tables.some(({ ingress }) => ingress) ? [NODE_PORT] : [],
    nodes: [...new Set(addresses)].sort(),
  }
}
