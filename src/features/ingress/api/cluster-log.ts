import type { Node } from '../../../api/generated/objects.ts'
import { hasHttpIngress, isIngressNode } from '../../../api/swarm/http/ingress-settings.ts'
import { isInScope } from '../../../api/swarm/stack-scope.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { poll } from '../../../base/async/poll.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { control } from '../../../http/convert/rpc-error.ts'
import type { ControlBackend } from '../../../http/routes/control-backend.ts'
import type { ApiRequest } from '../../../http/server/api-request.ts'
import { scopeOf } from '../../../http/server/caller.ts'
import type { Query } from '../../../http/server/query.ts'
import type { Reply } from '../../../http/server/reply.ts'
import { isStatusPattern, LOG_TAIL_MAX, type AccessLogEntry, type AccessLogMessage } from '../model.ts'
import type { NodeIngressLookup, LogRequest } from '../node/node-ingress.ts'
import type { LogPosition } from '../node/proxy/access-log-files.ts'
import type { LogFilter, NodeLogBatch } from '../node/proxy/read-access-log.ts'
import { isAdmin } from './visibility.ts'

const NODE_CONCURRENCY = 32
const NODE_TIMEOUT_MS = 15_000
const BATCH_SIZE = 1_000

/** Maximum nodes for `ingress logs --follow`. Each followed node occupies one of the manager's connections. */
const FOLLOWED_NODES_MAX = 200
/** How long log entries are buffered, so that earlier entries from other nodes can be sorted in. */
const MERGE_DELAY_MS = 400
const BUFFERED_ENTRIES_MAX = 50_000
const RETRY_MS = 2_000
const NODE_LIST_INTERVAL_MS = 5_000

interface LogRouteDeps extends ClusterLogDeps {
  readonly control: Pick<ControlBackend, 'get' | 'list'>
}

/** Answers GET /shoal/ingress/logs. */
export async function accessLogReply(request: ApiRequest, deps: LogRouteDeps): Promise<Reply> {
  const { query, signal } = request
  const { control: backend, clock } = deps
  const filter = { ...parseLogFilter(query), services: await visibleServices(request, deps) }
  const tail = query.text('tail') === 'all' ? undefined : query.integer('tail')
  if (tail !== undefined && (tail < 0 || tail > LOG_TAIL_MAX))
    throw badParameter('tail', `${tail} is not all, or a number up to ${LOG_TAIL_MAX}`)
  const [cluster] = await control(backend.list('cluster', {}, signal))
  if (!hasHttpIngress(cluster))
    throw new ShoalError(
      'failed-precondition',
      'ingress-off',
      'the HTTP ingress is off: turn it on with "shoal swarm update --http-ingress true"',
    )
  const named = await control(Promise.all(query.all('node').map(ref => backend.get('node', ref, signal))))
  const idle = named.find(node => !isIngressNode(cluster, node))
  if (idle !== undefined) throw badParameter('node', `${logNodeOf(idle).name} does not serve the HTTP ingress`)
  const isWanted = (node: Node): boolean =>
    named.length === 0 ? isIngressNode(cluster, node) : named.some(({ id }) => id === node.id)
  const listNodes = async (inner: AbortSignal): Promise<readonly LogNode[]> =>
    (await control(backend.list('node', {}, inner))).filter(isWanted).map(logNodeOf)
  const nodes = await listNodes(signal)
  const follows = query.flag('follow')
  if (follows && nodes.length > FOLLOWED_NODES_MAX)
    throw badParameter('follow', `at most ${FOLLOWED_NODES_MAX} nodes can be followed; choose some with --node`)
  async function* messages(): AsyncIterable<AccessLogMessage> {
    const startMs = clock.nowMs()
    const last = await tailClusterLog(nodes, { ...filter, tail: tail ?? LOG_TAIL_MAX }, deps, signal)
    if (last.isTruncated && tail === undefined)
      yield { Warning: { Message: `only the last ${LOG_TAIL_MAX} requests are shown; --until shows earlier ones` } }
    yield* last.messages
    if (follows) yield* new LogFollower(filter, startMs, { ...deps, listNodes }).follow(nodes, last.positions, signal)
  }
  return { kind: 'lines', values: messages(), progress: false }
}

/** The services whose requests the caller may see; undefined for admins, who also see the dashboard's. */
async function visibleServices(request: ApiRequest, deps: LogRouteDeps): Promise<readonly string[] | undefined> {
  if (isAdmin(request)) return undefined
  const scope = scopeOf(request)
  return (await control(deps.control.list('service', {}, request.signal)))
    .filter(({ spec }) => scope === undefined || isInScope(scope, stackOf(spec?.annotations)))
    .flatMap(({ spec }) => spec?.annotations?.name ?? [])
}

