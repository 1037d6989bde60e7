import type { LostPath, NetworkExamination, NetworkFinding } from '../../api/engine/network-examination.ts'
import { listed } from './path-findings.ts'

/**
 * Findings of a single node about itself and its paths to others. Pure. Ignores hosts that do not respond at all,
 * because they may be switched off.
 */
export function ownFindings(examination: NetworkExamination, name: string): readonly NetworkFinding[] {
  const { Faults, ClosedManagers, Networks } = examination
  // The hosts to which probes were lost: `all` of them, `some`, only `large` packets, or only `tcp`.
  const hosts = (kind: LostPath['Kind']): readonly string[] => [
    ...new Set(
      Networks.flatMap(({ Lost }) =>
        Lost.flatMap(({ Kind, Host, IsHostUp }) =>
          Kind === kind && Host !== undefined && (Kind !== 'all' || IsHostUp === true) ? [Host] : [],
        ),
      ),
    ),
  ]
  const blockedManagers = ClosedManagers.filter(({ Reason, IsHostUp }) => Reason === 'silent' && IsHostUp)
  const lossy = hosts('some')
  // On a path that loses packets, any other probe may have failed by chance.
  const steady = (kind: LostPath['Kind']): readonly string[] => hosts(kind).filter(host => !lossy.includes(host))
  const [blocked, lowMtu, withoutTcp] = [steady('all'), steady('large'), steady('tcp')]
  const isExplained = Faults.some(({ Explains = [] }) => Explains.length > 0)
  const finding = (Code: NetworkFinding['Code'], Problem: string, Remedy: string): NetworkFinding => ({
    Code,
    Nodes: [name],
    Network: '',
    Problem,
    Remedy,
  })
  return [
    ...(blockedManagers.length === 0
      ? []
      : [
          finding(
            'manager-closed',
            `it cannot connect to the managers at ${listed(blockedManagers.map(({ Address }) => Address))}`,
            'open their TCP port for all nodes',
          ),
        ]),
    ...(blocked.length === 0 || isExplained
      ? []
      : [
          finding(
            'path-blocked',
            `containers here and on ${listed(blocked)} do not reach each other, though the hosts do`,
            "open the swarm's data path port (4789/udp unless it says otherwise) between them, in both directions",
          ),
        ]),
    ...(lossy.length === 0
      ? []
      : [
          finding(
            'packets-lost',
            `some packets between containers here and on ${listed(lossy)} are lost`,
            'shoal network doctor on a manager says how many, and mtr to that host shows where',
          ),
        ]),
    ...(lowMtu.length === 0
      ? []
      : [
          finding(
            'path-narrow',
            `long packets between containers here and on ${listed(lowMtu)} are lost`,
            'raise the MTU on the way; shoal network doctor on a manager says what passes',
          ),
        ]),
    ...(withoutTcp.length === 0
      ? []
      : [
          finding(
            Networks.some(({ WrongChecksums }) => WrongChecksums > 0) ? 'checksums-wrong' : 'tcp-blocked',
            `TCP does not pass between containers here and on ${listed(withoutTcp)}, while pings do`,
            'shoal network doctor on a manager compares what both ends have seen',
          ),
        ]),
    ...Faults.map(({ Code, Network = '', Problem, Remedy }) => ({ Code, Nodes: [name], Network, Problem, Remedy })),
  ]
}
