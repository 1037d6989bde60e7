import type { EventMessage } from '../../api/engine/engine-json.ts'
import type { Channel } from '../../base/async/channel.ts'
import type { Clock } from '../../base/clock.ts'
import { matchesEvent } from '../events/event-filter.ts'
import type { ControlBackend } from '../routes/control-backend.ts'
import { API_VERSION_OF_ALL_NODES, formatApiVersion } from '../server/api-version.ts'
import { forwardRequest } from '../server/forward-request.ts'
import type { TaskAccessBackend } from './task-access-backend.ts'
import type { Filters } from '../../api/engine/filters.ts'

/** How often to check for nodes that joined or returned. */
const NODES_POLL_MS = 2_000

/** Parameters of GET /events; empty: none. */
export interface Period {
  readonly since: string
  readonly until: string
}

/** Events of task containers on all other nodes, each with its node's id and name (D-862). */
export class ClusterEvents {
  readonly #taskAccess: TaskAccessBackend
  readonly #control: Pick<ControlBackend, 'list'>
  readonly #clock: Clock

  constructor(parts: {
    readonly taskAccess: TaskAccessBackend
    readonly control: Pick<ControlBackend, 'list'>
    readonly clock: Clock
  }) {
    this.#taskAccess = parts.taskAccess
    this.#control = parts.control
    this.#clock = parts.clock
  }

  /** @throws ShoalError `swarm-…` (unavailable) when no manager can list the nodes */
  async checkManager(signal: AbortSignal): Promise<void> {
    await this.#otherNodes(signal)
  }

  /** Adds this node's id and name to a container event. */
  ofThisNode(event: EventMessage): EventMessage {
    const self = this.#taskAccess.self()
    return event.Type === 'container' && self !== undefined ? withNodeAttributes(event, self) : event
  }

  /** Events of a past period, from the nodes that respond and still have them. */
  async past(period: Period, signal: AbortSignal): Promise<readonly EventMessage[]> {
    const events: EventMessage[] = []
    const ask = async (nodeId: string): Promise<void> => {
      for await (const event of this.#read(nodeId, period, signal)) events.push(event)
    }
    await Promise.allSettled((await this.#otherNodes(signal)).map(ask))
    return events
  }

  /** Puts events into the queue until the signal aborts. Follows nodes that join, leave and return. Never rejects. */
  async follow(queue: Channel<EventMessage>, since: string, signal: AbortSignal): Promise<void> {
    const followed = new Set<string>()
    const last = new Map<string, number>()
    const followNode = async (nodeId: string): Promise<void> => {
      followed.add(nodeId)
      const seen = last.get(nodeId)
      const period = { since: seen === undefined ? since : String(seen / 1e9), until: '' }
      try {
        for await (const event of this.#read(nodeId, period, signal)) {
          const nanos = event.timeNano ?? 0
          if (nanos <= (seen ?? -1)) continue
          last.set(nodeId, nanos)
          queue.push(event)
        }
      } catch {
        // The next poll reconnects, and resumes after the last event.
      }
      followed.delete(nodeId)
    }
    while (!signal.aborted) {
      // Without a leader the nodes cannot be listed; connections to known nodes continue.
      const nodeIds = await this.#otherNodes(signal).catch(() => [])
      for (const nodeId of nodeIds) if (!followed.has(nodeId)) void followNode(nodeId)
      await this.#clock.sleep(NODES_POLL_MS, signal).catch(() => undefined)
    }
  }

  async #otherNodes(signal: AbortSignal): Promise<readonly string[]> {
    const self = this.#taskAccess.self()?.nodeId
    const nodes = await this.#control.list('node', {}, signal)
    return nodes.filter(({ id, status }) => id !== self && status?.state === 'ready').map(({ id }) => id)
  }

  async *#read(nodeId: string, { since, until }: Period, signal: AbortSignal): AsyncIterable<EventMessage> {
    const place = await this.#taskAccess.find({ nodeId }, signal)
    if (place?.connection === undefined) return
    const query = new URLSearchParams({ since, until }).toString()
    const answer = await forwardRequest(place.connection, {
      method: 'GET',
      path: `/v${formatApiVersion(API_VERSION_OF_ALL_NODES)}/events?${query}`,
      headers: {},
      body: undefined,
    })
    if (answer.kind !== 'answer' || answer.status !== 200) return void answer.stream.destroy()
    let rest = ''
    for await (const text of answer.stream.setEncoding('utf8') as AsyncIterable<string>) {
      const lines = (rest + text).split('\n')
      rest = lines.pop() ?? ''
      for (const line of lines)
        yield withNodeAttributes(plainEvent(JSON.parse(line) as Parameters<typeof plainEvent>[0]), place)
    }
  }
}

/** Drops the fields that API 1.52 removed, because the reader may use either version. */
function plainEvent(event: EventMessage & Readonly<Record<string, unknown>>): EventMessage {
  const { status: _status, id: _id, from: _from, ...plain } = event
  return plain
}

function withNodeAttributes(
  event: EventMessage,
  { nodeId, hostname }: { readonly nodeId: string; readonly hostname: string },
): EventMessage {
  const Attributes = { ...event.Actor?.Attributes, 'node.id': nodeId, 'node.name': hostname }
  return { ...event, Actor: { ...event.Actor, Attributes } }
}

/** Whether a reader requests events of all nodes: --filter scope=cluster, which matches nothing in Docker. */
export function isOfCluster(filters: Filters): boolean {
  return filters['scope']?.includes('cluster') === true
}

/** Like matchesEvent(), for events of all nodes: ignores the scope, and `node` also matches the node of the event. */
export function matchesClusterEvent(event: EventMessage, filters: Filters): boolean {
  const { scope: _, node = [], ...rest } = filters
  const attributes = event.Actor?.Attributes ?? {}
  const isOfNode = node.some(value => attributes['node.name'] === value || attributes['node.id']?.startsWith(value))
  return matchesEvent(event, isOfNode ? rest : { ...rest, node })
}
