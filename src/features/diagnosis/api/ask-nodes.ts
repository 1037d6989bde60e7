import type { Node, Task } from '../../../api/generated/objects.ts'
import { shownVersion, supports, versionNeeded } from '../../../api/swarm/capability.ts'
import type { HostResources } from '../../../api/swarm/load/resource-step.ts'
import { abortable } from '../../../base/async/abort.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { askNode } from '../../../daemon/task-access/ask-node.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { UnreadNode } from '../model.ts'
import { FIGURES_PATH } from '../node/feature.ts'
import { figuresFolder } from '../node/kept-figures.ts'
import { readFigures, type ByAge, type FiguresQuery, type NodeFigures } from '../node/read-figures.ts'
import { addSums, NO_SUMS, totalOf, type ServiceSums, type Total } from '../node/sums.ts'
import type { DiagnosisDeps } from './feature.ts'

const NODE_CONCURRENCY = 16
const TIMEOUT_MS = 10_000

/** The sum of the nodes' figures. Each answer is added as it arrives, so its size does not grow with the cluster. */
export class ClusterFigures {
  /** By service id. */
  readonly recent = new Map<string, ByAge<ServiceSums>>()
  /** By node id, of the nodes with recent tasks of the service. */
  readonly hosts = new Map<string, ByAge<HostResources>>()
  hour: ByAge<Total> = []
  series: ByAge<Total> = []
  /** The tasks of all the time that is kept, and the paths of the last hour. */
  all = NO_SUMS
  /** Why a node's figures are missing, by its id. */
  readonly unread = new Map<string, UnreadNode>()
  readonly #answered = new Set<string>()

  add(nodeId: string, serviceId: string, { recent, host, hour, series, tasks, paths }: NodeFigures): void {
    this.#answered.add(nodeId)
    for (const [id, steps] of Object.entries(recent))
      this.recent.set(id, zip(this.recent.get(id) ?? [], steps, addSums))
    if (recent[serviceId]?.some(step => step?.tasks.some(({ usage }) => usage))) this.hosts.set(nodeId, host)
    this.hour = zip(this.hour, hour, (a, b) => totalOf([a, b]))
    this.series = zip(this.series, series, (a, b) => totalOf([a, b]))
    this.all = addSums(this.all, { tasks, paths })
  }

  /** Whether a task's node has given no figures. */
  lacks({ nodeId }: Task): boolean {
    return nodeId !== '' && !this.#answered.has(nodeId)
  }
}

export async function askNodes(
  nodes: readonly Node[],
  query: FiguresQuery,
  deps: Pick<DiagnosisDeps, 'taskAccess' | 'live' | 'clock'>,
  signal: AbortSignal,
): Promise<ClusterFigures> {
  const figures = new ClusterFigures()
  const limiter = new Limiter(NODE_CONCURRENCY)
  using deadline = new Deadline(deps.clock, TIMEOUT_MS, signal)
  const faultOf = async (node: Node): Promise<string | undefined> => {
    if (node.status?.state !== 'ready' || node.description === undefined) return 'is not ready'
    if (!supports(node, 'diagnosis'))
      return `runs Shoal ${shownVersion(node.description)}, and keeps figures only with ${versionNeeded('diagnosis')}`
    const answer = await ask(node.id, query, deps, deadline.signal).catch(() => undefined)
    if (answer === undefined) return 'did not answer'
    figures.add(node.id, query.serviceId, answer)
    return answer.isIncomplete ? 'had more to count than it can keep' : undefined
  }
  await Promise.all(
    nodes.map(async node => {
      const Reason = await limiter.run(() => faultOf(node))
      if (Reason !== undefined) figures.unread.set(node.id, { Node: hostnameOf(node), Reason })
    }),
  )
  signal.throwIfAborted()
  return figures
}

export function hostnameOf({ id, description }: Node): string {
  return description?.hostname || id
}

async function ask(
  nodeId: string,
  query: FiguresQuery,
  { taskAccess, live, clock }: Pick<DiagnosisDeps, 'taskAccess' | 'live' | 'clock'>,
  signal: AbortSignal,
): Promise<NodeFigures | undefined> {
  signal.throwIfAborted()
  if (taskAccess.self()?.nodeId === nodeId)
    return abortable(readFigures(figuresFolder(live.current.dataRoot), query, clock.nowMs()), signal)
  for await (const answer of askNode<NodeFigures>(taskAccess, nodeId, { path: FIGURES_PATH, body: query }, signal))
    return answer
  return undefined
}

function zip<T>(a: ByAge<T>, b: ByAge<T>, add: (a: T, b: T) => T): ByAge<T> {
  return Array.from({ length: Math.max(a.length, b.length) }, (_, age) => {
    const first = a[age]
    const second = b[age]
    return first && second ? add(first, second) : (first ?? second)
  })
}
