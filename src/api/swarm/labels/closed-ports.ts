import { supports, versionNeeded } from '../capability.ts'
import { flagLabel, orReason } from './label-values.ts'
import type { Cluster, Node } from '../../generated/objects.ts'
import type { ClusterSpec } from '../../generated/specs.ts'
import { counted } from '../trouble/new-trouble.ts'

/** Cluster label: whether the ports that nodes use among themselves are closed to all other hosts. */
export const CLOSED_PORTS = 'shoal.networks.closed-ports'

/** Without the label, clusters that were created before 0.3.0 keep their ports open. */
export function closesPorts(cluster: Cluster | undefined): boolean {
  const labels = cluster?.spec?.annotations?.labels ?? {}
  return orReason(() => flagLabel(labels, CLOSED_PORTS, cluster?.beganClosed === true)) === true
}

/**
 * Carries the label over to a cluster's next spec, because Docker's SDKs send a spec without labels unless they are
 * given some.
 */
export function keepClosedPorts(before: Cluster | undefined, spec: ClusterSpec): ClusterSpec {
  const { annotations = { name: '', labels: {} } } = spec
  const kept = before?.spec?.annotations?.labels[CLOSED_PORTS]
  if (kept === undefined) return spec
  return { ...spec, annotations: { ...annotations, labels: { [CLOSED_PORTS]: kept, ...annotations.labels } } }
}

/**
 * The `shoal status` note if the node-to-node ports are open to other hosts, because the label is unset or some nodes
 * are too old to close them; else undefined.
 */
export function openPortsNote(cluster: Cluster | undefined, nodes: readonly Node[]): string | undefined {
  if (closesPorts(cluster)) {
    const older = nodes.filter(node => node.description !== undefined && !supports(node, 'closed-ports')).length
    if (older === 0) return undefined
    const needed = versionNeeded('closed-ports')
    return `The cluster's ports are open to other hosts on ${counted(older, 'node')}: closing them needs ${needed}.`
  }
  if (cluster?.spec?.annotations?.labels[CLOSED_PORTS] !== undefined) return undefined
  return (
    'Hosts outside the cluster can send packets into its overlay networks, unless a firewall stops them. ' +
    'Close the ports with "shoal swarm update --closed-ports true", or keep them open with "false".'
  )
}
