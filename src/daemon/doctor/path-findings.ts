import type {
  FaultCode,
  FirewallDrop,
  LostPath,
  NetworkExamination,
  NetworkFinding,
} from '../../api/engine/network-examination.ts'
import type { ServingTask } from './plan-examination.ts'

/** A node on a network, with its results. */
export interface ExaminedNode {
  readonly id: string
  readonly name: string
  /** Its address on the network. */
  readonly address: string
  /** The node's tunnel endpoint. `seenAddress` is the source address of its connection to the leader. */
  readonly dataAddress: string
  readonly seenAddress: string
  readonly examination: NetworkExamination
}
export interface ExaminedPaths {
  readonly id: string
  readonly name: string
  readonly isEncrypted: boolean
  readonly tunnelPort: number
  /** Overhead of the tunnel per packet. */
  readonly tunnelBytes: number
  readonly nodes: readonly ExaminedNode[]
  readonly tasks: readonly ServingTask[]
}

/** Findings from the probes between nodes, except those that the nodes' own faults explain. Pure. */
export function pathFindings(network: ExaminedPaths): readonly NetworkFinding[] {
  return [blockedPathFindings, lossFindings, mtuFindings, tcpFindings, cutOffTasks].flatMap(find => find(network))
}

/**
 * This node's lost probes of one kind: `all` if an address answered nothing, `some` if it answered a part, `large` if
 * only large packets were lost, `tcp` if only TCP was.
 */
function lostBy(network: ExaminedPaths, node: ExaminedNode, kind: LostPath['Kind']): readonly LostPath[] {
  return (node.examination.Networks.find(({ ID }) => ID === network.id)?.Lost ?? []).filter(({ Kind }) => Kind === kind)
}
/** The addresses of the nodes whose probes reached this node. */
function heardBy(network: ExaminedPaths, node: ExaminedNode): readonly string[] {
  return node.examination.Networks.find(({ ID }) => ID === network.id)?.Heard ?? []
}

/** Broken paths of this kind that neither the nodes' own faults nor a measured loss of packets explain. */
function brokenPaths(network: ExaminedPaths, kind: LostPath['Kind']): readonly BrokenPath<ExaminedNode>[] {
  const byAddress = new Map(network.nodes.map(node => [node.address, node]))
  return network.nodes.flatMap(from =>
    lostBy(network, from, kind).flatMap(({ Address }) => {
      const to = byAddress.get(Address)
      if (to === undefined || (kind !== 'some' && isLossy(network, from, to))) return []
      return isExplained(network, from, to.address) || isExplained(network, to, from.address) ? [] : [{ from, to }]
    }),
  )
}

/** Whether either node has measured a loss of packets to the other. Any probe between them may then fail by chance. */
function isLossy(network: ExaminedPaths, one: ExaminedNode, other: ExaminedNode): boolean {
  return lossPercent(network, { from: one, to: other }) + lossPercent(network, { from: other, to: one }) > 0
}

function lossPercent(network: ExaminedPaths, { from, to }: BrokenPath<ExaminedNode>): number {
  return lostBy(network, from, 'some').find(({ Address }) => Address === to.address)?.LossPercent ?? 0
}

function isExplained({ name }: ExaminedPaths, { examination }: ExaminedNode, address: string): boolean {
  return examination.Faults.some(
    ({ Network, Explains = [] }) =>
      (Network === undefined || Network === name) && (Explains.includes('*') || Explains.includes(address)),
  )
}

/** An ICMP echo needs both directions. The nodes' lists of received probes show which one is broken. */
function blockedPathFindings(network: ExaminedPaths): readonly NetworkFinding[] {
  const breaks = new Map<string, BrokenPath<ExaminedNode>>()
  for (const { from, to } of brokenPaths(network, 'all')) {
    for (const way of [
      { from, to },
      { from: to, to: from },
    ])
      if (!heardBy(network, way.to).includes(way.from.address)) breaks.set(`${way.from.id} ${way.to.id}`, way)
  }
  const drops = (node: ExaminedNode, direction: FirewallDrop['Direction']): readonly FirewallDrop[] =>
    node.examination.Drops.filter(
      ({ Protocol, Port, Direction }) => Protocol === 'udp' && Port === network.tunnelPort && Direction === direction,
    )
  // Blame a node whose firewall drops the port first, then the receiver, then the sender.
  return groupByFaultyNode([...breaks.values()], ({ from, to }, node) =>
    drops(node, node === to ? 'in' : 'out').length > 0 ? 2 : node === to ? 1.5 : from === node ? 1 : 0,
  ).map(({ node, breaks }) => {
    const port = `UDP port ${network.tunnelPort}`
    const [from, to] = [breaks.filter(each => each.to === node), breaks.filter(each => each.from === node)]
    const found = [...(from.length > 0 ? drops(node, 'in') : []), ...(to.length > 0 ? drops(node, 'out') : [])]
    return finding('path-blocked', node, network, {
      Problem:
        from.length > 0 && to.length > 0
          ? `nothing passes between it and ${names(others(breaks, node))} by ${port}`
          : from.length > 0
            ? `packets of ${names(from.map(each => each.from))} to its ${port} do not arrive`
            : `its packets to ${port} of ${names(to.map(each => each.to))} do not arrive`,
      Remedy:
        found.length > 0
          ? found.map(dropRemedy).join('; ')
          : `open ${port} between the nodes: in the firewall of ${node.name}, in security groups, on routers` +
            (from.length > 0 ? natRemedy(network, node) : ''),
    })
  })
}

