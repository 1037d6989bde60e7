import type {
  NetworkDiagnosis,
  NetworkExamination,
  NetworkExaminationRequest,
} from '../../api/engine/network-examination.ts'
import type { Network, Node } from '../../api/generated/objects.ts'
import { abortable } from '../../base/async/abort.ts'
import { poll } from '../../base/async/poll.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { withoutMask } from '../../base/ip-address.ts'
import { addressOn } from '../../../manager/dispatcher/build-network-table.ts'
import { isReconnecting, RECONNECT_MS } from '../../../manager/store/node-status.ts'
import type { TaskAccessBackend } from '../../http/task-access/task-access-backend.ts'
import type { ControlBackend } from '../../http/routes/control-backend.ts'
import type { NetworkDoctorBackend } from '../../http/routes/network-doctor.ts'
import { API_VERSION_OF_ALL_NODES, formatApiVersion } from '../../http/server/api-version.ts'
import { forwardRequest } from '../../http/server/forward-request.ts'
import { examineNodes, steadyNodes, steadyTasks } from './examine-nodes.ts'
import {
  nodeFindings,
  nodeName,
  noLeader,
  silentNodes,
  storeFindings,
  worstFirst,
  type AnsweringNode,
} from './node-findings.ts'
import { ownFindings } from './own-findings.ts'
import { pathFindings } from './path-findings.ts'
import { planExamination, servingTasks, type ClusterObjects } from './plan-examination.ts'

/** Timeout for a node to take the request. */
const CONNECT_TIMEOUT_MS = 15_000
/** Timeout for a node's checks, which are slow on a busy node with many containers. */
const RESPONSE_TIMEOUT_MS = 60_000
const NODES_POLL_MS = 500
/** Maximum size of a group of nodes that probe each other, and so may have to run their checks concurrently. */
const GROUP_SIZE_MAX = 200
/** Default port, and the tunnel's overhead per packet. */
const VXLAN_PORT = 4789
const VXLAN_BYTES = 50
const WIREGUARD_PORT = 4788
const WIREGUARD_BYTES = 80

export interface NetworkDoctorDeps {
  readonly control: Pick<ControlBackend, 'get' | 'list'>
  readonly taskAccess: Pick<TaskAccessBackend, 'find' | 'self'>
  /** Runs the network checks of this host. */
  readonly examine: (request: NetworkExaminationRequest, signal: AbortSignal) => Promise<NetworkExamination>
  /** Ids of the swarm's networks on this host. */
  readonly networkIds: () => readonly string[]
  readonly hostname: string
  readonly clock: Clock
}

type Answer =
  | { readonly kind: 'answer'; readonly of: AnsweringNode }
  | { readonly kind: 'older'; readonly node: Node }
  | { readonly kind: 'silent'; readonly node: Node; readonly error: unknown }

/** Runs network checks on all nodes, and analyses their results. */
export class NetworkDoctor implements NetworkDoctorBackend {
  readonly #deps: NetworkDoctorDeps

  constructor(deps: NetworkDoctorDeps) {
    this.#deps = deps
  }

