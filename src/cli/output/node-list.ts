import { DISK_FULL, DISK_NEARLY_FULL } from '../../api/swarm/node-disk.ts'
import { RESTARTING } from '../../api/swarm/status-messages.ts'
import type { Node } from '../../api/engine/swarm-json.ts'
import { compareNatural } from './human.ts'
import type { Listing } from './list.ts'
import { capitalize } from './pretty/lines.ts'

/** A row of `node ls`; Self marks the node of this daemon. */
export type NodeRow = Readonly<
  Record<'ID' | 'Hostname' | 'Status' | 'Availability' | 'ManagerStatus' | 'EngineVersion' | 'TLSStatus', string>
> & { readonly Self: boolean }

/**
 * Nodes sorted by host name.
 * @param selfId the node of this daemon, which the table marks with a star
 * @param rootPem the root certificate of the swarm, if known
 */
export function listNodes(nodes: readonly Node[], selfId: string, rootPem = ''): Listing<NodeRow> {
  const notes = new Map(
    nodes.map(({ ID, Status }) => [
      ID,
      [DISK_FULL, DISK_NEARLY_FULL, RESTARTING].find(words => Status?.Message?.startsWith(words)),
    ]),
  )
  return {
    columns: [
      ['ID', row => `${row.ID}${row.Self ? ' *' : ''}`],
      ['HOSTNAME', 'Hostname'],
      ['STATUS', row => (notes.get(row.ID) === undefined ? row.Status : `${row.Status} (${notes.get(row.ID)})`)],
      ['AVAILABILITY', 'Availability'],
      ['MANAGER STATUS', 'ManagerStatus'],
      ['ENGINE VERSION', 'EngineVersion'],
    ],
    rows: nodes.map(node => toRow(node, selfId, rootPem)).sort((a, b) => compareNatural(a.Hostname, b.Hostname)),
  }
}

function toRow(node: Node, selfId: string, rootPem: string): NodeRow {
  const manager = node.ManagerStatus
  return {
    ID: node.ID ?? '',
    Self: node.ID === selfId,
    Hostname: node.Description?.Hostname ?? '',
    Status: capitalize(node.Status?.State ?? ''),
    Availability: capitalize(node.Spec?.Availability ?? ''),
    ManagerStatus:
      manager === undefined || manager === null
        ? ''
        : manager.Leader === true
          ? 'Leader'
          : capitalize(manager.Reachability ?? ''),
    EngineVersion: node.Description?.Engine?.EngineVersion ?? '',
    TLSStatus: tlsStatus(node.Description?.TLSInfo?.TrustRoot ?? '', rootPem),
  }
}

/** Whether the current root CA signed a node's certificate. */
function tlsStatus(nodeRoot: string, rootPem: string): string {
  if (nodeRoot === '' || rootPem === '') return 'Unknown'
  return nodeRoot === rootPem ? 'Ready' : 'Needs Rotation'
}