/**
 * Advice for a node whose data address differs from the one that the leader sees. NAT is only the likely cause: a host
 * with a separate interface for its tunnels looks the same.
 */
function natRemedy({ tunnelPort, isEncrypted }: ExaminedPaths, node: ExaminedNode): string {
  const { name, dataAddress, seenAddress } = node
  if (dataAddress === '' || seenAddress === '' || dataAddress === seenAddress) return ''
  return (
    `. ${name} has the address ${dataAddress}, but connects from ${seenAddress}. If it is behind NAT, ` +
    (isEncrypted ? '' : 'use encrypted networks (--opt encrypted), or ') +
    `forward ${isEncrypted ? 'UDP ports 4787 and 4788' : `UDP port ${tunnelPort}`} to it and join it again with ` +
    `--data-path-addr ${seenAddress}`
  )
}

/** Sorts by name, so that of two equally suspect nodes the same one is blamed on every network. */
function byName(breaks: readonly BrokenPath<ExaminedNode>[]): readonly BrokenPath<ExaminedNode>[] {
  return breaks.toSorted((a, b) => a.from.name.localeCompare(b.from.name))
}

/** The probes show how much is lost, but not where or why, so the remedy says how to find that out. */
function lossFindings(network: ExaminedPaths): readonly NetworkFinding[] {
  return groupByFaultyNode(byName(brokenPaths(network, 'some')), () => 1).map(({ node, breaks }) => {
    const percent = Math.round(breaks.reduce((sum, each) => sum + lossPercent(network, each), 0) / breaks.length)
    const partners = others(breaks, node)
    return finding('packets-lost', node, network, {
      Problem: `about ${percent} % of the pings between it and ${names(partners)} are lost: connections stall`,
      Remedy:
        `find where: on ${node.name}, mtr ${partners[0]?.dataAddress || 'ADDRESS'} shows the loss at each hop, and ` +
        "ip -s link on both ends shows their links' errors and drops",
    })
  })
}

function mtuFindings(network: ExaminedPaths): readonly NetworkFinding[] {
  return groupByFaultyNode(byName(brokenPaths(network, 'large')), () => 1).map(({ node, breaks }) => {
    const sizes = breaks.flatMap(({ from, to }) =>
      lostBy(network, from, 'large').filter(({ Address }) => Address === to.address),
    )
    const passed = Math.min(...sizes.map(({ PassedBytes = 0 }) => PassedBytes)) + network.tunnelBytes
    const wanted = Math.max(...sizes.map(({ WantedBytes = 0 }) => WantedBytes))
    return finding('path-narrow', node, network, {
      Problem:
        `packets of more than ${passed} bytes are lost between it and ${names(others(breaks, node))}: ` +
        'short answers arrive, long ones hang',
      Remedy:
        `raise the MTU on the way to ${wanted + network.tunnelBytes}, or lower that of the link of ${node.name} ` +
        `(ip link set LINK mtu ${passed}, and in its network configuration): all overlay networks follow`,
    })
  })
}

/** Paths on which only TCP fails. Wrong checksums are counted by the receiver, and caused by the sender. */
function tcpFindings(network: ExaminedPaths): readonly NetworkFinding[] {
  const sawWrongChecksums = (node: ExaminedNode): boolean =>
    (node.examination.Networks.find(({ ID }) => ID === network.id)?.WrongChecksums ?? 0) > 0
  const score = ({ from, to }: BrokenPath<ExaminedNode>, node: ExaminedNode): number =>
    sawWrongChecksums(node === from ? to : from) ? 2 : 1
  const withoutOffloading =
    'ethtool -K LINK tx-checksum-ip-generic off, with the interface that leads to the other nodes'
  return groupByFaultyNode(brokenPaths(network, 'tcp'), score).map(({ node, breaks }) => {
    const partners = others(breaks, node)
    if (partners.some(sawWrongChecksums))
      return finding('checksums-wrong', node, network, {
        Problem: `its TCP packets reach ${names(partners)} with wrong checksums and are dropped, while pings pass`,
        Remedy:
          `let the processor compute checksums of tunnelled packets on it: ${withoutOffloading}; ` +
          'and update the driver of the card or of the virtual machine',
      })
    return finding('tcp-blocked', node, network, {
      Problem: `TCP does not pass between it and ${names(partners)}, while pings do; the probes show no cause`,
      Remedy:
        `see on both ends where the packets vanish (tcpdump -nvi any udp port ${network.tunnelPort}), ` +
        `or try whether this helps: ${withoutOffloading}`,
    })
  })
}