  async diagnose(target: string, signal: AbortSignal): Promise<NetworkDiagnosis> {
    let objects: ClusterObjects
    try {
      await this.#awaitNodes(signal)
      objects = await this.#objects(signal)
    } catch (error) {
      signal.throwIfAborted()
      if (target !== '') throw error
      return this.#diagnoseLocally(error, signal)
    }
    const networks = target === '' ? objects.networks : await this.#networksOf(target, objects, signal)
    const concerned =
      target === ''
        ? objects.nodes
        : objects.nodes.filter(node => networks.some(({ id }) => addressOn(node, id) !== ''))
    const ready = concerned.filter(({ status }) => status?.state === 'ready')
    const answers: Answer[] = []
    for (let at = 0; at < ready.length; at += GROUP_SIZE_MAX) {
      const together = ready.slice(at, at + GROUP_SIZE_MAX)
      const plan = planExamination(objects, together, networks)
      const ask = (node: Node): Promise<Answer> => this.#ask(node, plan.get(node.id) ?? {}, signal)
      answers.push(...(await examineNodes(together, ask, answer => answer.kind === 'silent' || hasLostPaths(answer))))
    }
    const answering = answers.flatMap(answer => (answer.kind === 'answer' ? [answer.of] : []))
    const outdatedNodeNames = answers.flatMap(answer => (answer.kind === 'older' ? [nodeName(answer.node)] : []))
    // If the re-read fails, use the earlier objects: findings matter most when the leader has just been lost.
    const later = answers.some(hasLostPaths) ? await this.#objects(signal).catch(() => objects) : objects
    const steady = { ...later, tasks: steadyTasks(objects.tasks, later.tasks) }
    const findings = [
      ...storeFindings(concerned),
      ...silentNodes(answers.flatMap(answer => (answer.kind === 'silent' ? [answer] : []))),
      ...nodeFindings(answering),
      ...networks.flatMap(network =>
        pathFindings(
          examinedPaths(network, { ...objects, tasks: steady.tasks }, steadyNodes(network, answering, steady)),
        ),
      ),
    ]
    return {
      Findings: worstFirst(findings),
      Notes: [
        ...outdatedNodeNames.map(name => `${name} runs a version before Shoal 0.1.0, which cannot be examined`),
        ...(ready.length > GROUP_SIZE_MAX
          ? [`paths were tried within groups of ${GROUP_SIZE_MAX} nodes; name a network or a service to look closer`]
          : []),
      ],
      Nodes: answering.length,
      Networks: networks.length,
    }
  }

  /** Diagnosis without the managers, from this host's checks alone. */
  async #diagnoseLocally(error: unknown, signal: AbortSignal): Promise<NetworkDiagnosis> {
    const { examine, networkIds, hostname } = this.#deps
    const ids = networkIds()
    const examination = await examine({ Networks: ids.map(ID => ({ ID })) }, signal)
    const isWorker = hasCode(error, 'swarm-worker')
    const isOutsideSwarm = hasCode(error, 'swarm-inactive')
    return {
      Findings: worstFirst([
        ...(isWorker || isOutsideSwarm ? [] : [noLeader(error, hostname)]),
        ...ownFindings(examination, hostname),
      ]),
      Notes: [
        isOutsideSwarm
          ? 'this host is in no swarm: only its own networks were looked at'
          : isWorker
            ? 'this node is no manager and looked only at itself: ask a manager for the whole swarm'
            : 'only this node was looked at',
      ],
      Nodes: 1,
      Networks: ids.length,
    }
  }

  /** Waits for nodes to reconnect. Right after an election, healthy nodes would be reported as missing. */
  async #awaitNodes(signal: AbortSignal): Promise<void> {
    const { control, clock } = this.#deps
    const areBack = async (): Promise<boolean> => !(await control.list('node', {}, signal)).some(isReconnecting)
    await poll(areBack, { clock, signal, intervalMs: NODES_POLL_MS, timeoutMs: RECONNECT_MS })
  }

  async #objects(signal: AbortSignal): Promise<ClusterObjects> {
    const { control } = this.#deps
    const [nodes, networks, services, tasks, [cluster]] = await Promise.all([
      control.list('node', {}, signal),
      control.list('network', {}, signal),
      control.list('service', {}, signal),
      control.list('task', {}, signal),
      control.list('cluster', {}, signal),
    ])
    const byId = [...nodes].sort((a, b) => (a.id < b.id ? -1 : 1))
    return { nodes: byId, networks, services, tasks, cluster }
  }

  /** The network with this name, or the networks of the service. */
  async #networksOf(
    target: string,
    { networks, tasks }: ClusterObjects,
    signal: AbortSignal,
  ): Promise<readonly Network[]> {
    const { control } = this.#deps
    const network = await orMissing(control.get('network', target, signal))
    if (network !== undefined) return [network]
    const service = await orMissing(control.get('service', target, signal))
    if (service === undefined)
      throw new ShoalError('not-found', 'no-such-object', `no network and no service is called ${target}`)
    const ids = new Set([
      ...(service.endpoint?.virtualIps ?? []).map(({ networkId }) => networkId),
      ...tasks.filter(task => task.serviceId === service.id).flatMap(task => task.networks.map(each => each.networkId)),
    ])
    return networks.filter(({ id }) => ids.has(id))
  }

  async #ask(node: Node, request: NetworkExaminationRequest, signal: AbortSignal): Promise<Answer> {
    const { clock, examine } = this.#deps
    const limit = new AbortController()
    const abortAfter = (ms: number): Timer =>
      clock.after(ms, () =>
        limit.abort(new ShoalError('deadline-exceeded', 'node-unreachable', `no answer within ${ms / 1000} s`)),
      )
    let timer = abortAfter(CONNECT_TIMEOUT_MS)
    const either = AbortSignal.any([signal, limit.signal])
    try {
      // This host runs its checks even without a leader.
      const isHere = this.#deps.taskAccess.self()?.nodeId === node.id
      const place = isHere
        ? undefined
        : await abortable(this.#deps.taskAccess.find({ nodeId: node.id }, either), either)
      timer.cancel()
      timer = abortAfter(RESPONSE_TIMEOUT_MS)
      const examination =
        place?.connection === undefined
          ? await examine(request, either)
          : await abortable(requestExamination(place.connection, request), either)
      if (examination === undefined) return { kind: 'older', node }
      return { kind: 'answer', of: { node, examination, aheadMs: examination.TimeMs - clock.nowMs() } }
    } catch (error) {
      signal.throwIfAborted()
      return { kind: 'silent', node, error }
    } finally {
      timer.cancel()
    }
  }
}