function parseLogFilter(query: Query): LogFilter {
  const statuses = query.all('status')
  const wrong = statuses.find(status => !isStatusPattern(status))
  if (wrong !== undefined) throw badParameter('status', `"${wrong}" is not a status such as 404 or 5xx`)
  const [sinceMs, untilMs] = ['since', 'until'].map(name => {
    const text = query.optional(name)
    if (text !== undefined && !/^-?\d{1,12}(\.\d+)?$/.test(text))
      throw badParameter(name, `"${text}" is not a number of seconds since 1970`)
    return text === undefined ? undefined : Math.round(Number(text) * 1000)
  })
  return { target: query.text('target'), statuses, sinceMs, untilMs }
}

function logNodeOf({ id, description, status }: Node): LogNode {
  return { id, name: description?.hostname || id, state: status?.state ?? 'unknown' }
}

function badParameter(name: string, why: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-parameter', `invalid value for the parameter ${name}: ${why}`)
}

interface LogNode {
  readonly id: string
  readonly name: string
  readonly state: string
}

interface ClusterLogDeps {
  readonly ingressOf: NodeIngressLookup
  readonly clock: Clock
}

interface AccessLogTail {
  /** Warnings first, then log entries in time order. */
  readonly messages: readonly AccessLogMessage[]
  /** The log position reached on each node that could be read, by node id. */
  readonly positions: ReadonlyMap<string, LogPosition>
  /** More requests match than `tail`. */
  readonly isTruncated: boolean
}

/** Reads the last `tail` matching requests across all nodes. Buffers at most twice that many, for any cluster size. */
export async function tailClusterLog(
  nodes: readonly LogNode[],
  { tail, ...filter }: LogFilter & { readonly tail: number },
  deps: ClusterLogDeps,
  signal: AbortSignal,
): Promise<AccessLogTail> {
  const positions = new Map<string, LogPosition>()
  const messages: AccessLogMessage[] = []
  // Newest first.
  let entries: AccessLogEntry[] = []
  /** Cutoff time, set once `tail` entries are collected: older entries cannot be part of the result. */
  let oldest = ''
  const trim = (): void => {
    entries.sort((a, b) => byTime(b, a))
    if (entries.length <= tail) return
    oldest = entries[tail]?.Time ?? ''
    entries = entries.slice(0, tail)
  }
  const read = async (node: LogNode): Promise<void> => {
    const sinceMs = oldest === '' ? filter.sinceMs : Date.parse(oldest)
    let dropped = 0
    // Request one extra entry, to detect truncation.
    for await (const batch of readNodeLog(node, { ...filter, sinceMs, tail: tail + 1 }, deps, signal)) {
      positions.set(node.id, batch.position)
      dropped += batch.dropped
      entries.push(...addNodeToEntries(node, batch))
      if (entries.length > 2 * tail) trim()
      if ((batch.entries.at(-1)?.Time ?? oldest) < oldest) break
    }
    messages.push(...lossWarnings(node, { dropped }))
  }
  const limiter = new Limiter(NODE_CONCURRENCY)
  await Promise.all(
    nodes.map(node =>
      limiter.run(() => read(node)).catch((error: unknown) => messages.push(unreadableLogWarning(node, error))),
    ),
  )
  signal.throwIfAborted()
  trim()
  return { messages: [...messages, ...batchEntries(entries.reverse())], positions, isTruncated: oldest !== '' }
}

/**
 * Streams the access log of one node.
 * @throws ShoalError if the node is not ready or times out
 */
async function* readNodeLog(
  { id, state }: LogNode,
  request: LogRequest,
  { ingressOf, clock }: ClusterLogDeps,
  signal: AbortSignal,
): AsyncIterable<NodeLogBatch> {
  signal.throwIfAborted()
  if (state !== 'ready') throw new Error(`it is ${state}`)
  using deadline = new Deadline(clock, NODE_TIMEOUT_MS, signal)
  for await (const batch of ingressOf(id).log(request, deadline.signal)) {
    deadline.pause()
    yield request.services === undefined ? batch : withoutVisitors(batch, new Set(request.services))
    deadline.restart()
  }
}

/** Hides visitors' addresses. Also applies the filter `services`, which older nodes do not know. */
function withoutVisitors(batch: NodeLogBatch, services: ReadonlySet<string>): NodeLogBatch {
  const entries = batch.entries.filter(({ Service }) => services.has(Service))
  return { ...batch, entries: entries.map(entry => ({ ...entry, Client: '' })) }
}

function addNodeToEntries({ name }: LogNode, { entries }: NodeLogBatch): readonly AccessLogEntry[] {
  return entries.map(({ Time, ...others }) => ({ Time, Node: name, ...others }))
}

function lossWarnings(
  { name }: LogNode,
  { dropped, hasGap }: Pick<NodeLogBatch, 'dropped' | 'hasGap'>,
): readonly AccessLogMessage[] {
  return [
    ...(dropped > 0 ? [`node ${name} was too busy to log ${dropped} request(s)`] : []),
    ...(hasGap === true ? [`node ${name} has removed requests from its log before they were read`] : []),
  ].map(Message => ({ Warning: { Message } }))
}

