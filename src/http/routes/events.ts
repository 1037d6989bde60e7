import type { EventMessage } from '../../api/engine/engine-json.ts'
import { Channel } from '../../base/async/channel.ts'
import type { Clock } from '../../base/clock.ts'
import { ShoalError } from '../../base/errors.ts'
import { apiTimeMs } from '../convert/api-time.ts'
import { matchesEvent } from '../events/event-filter.ts'
import { parseFilters } from '../convert/filters.ts'
import { isOfCluster, matchesClusterEvent, type ClusterEvents, type Period } from '../task-access/cluster-events.ts'
import type { ApiRequest } from '../server/api-request.ts'
import { isAtLeast } from '../server/api-version.ts'
import { acceptedFormat } from '../server/line-format.ts'
import type { Reply } from '../server/reply.ts'
import { route, type Route } from '../server/route.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** A reader with a longer backlog is disconnected. */
const QUEUE_MAX = 1024

/** Implemented by the engine's EngineEvents. */
export interface EventsBackend {
  subscribe(signal: AbortSignal): AsyncIterable<EventMessage>
  recent(): readonly EventMessage[]
}

/**
 * Merges the host's events and, on a manager, the swarm's. With scope=cluster, adds those of containers on other nodes.
 * @param audit only for readers that ask for type=audit: Docker has no such type
 */
export function eventRoutes(
  local: EventsBackend,
  swarm: EventsBackend,
  clock: Clock,
  cluster?: ClusterEvents,
  audit?: EventsBackend,
): readonly Route[] {
  return [route('GET', '/events', request => events({ local, swarm, clock, cluster, audit }, request))]
}

interface Sources {
  readonly local: EventsBackend
  readonly swarm: EventsBackend
  readonly clock: Clock
  readonly cluster: ClusterEvents | undefined
  readonly audit: EventsBackend | undefined
}

function events(all: Sources, request: ApiRequest): Reply | Promise<Reply> {
  const { query, signal } = request
  const sinceMs = momentOf(query.text('since'), 'since')
  const untilMs = momentOf(query.text('until'), 'until')
  if (sinceMs !== undefined && untilMs !== undefined && sinceMs > untilMs) {
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      `\`since\` time (${query.text('since')}) cannot be after \`until\` time (${query.text('until')})`,
    )
  }
  const filters = parseFilters(query.text('filters'))
  const sources = filters['type']?.includes('audit') === true ? all : { ...all, audit: undefined }
  const isOver = untilMs !== undefined && untilMs <= sources.clock.nowMs()
  const past =
    sinceMs === undefined && !isOver
      ? []
      : recentOf(sources).filter(event => isWithin(event, sinceMs ?? -Infinity, untilMs ?? Infinity))
  const { cluster } = sources
  if (cluster !== undefined && isOfCluster(filters)) {
    const period = { since: query.text('since'), until: query.text('until') }
    return clusterEvents({ ...sources, cluster }, { past, period, untilMs, isOver, filters }, request)
  }
  const stream = isOver ? [] : merged(sources, { untilMs }, signal)
  return linesFor(
    request,
    output(past, stream, event => matchesEvent(event, filters)),
  )
}

async function clusterEvents(
  sources: Sources & { readonly cluster: ClusterEvents },
  asked: {
    readonly past: readonly EventMessage[]
    readonly period: Period
    readonly untilMs: number | undefined
    readonly isOver: boolean
    readonly filters: Filters
  },
  request: ApiRequest,
): Promise<Reply> {
  const { signal } = request
  const { cluster } = sources
  const { past, period, untilMs, isOver, filters } = asked
  await cluster.checkManager(signal)
  const elsewhere = isOver ? await cluster.past(period, signal) : []
  const all = inOrder([...past.map(event => cluster.ofThisNode(event)), ...elsewhere])
  const stream = isOver ? [] : merged(sources, { untilMs, since: period.since }, signal)
  return linesFor(
    request,
    output(all, stream, event => matchesClusterEvent(event, filters)),
  )
}

