/** The Ports service of proto/ports.proto: finds the programs from which a change would take a port. */
import { make } from '../src/api/codec/codec.ts'
import { nodeName } from '../src/api/dashboard/rows.ts'
import type { Cluster, Node } from '../src/api/generated/objects.ts'
import type { CheckPortsRequest, PortCheck, TakenPort, TakenPorts } from '../src/api/generated/ports.ts'
import { supports } from '../src/api/swarm/capability.ts'
import { HTTP_PORTS, meshPortsOf } from '../src/api/swarm/host/taken-ports.ts'
import { hasHttpIngress, isIngressNode } from '../src/api/swarm/http/ingress-settings.ts'
import { ShoalError } from '../src/base/errors.ts'
import { familyOf } from '../src/base/ip-address.ts'
import { roleOfToken } from '../src/ca/join-token.ts'
import type { Dispatcher } from './dispatcher/dispatcher.ts'
import type { StoreView } from './store/object-store.ts'

/** Asks only about ports that a node has not taken yet, so most deployments ask no node. */
export async function checkPorts(
  view: StoreView,
  request: CheckPortsRequest,
  dispatcher: Pick<Dispatcher, 'surveyPorts'>,
): Promise<PortCheck> {
  const meshPorts = newMeshPorts(view, request)
  const isRelabelled = request.cluster !== undefined || request.node !== undefined
  if (meshPorts.length === 0 && !isRelabelled) return { conflicts: [], unchecked: [] }
  const asked = view.list('node').flatMap(node => {
    const ports = startsServingHttp(view.cluster(), node, request) ? [...meshPorts, ...HTTP_PORTS] : meshPorts
    return ports.length === 0 ? [] : [{ node, ports, hostname: nodeName(node) }]
  })
  const answers = await dispatcher.surveyPorts(
    new Map(asked.flatMap(({ node, ports }) => (supports(node, 'port-surveys') ? [[node.id, ports]] : []))),
  )
  return {
    conflicts: asked.flatMap(
      ({ node, hostname }) => answers.get(node.id)?.map(conflict => ({ hostname, conflict })) ?? [],
    ),
    unchecked: asked.flatMap(({ node, hostname }) => (answers.has(node.id) ? [] : [hostname])),
  }
}

/** The ports that a new node would take. @throws ShoalError `join-token-needed` (invalid-argument) */
export function listJoinPorts(view: StoreView, token: string): TakenPorts {
  const cluster = view.cluster()
  if (roleOfToken(token, cluster?.rootCa?.joinTokens ?? { worker: '', manager: '' }) === undefined)
    throw new ShoalError(
      'invalid-argument',
      'join-token-needed',
      'A valid join token is necessary to join this cluster',
    )
  return { ports: [...publishedPorts(view), ...(servesHttp(cluster, undefined) ? HTTP_PORTS : [])] }
}

function newMeshPorts(view: StoreView, { services }: CheckPortsRequest): readonly TakenPort[] {
  if (!services.some(({ endpoint }) => endpoint?.ports.length)) return []
  const keyOf = ({ protocol, port }: TakenPort, address: string): string => `${protocol} ${port} ${address}`
  const taken = new Set(publishedPorts(view).map(port => keyOf(port, port.address)))
  const hasIpv6 = hasIpv6Mesh(view)
  return services
    .flatMap(spec => meshPortsOf(spec, hasIpv6))
    .filter(port => !taken.has(keyOf(port, port.address)))
    .filter(port => !taken.has(keyOf(port, familyOf(port.address) === 4 ? '0.0.0.0' : '::')))
}

function publishedPorts(view: StoreView): readonly TakenPort[] {
  const hasIpv6 = hasIpv6Mesh(view)
  return view.list('service').flatMap(({ spec, endpoint }) => meshPortsOf(spec, hasIpv6, endpoint?.ports ?? []))
}

function hasIpv6Mesh(view: StoreView): boolean {
  return view.list('network').some(({ spec, state }) => spec?.ingress === true && state?.ipv6 !== undefined)
}

function startsServingHttp(cluster: Cluster | undefined, node: Node, request: CheckPortsRequest): boolean {
  const nextCluster =
    request.cluster && make('Cluster', { spec: make('ClusterSpec', { annotations: request.cluster }) })
  const nextNode =
    request.nodeId === node.id ? { ...node, spec: make('NodeSpec', { annotations: request.node }) } : node
  return !servesHttp(cluster, node) && servesHttp(nextCluster ?? cluster, nextNode)
}

function servesHttp(cluster: Cluster | undefined, node: Node | undefined): boolean {
  return hasHttpIngress(cluster) && isIngressNode(cluster, node)
}