function unreadableLogWarning({ name }: LogNode, error: unknown): AccessLogMessage {
  return { Warning: { Message: `the log of node ${name} cannot be read: ${messageOf(error)}`, UnreadNode: name } }
}

function* batchEntries(entries: readonly AccessLogEntry[]): Iterable<AccessLogMessage> {
  for (let at = 0; at < entries.length; at += BATCH_SIZE) yield { Entries: entries.slice(at, at + BATCH_SIZE) }
}

function byTime(a: AccessLogEntry, b: AccessLogEntry): number {
  return a.Time < b.Time ? -1 : a.Time > b.Time ? 1 : 0
}

interface LogFollowerDeps extends ClusterLogDeps {
  readonly listNodes: (signal: AbortSignal) => Promise<readonly LogNode[]>
}

/** Follows the access logs of nodes, including nodes that recover or join later, and merges them by time. */
class LogFollower {
  readonly #filter: LogFilter
  readonly #deps: LogFollowerDeps
  readonly #startMs: number
  readonly #followed = new Set<string>()
  readonly #warnings: AccessLogMessage[] = []
  #nodes = new Map<string, LogNode>()
  #buffered: AccessLogEntry[] = []

  /** @param startMs the time from which to show requests of nodes that have no known log position */
  constructor(filter: LogFilter, startMs: number, deps: LogFollowerDeps) {
    this.#filter = filter
    this.#startMs = startMs
    this.#deps = deps
  }

  /**
   * Streams new log entries.
   * @param positions where to resume on each readable node; the caller has already warned about the other nodes
   */
  async *follow(
    nodes: readonly LogNode[],
    positions: ReadonlyMap<string, LogPosition>,
    outer: AbortSignal,
  ): AsyncIterable<AccessLogMessage> {
    const { clock } = this.#deps
    const done = new AbortController()
    const signal = AbortSignal.any([outer, done.signal])
    try {
      this.#nodes = new Map(nodes.map(node => [node.id, node]))
      for (const { id } of nodes) this.#start(id, positions.get(id), !positions.has(id), signal)
      this.#watchNodes(signal).catch(() => undefined)
      for (let isLast = false; !isLast;) {
        const watermark = this.#buffered.reduce((latest, { Time }) => (Time > latest ? Time : latest), '')
        await clock.sleep(MERGE_DELAY_MS, signal)
        isLast = clock.nowMs() > (this.#filter.untilMs ?? Infinity) + 2 * MERGE_DELAY_MS
        const all = this.#buffered.sort(byTime)
        const count = isLast ? all.length : all.findLastIndex(({ Time }) => Time <= watermark) + 1
        this.#buffered = all.slice(count)
        yield* this.#warnings.splice(0)
        yield* batchEntries(all.slice(0, count))
      }
    } finally {
      done.abort()
    }
  }

  async #watchNodes(signal: AbortSignal): Promise<void> {
    for (;;) {
      await this.#deps.clock.sleep(NODE_LIST_INTERVAL_MS, signal)
      // Keep the previous node list while there is no leader.
      const nodes = await this.#deps.listNodes(signal).catch(() => [...this.#nodes.values()])
      this.#nodes = new Map(nodes.map(node => [node.id, node]))
      for (const { id } of nodes) if (!this.#followed.has(id)) this.#start(id, undefined, false, signal)
    }
  }

  #start(id: string, position: LogPosition | undefined, isWarned: boolean, signal: AbortSignal): void {
    this.#followed.add(id)
    // The promise rejects only when the signal aborts.
    this.#followNode(id, position, isWarned, signal).catch(() => undefined)
  }

  async #followNode(
    id: string,
    start: LogPosition | undefined,
    wasWarned: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { clock } = this.#deps
    const sinceMs = start === undefined ? Math.max(this.#startMs, this.#filter.sinceMs ?? 0) : this.#filter.sinceMs
    let [after, isWarned] = [start ?? { file: 0, offset: 0 }, wasWarned]
    for (let node = this.#nodes.get(id); node !== undefined; node = this.#nodes.get(id)) {
      try {
        for await (const batch of readNodeLog(node, { ...this.#filter, sinceMs, tail: 0, after }, this.#deps, signal)) {
          if (isWarned) this.#warnings.push({ Warning: { Message: `the log of node ${node.name} is read again` } })
          isWarned = false
          after = batch.position
          this.#warnings.push(...lossWarnings(node, batch))
          this.#buffered.push(...addNodeToEntries(node, batch))
          // Backpressure: pause for a slow client, and leave unread entries in the node's files.
          await poll(() => this.#buffered.length < BUFFERED_ENTRIES_MAX, { clock, intervalMs: MERGE_DELAY_MS, signal })
        }
      } catch (error) {
        if (!isWarned) this.#warnings.push(unreadableLogWarning(node, error))
        isWarned = true
      }
      await clock.sleep(RETRY_MS, signal)
    }
    this.#followed.delete(id)
  }
}
