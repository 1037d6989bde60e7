import type { Node } from '../../../api/generated/objects.ts'
import { isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import {
  routesOfHost,
  type IngressStatus,
  type IngressCheckReport,
  type IngressProblem,
  type IngressRoute,
  type IngressRouteState,
} from '../model.ts'
import type { NodeIngressLookup, ListeningSocket } from '../node/node-ingress.ts'
import { allTasksRefuse, probeProblems, formatNameList, type RouteProbe } from './probe-problems.ts'
import type { IngressObjects } from './status.ts'

/** Maximum requests per check. If routes times nodes exceeds this, each route is probed from only some nodes. */
const PROBES_PER_CHECK_MAX = 5_000
const CHECK_TIMEOUT_MS = 60_000
const NODE_CONCURRENCY = 64
/** Maximum wait for a node's next probe result, which takes one request plus connections to the route's tasks. */
const NODE_TIMEOUT_MS = 30_000
/** How long `ingress ls` and `ingress inspect` wait for the detection of closed ports. */
const CLOSED_PORT_CHECK_TIMEOUT_MS = 2_000
/** Maximum number of services for which a task's listening ports are looked up. */
const PORT_LOOKUPS_MAX = 64
const PORT_LOOKUP_TIMEOUT_MS = 5_000
/** Replaces the `*` of a wildcard host in the probed URL. */
const WILDCARD_SUBSTITUTE = 'shoal-check'
const NOT_SERVED: readonly IngressRouteState[] = ['off', 'conflict', 'standby', 'no task']

export interface CheckDeps {
  readonly ingressOf: NodeIngressLookup
  /** The id of the local node. */
  readonly selfId: string | undefined
  readonly clock: Clock
}

/** Probes the routes of `host` (all routes if empty) from the ingress nodes, and adds the results to the status. */
export async function checkRoutes(
  ingress: IngressStatus,
  objects: IngressObjects,
  host: string,
  deps: CheckDeps,
  signal: AbortSignal,
): Promise<IngressCheckReport> {
  if (!ingress.IsOn) return { ...ingress, Answers: [] }
  const routes = (host === '' ? ingress.Routes : routesOfHost(ingress.Routes, host)).filter(canBeProbed)
  const nodes = servingNodes(objects)
  const shares = distributeRoutes(routes, nodes.length)
  const probes: RouteProbe[] = []
  const failures = new Map<Node, unknown>()
  const limiter = new Limiter(NODE_CONCURRENCY)
  using deadline = new Deadline(deps.clock, CHECK_TIMEOUT_MS, signal)
  await Promise.all(
    nodes.map((node, turn) =>
      limiter.run(async () => {
        const asked = { routes: shares[turn] ?? [], host, turn, connectsOnly: false }
        try {
          for await (const probe of probeFromNode(node, asked, deps, deadline.signal)) probes.push(probe)
        } catch (error) {
          if (!deadline.hasExpired) failures.set(node, error)
        }
      }),
    ),
  )
  signal.throwIfAborted()
  probes.sort((a, b) => a.answer.URL.localeCompare(b.answer.URL) || a.answer.Node.localeCompare(b.answer.Node))
  const listeners = await lookUpListeners(probes, deps, signal)
  const planned = shares.reduce((sum, share) => sum + share.length, 0)
  return {
    ...withClosedPorts(ingress, probes),
    Problems: [
      ...ingress.Problems,
      ...nodeProblems(objects, failures),
      ...probeProblems(probes, { services: objects.services, listeners }),
      ...incompleteCheckProblems({
        all: routes.length * nodes.length,
        planned,
        made: probes.length,
        timedOut: deadline.hasExpired,
      }),
    ],
    Answers: probes.map(({ answer }) => answer),
  }
}

/**
 * Marks routes whose tasks refuse connections, as seen from one node. Gives up quickly, and leaves slower diagnoses to
 * `ingress check`.
 */
export async function findClosedPorts(
  ingress: IngressStatus,
  objects: IngressObjects,
  deps: CheckDeps,
  signal: AbortSignal,
): Promise<IngressStatus> {
  const nodes = servingNodes(objects)
  const node = nodes.find(({ id }) => id === deps.selfId) ?? nodes[0]
  const routes = ingress.Routes.filter(canBeProbed).slice(0, PROBES_PER_CHECK_MAX)
  if (node === undefined || routes.length === 0) return ingress
  const probes: RouteProbe[] = []
  using deadline = new Deadline(deps.clock, CLOSED_PORT_CHECK_TIMEOUT_MS, signal)
  try {
    for await (const probe of probeFromNode(
      node,
      { routes, host: '', turn: 0, connectsOnly: true },
      deps,
      deadline.signal,
    ))
      if (allTasksRefuse(probe)) probes.push(probe)
  } catch {
    signal.throwIfAborted()
  }
  const problems = probeProblems(probes, { services: objects.services, listeners: new Map() })
  return { ...withClosedPorts(ingress, probes), Problems: [...ingress.Problems, ...problems] }
}

/**
 * Assigns routes to the nodes that probe them. Each node gets all routes if the request limit allows, and otherwise a
 * rotating subset, so that every node and route is covered.
 */
function distributeRoutes<T>(routes: readonly T[], nodes: number): readonly (readonly T[])[] {
  const each = Math.min(routes.length, Math.max(1, Math.floor(PROBES_PER_CHECK_MAX / nodes)))
  return Array.from({ length: nodes }, (_, node) => {
    const start = (node * each) % Math.max(1, routes.length)
    const first = routes.slice(start, start + each)
    return [...first, ...routes.slice(0, each - first.length)]
  })
}

async function* probeFromNode(
  node: Node,
  {
    routes,
    host,
    ...request
  }: { readonly routes: readonly IngressRoute[]; host: string; turn: number; connectsOnly: boolean },
  { ingressOf, clock }: CheckDeps,
  signal: AbortSignal,
): AsyncIterable<RouteProbe> {
  signal.throwIfAborted()
  const probed = routes.map(route => ({
    url: probeUrlOf(route, host),
    service: route.Service,
    port: route.Port,
    protocol: route.Protocol,
  }))
  using deadline = new Deadline(clock, NODE_TIMEOUT_MS, signal)
  for await (const { index, ...result } of ingressOf(node.id).probe({ ...request, routes: probed }, deadline.signal)) {
    deadline.restart()
    const [route, URL = ''] = [routes[index], probed[index]?.url]
    if (route !== undefined) yield { route, answer: { Node: nodeNameOf(node), URL, Service: route.Service, ...result } }
  }
}

function probeUrlOf({ Host, Path, TLS, State }: IngressRoute, asked: string): string {
  const hasCertificate = TLS !== 'off' && ['ready', 'maintenance', 'expired', 'not yet valid', 'closed'].includes(State)
  const label = /^[a-z0-9_-]+(?=\.)/.exec(asked.toLowerCase())?.[0] ?? WILDCARD_SUBSTITUTE
  const host = Host.includes(':') && !Host.startsWith('[') ? `[${Host}]` : Host.replace('*', label)
  return `${hasCertificate ? 'https' : 'http'}://${host}${Path.replace(/[?#]/g, encodeURIComponent)}`
}

/** Whether a route is served and can be probed. Excludes the few host names that are invalid in a URL. */
function canBeProbed(route: IngressRoute): boolean {
  return !NOT_SERVED.includes(route.State) && URL.canParse(probeUrlOf(route, ''))
}

/** The ingress nodes to probe from. Skips nodes that report an ingress problem, which is already listed. */
function servingNodes({ nodes, cluster }: IngressObjects): readonly Node[] {
  return nodes.filter(
    node => isIngressNode(cluster, node) && node.status?.state === 'ready' && !node.description?.httpProblem,
  )
}

function withClosedPorts(ingress: IngressStatus, probes: readonly RouteProbe[]): IngressStatus {
  const closed = new Set(probes.filter(allTasksRefuse).map(({ route }) => route))
  const marked = (route: IngressRoute): IngressRoute =>
    closed.has(route) && route.State === 'ready' ? { ...route, State: 'port closed' } : route
  return { ...ingress, Routes: ingress.Routes.map(marked) }
}

/** For each service with tasks that refuse connections, fetches the listening sockets of one such task. */
async function lookUpListeners(
  probes: readonly RouteProbe[],
  { ingressOf, clock }: CheckDeps,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, readonly ListeningSocket[]>> {
  const refusing = probes.flatMap(({ answer: { Service, FaultyTasks } }) =>
    FaultyTasks.filter(({ Fault }) => Fault === 'refuses').map(task => [Service, task] as const),
  )
  const found = await Promise.allSettled(
    [...new Map(refusing)].slice(0, PORT_LOOKUPS_MAX).map(async ([service, { NodeID, Name }]) => {
      using deadline = new Deadline(clock, PORT_LOOKUP_TIMEOUT_MS, signal)
      return [service, await ingressOf(NodeID).listeners(Name, deadline.signal)] as const
    }),
  )
  return new Map(found.flatMap(result => (result.status === 'fulfilled' ? [result.value] : [])))
}

function nodeProblems({ nodes, cluster }: IngressObjects, failures: ReadonlyMap<Node, unknown>): IngressProblem[] {
  const down = nodes.filter(node => isIngressNode(cluster, node) && node.status?.state !== 'ready').map(nodeNameOf)
  const older = [...failures].filter(([, error]) => hasCode(error, 'node-too-old')).map(([node]) => nodeNameOf(node))
  const unreachable = [...failures].filter(([, error]) => !hasCode(error, 'node-too-old'))
  const problem = (names: readonly string[], Level: IngressProblem['Level'], text: string, Remedy: string) =>
    names.length === 0
      ? []
      : [{ Level, Message: `no request was made through ${formatNameList(names)}: ${text}`, Remedy }]
  return [
    ...problem(down, 'error', 'the node is down', 'start it, or take it out of DNS and remove it: shoal node rm NODE'),
    ...problem(
      unreachable.map(([node]) => nodeNameOf(node)),
      'error',
      `the node does not answer (${messageOf(unreachable[0]?.[1])})`,
      'check again in some seconds; then see "shoal node ls" and the log of its daemon',
    ),
    ...problem(older, 'hint', 'the node runs Shoal 0.1.0', 'upgrade it'),
  ]
}

function incompleteCheckProblems({
  all,
  planned,
  made,
  timedOut,
}: {
  all: number
  planned: number
  made: number
  timedOut: boolean
}) {
  if (!timedOut && planned === all) return []
  const why = timedOut ? `in ${CHECK_TIMEOUT_MS / 1000} s` : `(a check makes at most ${PROBES_PER_CHECK_MAX})`
  const problem: IngressProblem = {
    Level: timedOut ? 'error' : 'hint',
    Message: `only ${made} of ${all} requests, one for each route and node, were made ${why}`,
    Remedy: 'check single names: shoal ingress check HOST',
  }
  return [problem]
}

function nodeNameOf({ id, description }: Node): string {
  return description?.hostname || id
}