/** Tasks that their own node reaches, but another node does not, although the two nodes reach each other. */
function cutOffTasks(network: ExaminedPaths): readonly NetworkFinding[] {
  const broken = brokenPaths(network, 'all')
  const isLost = (by: ExaminedNode, address: string): boolean =>
    lostBy(network, by, 'all').some(({ Address }) => Address === address)
  return network.nodes.flatMap(node => {
    if (lostBy(network, node, 'all').length === 0) return []
    const lost = network.tasks.filter(({ nodeId, address }) => {
      const owner = network.nodes.find(({ id }) => id === nodeId)
      return (
        owner !== undefined &&
        isLost(node, address) &&
        !isLost(owner, address) &&
        !isLossy(network, node, owner) &&
        !isExplained(network, node, address) &&
        !isExplained(network, node, owner.address) &&
        !isExplained(network, owner, node.address) &&
        !broken.some(({ from, to }) => [from, to].includes(node) && [from, to].includes(owner))
      )
    })
    return lost.length === 0
      ? []
      : [
          finding('task-cut-off', node, network, {
            Problem: `it does not reach ${names(lost)}, though it reaches where they run`,
            Remedy:
              'wait a minute, in which old entries of neighbours go; then restart its daemon (systemctl restart shoal)',
          }),
        ]
  })
}

function others(breaks: readonly BrokenPath<ExaminedNode>[], node: ExaminedNode): readonly ExaminedNode[] {
  return [...new Set(breaks.map(({ from, to }) => (from === node ? to : from)))]
}

/** Longer lists are cut to this many names. */
const NAMES_MAX = 5

export function names(nodes: readonly { readonly name: string }[]): string {
  return listed(nodes.map(({ name }) => name))
}

/** "a, b and c", or "a, b, c, d, e and 7 more". */
export function listed(words: readonly string[]): string {
  const all = [...new Set(words)].sort()
  const shown = all.slice(0, NAMES_MAX)
  const rest = all.length - shown.length
  if (rest > 0) return `${shown.join(', ')} and ${rest} more`
  return shown.length < 2 ? shown.join('') : `${shown.slice(0, -1).join(', ')} and ${shown.at(-1) ?? ''}`
}

export function dropRemedy({ Table, Chain, Protocol, Port, Direction }: FirewallDrop): string {
  return (
    `its firewall drops that (table ${Table}, chain ${Chain}): ` +
    `nft insert rule ${Table} ${Chain} ${Protocol} dport ${Port} accept, and in the firewall's own configuration ` +
    `allow ${Port}/${Protocol} ${Direction === 'in' ? 'from' : 'to'} the other nodes`
  )
}

function finding(
  Code: FaultCode,
  node: ExaminedNode,
  network: ExaminedPaths,
  words: Pick<NetworkFinding, 'Problem' | 'Remedy'>,
): NetworkFinding {
  return { Code, Nodes: [node.name], Network: network.name, ...words }
}

interface BrokenPath<Node> {
  readonly from: Node
  readonly to: Node
}

/**
 * Attributes broken paths to as few nodes as possible, the one with the most first.
 * @param score how strongly a broken path indicates a fault of one of its two nodes
 */
function groupByFaultyNode<Node>(
  breaks: readonly BrokenPath<Node>[],
  score: (of: BrokenPath<Node>, node: Node) => number,
): readonly { readonly node: Node; readonly breaks: readonly BrokenPath<Node>[] }[] {
  const groups: { readonly node: Node; readonly breaks: readonly BrokenPath<Node>[] }[] = []
  let left = breaks
  while (left.length > 0) {
    const scores = new Map<Node, number>()
    for (const each of left)
      for (const node of [each.from, each.to]) scores.set(node, (scores.get(node) ?? 0) + score(each, node))
    const [[node] = []] = [...scores].sort(([, a], [, b]) => b - a)
    if (node === undefined) break
    groups.push({ node, breaks: left.filter(({ from, to }) => from === node || to === node) })
    left = left.filter(({ from, to }) => from !== node && to !== node)
  }
  return groups
}