function linesFor(request: ApiRequest, values: AsyncIterable<EventMessage>): Reply {
  const isOld = !isAtLeast(request.writtenFor, 52)
  return {
    kind: 'lines',
    progress: false,
    format: acceptedFormat(request.header('accept'), isOld ? 'application/json' : 'application/jsonl'),
    values: isOld ? withLegacyFields(values) : values,
  }
}

async function* output(
  past: readonly EventMessage[],
  stream: AsyncIterable<EventMessage> | readonly EventMessage[],
  wanted: (event: EventMessage) => boolean,
): AsyncIterable<EventMessage> {
  for (const event of past) if (wanted(event)) yield event
  for await (const event of stream) if (wanted(event)) yield event
}

/**
 * Merges both sources into one bounded queue, from the call until `untilMs` or the end of the request.
 * @param since if given: also adds events of other nodes after that time
 */
function merged(
  { local, swarm, clock, cluster, audit }: Sources,
  { untilMs, since }: { readonly untilMs: number | undefined; readonly since?: string },
  signal: AbortSignal,
): AsyncIterable<EventMessage> {
  const stop = new AbortController()
  const onAbort = (): void => stop.abort(signal.reason)
  signal.addEventListener('abort', onAbort, { once: true })
  const timer = untilMs === undefined ? undefined : clock.after(untilMs - clock.nowMs(), () => queue.close())
  const queue = new Channel<EventMessage>(QUEUE_MAX, () => {
    timer?.cancel()
    signal.removeEventListener('abort', onAbort)
    stop.abort(new ShoalError('cancelled', 'client-gone', 'the client has stopped reading events'))
  })
  stop.signal.addEventListener('abort', () => queue.close(), { once: true })
  if (cluster === undefined || since === undefined) void pump(queue, local, stop.signal)
  else {
    void pump(queue, local, stop.signal, event => cluster.ofThisNode(event))
    void cluster.follow(queue, since, stop.signal)
  }
  void pump(queue, swarm, stop.signal)
  if (audit !== undefined) void pump(queue, audit, stop.signal)
  return queue
}

/** Never rejects: the end of either source ends the stream. */
async function pump(
  queue: Channel<EventMessage>,
  source: EventsBackend,
  signal: AbortSignal,
  complete = (event: EventMessage): EventMessage => event,
): Promise<void> {
  try {
    for await (const event of source.subscribe(signal)) if (!queue.push(complete(event))) return
    queue.close()
  } catch (error) {
    if (!signal.aborted) queue.fail(error)
  }
}

function recentOf({ local, swarm, audit }: Sources): readonly EventMessage[] {
  return inOrder([...local.recent(), ...swarm.recent(), ...(audit?.recent() ?? [])])
}

function inOrder(events: readonly EventMessage[]): readonly EventMessage[] {
  return events.toSorted((a, b) => (a.timeNano ?? 0) - (b.timeNano ?? 0))
}

function momentOf(text: string, name: string): number | undefined {
  return text === '' || text === '0' ? undefined : apiTimeMs(text, name)
}

function isWithin(event: EventMessage, sinceMs: number, untilMs: number): boolean {
  const atMs = event.timeNano === undefined ? (event.time ?? 0) * 1000 : event.timeNano / 1_000_000
  return atMs >= sinceMs && atMs <= untilMs
}

/**
 * Adds status, id and from for clients of API versions before 1.22, and others that still read them. 1.52 removed them.
 */
async function* withLegacyFields(events: AsyncIterable<EventMessage>): AsyncIterable<unknown> {
  for await (const event of events) {
    if (event.Type !== 'container' && event.Type !== 'image') yield event
    else
      yield {
        status: event.Action,
        id: event.Actor?.ID,
        from: event.Type === 'container' ? event.Actor?.Attributes?.image : undefined,
        ...event,
      }
  }
}
