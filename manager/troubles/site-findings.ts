/** Reports sites that fail the nodes' reachability checks, and an ingress network that stays unencrypted. */
import { nodeName } from '../../src/api/dashboard/rows.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import type { NodeReport, SiteFault } from '../../src/api/generated/troubles.ts'
import { versionNeeded } from '../../src/api/swarm/capability.ts'
import { VERIFY_REMEDY } from '../../src/api/swarm/http/protection.ts'
import { safeError, someNames, troubleId } from '../../src/api/swarm/trouble/new-trouble.ts'
import { awaitedNodes, wantsEncryption } from '../store/ingress-encryption.ts'
import type { StoreView } from '../store/object-store.ts'
import { MINUTE_MS, nodeSubject, SECOND_MS, serviceSubject, type Finding, type DetectionContext } from './finding.ts'

/** Longer than the nodes' check interval, so that a fault must be seen twice. */
const GRACE_MS = 45 * SECOND_MS

export function siteFindings({ view }: DetectionContext, reports: ReadonlyMap<string, NodeReport>): readonly Finding[] {
  const findings = [...encryptionFindings(view)]
  const byService = new Map<string, { readonly fault: SiteFault; readonly nodes: Set<Node> }>()
  for (const [nodeId, { sites }] of reports) {
    const node = view.get('node', nodeId)
    if (sites === undefined || node === undefined) continue
    if (sites.problem !== '') findings.push(ingressUnreachableFinding(node, sites.problem))
    for (const fault of sites.faults)
      byService.set(fault.serviceId, {
        fault,
        nodes: (byService.get(fault.serviceId)?.nodes ?? new Set<Node>()).add(node),
      })
  }
  for (const [serviceId, { fault, nodes }] of byService) {
    const service = view.get('service', serviceId)
    if (service === undefined) continue
    const subject = serviceSubject(service)
    findings.push({
      ...{ kind: 'route-broken', key: `${serviceId}/tasks`, subject, graceMs: GRACE_MS, isCritical: true },
      causedBy: [troubleId('replicas-missing', serviceId), troubleId('crash-loop', serviceId)],
      title: `Visitors cannot reach ${subject.name}`,
      ...explain(fault, [...nodes]),
    })
  }
  return findings
}

function explain({ fault, port }: SiteFault, nodes: readonly Node[]): Pick<Finding, 'cause' | 'remedy'> {
  if (fault === 'unreachable')
    return {
      cause: `Its tasks do not answer ${someNames(nodes.map(nodeName).sort())} on port ${port}.`,
      remedy: 'Run "shoal network doctor".',
    }
  if (fault === 'untrusted')
    return {
      cause: 'The ingress cannot verify the certificate of its tasks.',
      remedy: `If it is valid, ${VERIFY_REMEDY}.`,
    }
  const remedy = '"shoal ingress check" names the label to change.'
  if (fault === 'refuses') return { cause: `Its tasks refuse connections on port ${port}.`, remedy }
  return {
    cause: `Its tasks speak another protocol on port ${port} than its route expects.`,
    remedy,
  }
}

function ingressUnreachableFinding(node: Node, problem: string): Finding {
  return {
    ...{
      kind: 'ingress-down',
      key: `${node.id}/path`,
      subject: nodeSubject(node),
      graceMs: GRACE_MS,
      isCritical: true,
    },
    title: `Visitors cannot reach the sites through ${nodeName(node)}`,
    cause: safeError(problem),
    remedy: 'Run "shoal network doctor".',
  }
}

function encryptionFindings(view: StoreView): readonly Finding[] {
  const network = wantsEncryption(view) ? view.list('network').find(({ spec }) => spec?.ingress) : undefined
  if (network?.state === undefined || 'encrypted' in network.state.options) return []
  const names = someNames(awaitedNodes(view, network).map(nodeName).sort())
  return [
    {
      ...{ kind: 'ingress-unencrypted', key: network.id, graceMs: 2 * MINUTE_MS },
      subject: { type: 'cluster', id: view.cluster()?.id ?? '', name: '' },
      title: 'The ingress network is not encrypted yet',
      ...(network.state.encryptionStep === undefined
        ? {
            cause: `These nodes cannot encrypt it: ${names}.`,
            remedy: `They need ${versionNeeded('ingress-changes')}, and WireGuard in their kernel.`,
          }
        : {
            cause: `These nodes have no WireGuard session with some other node: ${names}.`,
            remedy: 'Open UDP ports 4787 and 4788 between the nodes, and remove nodes that are gone.',
          }),
    },
  ]
}