function hasLostPaths(answer: Answer): boolean {
  return answer.kind === 'answer' && answer.of.examination.Networks.some(({ Lost }) => Lost.length > 0)
}

/** @returns undefined if the node's build does not support the request */
async function requestExamination(
  connection: Parameters<typeof forwardRequest>[0],
  request: NetworkExaminationRequest,
): Promise<NetworkExamination | undefined> {
  const answer = await forwardRequest(connection, {
    method: 'POST',
    path: `/v${formatApiVersion(API_VERSION_OF_ALL_NODES)}/shoal/network/examine`,
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  })
  if (answer.kind !== 'answer') throw new ShoalError('internal', 'node-unreachable', 'it answered something else')
  let text = ''
  for await (const chunk of answer.stream.setEncoding('utf8') as AsyncIterable<string>) text += chunk
  if (answer.status === 404 && text.includes('page not found')) return undefined
  if (answer.status !== 200) throw new ShoalError('unknown', 'node-unreachable', text.slice(0, 500))
  return JSON.parse(text) as NetworkExamination
}

function examinedPaths(
  network: Network,
  objects: ClusterObjects,
  answering: readonly AnsweringNode[],
): Parameters<typeof pathFindings>[0] {
  return {
    id: network.id,
    name: network.spec?.annotations?.name ?? network.id,
    ...tunnelOf(network, objects),
    tasks: servingTasks(objects, network),
    nodes: answering.flatMap(({ node, examination }) => {
      const address = withoutMask(addressOn(node, network.id))
      const [dataAddress, seenAddress] = [node.description?.dataAddress ?? '', node.status?.addr ?? '']
      return address === ''
        ? []
        : [{ id: node.id, name: nodeName(node), address, dataAddress, seenAddress, examination }]
    }),
  }
}

/** Encrypted networks use WireGuard, on a port of their own. */
function tunnelOf(
  { state }: Network,
  { cluster, nodes }: ClusterObjects,
): Pick<Parameters<typeof pathFindings>[0], 'isEncrypted' | 'tunnelPort' | 'tunnelBytes'> {
  if (state?.options['encrypted'] === undefined)
    return { isEncrypted: false, tunnelPort: cluster?.dataPathPort || VXLAN_PORT, tunnelBytes: VXLAN_BYTES }
  const [key] = nodes.flatMap(({ description }) => description?.encryption?.keys.at(-1) ?? [])
  return { isEncrypted: true, tunnelPort: key?.port ?? WIREGUARD_PORT, tunnelBytes: VXLAN_BYTES + WIREGUARD_BYTES }
}

async function orMissing<T>(found: Promise<T>): Promise<T | undefined> {
  try {
    return await found
  } catch (error) {
    if (error instanceof ShoalError && error.kind === 'not-found') return undefined
    throw error
  }
}
