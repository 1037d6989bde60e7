import { FAULT_CODES, type NetworkExamination, type NetworkFinding } from '../../api/engine/network-examination.ts'
import type { Node } from '../../api/generated/objects.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { dropRemedy, names } from './path-findings.ts'

/** Larger clock differences affect certificates and logs. Smaller ones may come from the delay of a busy node. */
const CLOCK_SKEW_MAX_MS = 5000

export interface AnsweringNode {
  readonly node: Node
  readonly examination: NetworkExamination
  /** How far the node's clock is ahead of this host's. */
  readonly aheadMs: number
}

export function nodeName({ id, description }: Node): string {
  return description?.hostname || id
}

/** Findings from the managers' state, without querying the nodes. Pure. */
export function storeFindings(nodes: readonly Node[]): readonly NetworkFinding[] {
  const byAddress = new Map<string, Node[]>()
  for (const node of nodes) {
    const address = node.description?.dataAddress ?? ''
    if (address !== '' && node.status?.state === 'ready')
      byAddress.set(address, [...(byAddress.get(address) ?? []), node])
  }
  return [
    ...nodes
      .filter(({ status }) => status?.state !== 'ready')
      .map((node): NetworkFinding => ({
        Code: 'node-down',
        Nodes: [nodeName(node)],
        Network: '',
        Problem: `it is ${node.status?.state ?? 'unknown'}: the managers hear nothing of it`,
        Remedy:
          'see whether the host runs, its daemon (systemctl status shoal), and the way to the managers on 2377/tcp; ' +
          'docker node rm if it is gone for good',
      })),
    ...nodes
      .filter(node => node.role === 'manager' && node.managerStatus === undefined && node.status?.state === 'ready')
      .map((node): NetworkFinding => ({
        Code: 'manager-closed',
        Nodes: [nodeName(node)],
        Network: '',
        Problem: 'it was promoted, but has not joined the managers, and does not count for their quorum',
        Remedy:
          'open its manager port (2377/tcp) to the other managers; ' +
          `a node behind NAT should stay a worker: docker node demote ${nodeName(node)}`,
      })),
    ...[...byAddress]
      .filter(([, sharing]) => sharing.length > 1)
      .map(([address, sharing]): NetworkFinding => ({
        Code: 'same-data-address',
        Nodes: sharing.map(nodeName),
        Network: '',
        Problem: `they give the same address for traffic between containers, ${address}: only one of them gets it`,
        Remedy: 'let one leave and join again with --data-path-addr and an address that other nodes reach it at',
      })),
  ]
}

/** Findings of the nodes about themselves, their connections to managers, and their clocks. Pure. */
export function nodeFindings(answering: readonly AnsweringNode[]): readonly NetworkFinding[] {
  return [...ownFaults(answering), ...unreachableManagers(answering), ...wrongClocks(answering)]
}

/** Merges equal findings of several nodes. */
function ownFaults(answering: readonly AnsweringNode[]): readonly NetworkFinding[] {
  const findings = new Map<string, NetworkFinding>()
  for (const { node, examination } of answering)
    for (const { Code, Network = '', Problem, Remedy } of examination.Faults) {
      const key = `${Code} ${Network} ${Problem}`
      const Nodes = [...(findings.get(key)?.Nodes ?? []), nodeName(node)]
      findings.set(key, { Code, Network, Problem, Remedy, Nodes })
    }
  return [...findings.values()]
}

