import { FAULT_CODES, type NetworkFinding } from '../../api/engine/network-examination.ts'
import type { Node } from '../../api/generated/objects.ts'
import { hasCode, messageOf } from '../../base/errors.ts'
import { nodeName } from './node-findings.ts'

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
    const key = `${Code} ${Nodes.join()} ${Code === 'path-narrow' ? Problem.replace(/\d+/, '') : Problem}`
    const known = unique.get(key)
    const isKept = known !== undefined && known.Problem.localeCompare(Problem, 'en', { numeric: true }) < 0
    unique.set(key, known === undefined ? finding : { ...(isKept ? known : finding), Network: '' })
  }
  const rank = ({ Code }: NetworkFinding): number => FAULT_CODES.indexOf(Code)
  const nodesOf = ({ Nodes }: NetworkFinding): string => Nodes.join()
  return [...unique.values()].sort(
    (a, b) => rank(a) - rank(b) || b.Nodes.length - a.Nodes.length || (nodesOf(a) < nodesOf(b) ? -1 : 1),
  )
}
