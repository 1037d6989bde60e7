import type { LogPosition } from '../node/proxy/access-log-files.ts'
import type { LogFilter, NodeLogPart } from '../node/proxy/read-access-log.ts'
import type { AccessLogEntry, AccessLogMessage } from '../model/ingress-log-json.ts'
import type { Clock } from '../../../base/clock.ts'
import { messageOf } from '../../../base/errors.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { LogRequest } from '../node/node-ingress.ts'
import type { IngressOf } from './remote-ingress.ts'

const NODES_AT_ONCE = 32
const NODE_TIMEOUT_MS = 15_000
const ENTRIES_AT_ONCE = 1_000

export interface LogNode {
  readonly id: string
  readonly name: string
  readonly state: string
}

export interface ClusterLogParts {
  readonly ingressOf: IngressOf
  readonly clock: Clock
}

export interface LastRequests {
  /** The warnings, and then the entries by time. */
  readonly messages: readonly AccessLogMessage[]
  /** Of the nodes that were read, by id. */
  readonly positions: ReadonlyMap<string, LogPosition>
  /** More requests match than `tail`. */
  readonly isCut: boolean
}

/** The last matching requests of all nodes. It holds twice `tail` of them at most, however many nodes there are. */
export async function lastOfNodes(
  nodes: readonly LogNode[],
  { tail, ...filter }: LogFilter & { readonly tail: number },
  parts: ClusterLogParts,
  signal: AbortSignal,
): Promise<LastRequests> {
  const positions = new Map<string, LogPosition>()
  const messages: AccessLogMessage[] = []
  // Newest first.
  let entries: AccessLogEntry[] = []
  /** Once the tail is full, nothing older gets into it. */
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
    // One more shows whether there are more.
    for await (const part of partsOf(node, { ...filter, sinceMs, tail: tail + 1 }, parts, signal)) {
      positions.set(node.id, part.position)
      dropped += part.dropped
      entries.push(...entriesOf(node, part))
      if (entries.length > 2 * tail) trim()
      if ((part.entries.at(-1)?.Time ?? oldest) < oldest) break
    }
    messages.push(...lossesOf(node, { dropped }))
  }
  const limiter = new Limiter(NODES_AT_ONCE)
  await Promise.all(
    nodes.map(node => limiter.run(() => read(node)).catch((error: unknown) => messages.push(unread(node, error)))),
  )
  signal.throwIfAborted()
  trim()
  return { messages: [...messages, ...inMessages(entries.reverse())], positions, isCut: oldest !== '' }
}

/** @throws ShoalError when the node is not ready, or is silent for too long */
export async function* partsOf(
  { id, state }: LogNode,
  request: LogRequest,
  { ingressOf, clock }: ClusterLogParts,
  signal: AbortSignal,
): AsyncIterable<NodeLogPart> {
  signal.throwIfAborted()
  if (state !== 'ready') throw new Error(`it is ${state}`)
  using deadline = new Deadline(clock, NODE_TIMEOUT_MS, signal)
  for await (const part of ingressOf(id).log(request, deadline.signal)) {
    deadline.pause()
    yield part
    deadline.restart()
  }
}

export function entriesOf({ name }: LogNode, { entries }: NodeLogPart): readonly AccessLogEntry[] {
  return entries.map(({ Time, ...others }) => ({ Time, Node: name, ...others }))
}

export function lossesOf(
  { name }: LogNode,
  { dropped, hasGap }: Pick<NodeLogPart, 'dropped' | 'hasGap'>,
): readonly AccessLogMessage[] {
  return [
    ...(dropped > 0 ? [`node ${name} was too busy to log ${dropped} request(s)`] : []),
    ...(hasGap === true ? [`node ${name} has removed requests from its log before they were read`] : []),
  ].map(Message => ({ Warning: { Message } }))
}

export function unread({ name }: LogNode, error: unknown): AccessLogMessage {
  return { Warning: { Message: `the log of node ${name} cannot be read: ${messageOf(error)}`, UnreadNode: name } }
}

export function* inMessages(entries: readonly AccessLogEntry[]): Iterable<AccessLogMessage> {
  for (let at = 0; at < entries.length; at += ENTRIES_AT_ONCE)
    yield { Entries: entries.slice(at, at + ENTRIES_AT_ONCE) }
}

export function byTime(a: AccessLogEntry, b: AccessLogEntry): number {
  return a.Time < b.Time ? -1 : a.Time > b.Time ? 1 : 0
}