function unreachableManagers(answering: readonly AnsweringNode[]): readonly NetworkFinding[] {
  const byManager = new Map<string, { readonly name: string; readonly isSilent: boolean }[]>()
  for (const { node, examination } of answering)
    for (const { Address, Reason } of examination.ClosedManagers)
      byManager.set(Address, [
        ...(byManager.get(Address) ?? []),
        { name: nodeName(node), isSilent: Reason === 'silent' },
      ])
  return [...byManager].map(([address, callers]) => {
    const manager = answering.find(({ node }) => node.managerStatus?.addr === address)
    const port = Number(address.slice(address.lastIndexOf(':') + 1))
    const drops = (manager?.examination.Drops ?? []).filter(
      ({ Port, Protocol, Direction }) => Protocol === 'tcp' && Port === port && Direction === 'in',
    )
    const isSilent = callers.some(caller => caller.isSilent)
    return {
      Code: 'manager-closed',
      Nodes: [manager === undefined ? address : nodeName(manager.node)],
      Network: '',
      Problem: `${names(callers)} cannot connect to its manager at ${address}: ${isSilent ? 'no answer' : 'refused'}`,
      Remedy: !isSilent
        ? 'its manager does not run: docker info there says why'
        : drops.length > 0
          ? drops.map(dropRemedy).join('; ')
          : `open TCP port ${port} for all nodes: in its firewall, in security groups, on routers`,
    }
  })
}

/** Compares with the median clock. */
function wrongClocks(answering: readonly AnsweringNode[]): readonly NetworkFinding[] {
  const sorted = answering.map(({ aheadMs }) => aheadMs).sort((a, b) => a - b)
  const medianAheadMs = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0
  return answering
    .filter(({ aheadMs }) => Math.abs(aheadMs - medianAheadMs) > CLOCK_SKEW_MAX_MS)
    .map(({ node, aheadMs }) => ({
      Code: 'clock-wrong',
      Nodes: [nodeName(node)],
      Network: '',
      Problem:
        `its clock is ${Math.round(Math.abs(aheadMs - medianAheadMs) / 1000)} s ` +
        `${aheadMs > medianAheadMs ? 'ahead of' : 'behind'} ` +
        "the others': certificates may not be valid there, and logs are out of order",
      Remedy: 'let it follow a time server: timedatectl set-ntp true, and see timedatectl timesync-status',
    }))
}

/** Reports nodes that did not respond. Without a leader, no node can be queried. */
export function silentNodes(
  answers: readonly { readonly node: Node; readonly error: unknown }[],
): readonly NetworkFinding[] {
  const leaderless = answers.find(({ error }) => hasCode(error, 'no-leader'))
  if (leaderless !== undefined) return [noLeader(leaderless.error, '')]
  return answers.map(({ node, error }) => ({
    Code: 'node-silent',
    Nodes: [nodeName(node)],
    Network: '',
    Problem: `it could not be examined: ${messageOf(error)}`,
    Remedy:
      'look at its daemon (systemctl status shoal, journalctl -u shoal) and at the way to the managers on 2377/tcp',
  }))
}

export function noLeader(error: unknown, node: string): NetworkFinding {
  return {
    Code: 'no-leader',
    Nodes: node === '' ? [] : [node],
    Network: '',
    Problem: `the managers cannot be asked: ${messageOf(error)}`,
    Remedy: 'bring more than half of the managers up; if they are lost, see shoal swarm recover',
  }
}

/** Sorts findings by severity. A blocked or low-MTU path is reported once for all networks, with its smallest MTU. */
export function worstFirst(findings: readonly NetworkFinding[]): readonly NetworkFinding[] {
  const unique = new Map<string, NetworkFinding>()
  for (const finding of findings) {
    const { Code, Nodes, Problem } = finding
    // Each network measures its own figure for the same fault.
    const hasFigure = Code === 'path-narrow' || Code === 'packets-lost'
    const key = `${Code} ${Nodes.join()} ${hasFigure ? Problem.replace(/\d+/, '') : Problem}`
    const known = unique.get(key)
    const keepsEarlier = known !== undefined && known.Problem.localeCompare(Problem, 'en', { numeric: true }) < 0
    unique.set(key, known === undefined ? finding : { ...(keepsEarlier ? known : finding), Network: '' })
  }
  const rank = ({ Code }: NetworkFinding): number => FAULT_CODES.indexOf(Code)
  const nodesOf = ({ Nodes }: NetworkFinding): string => Nodes.join()
  return [...unique.values()].sort(
    (a, b) => rank(a) - rank(b) || b.Nodes.length - a.Nodes.length || (nodesOf(a) < nodesOf(b) ? -1 : 1),
  )
}
