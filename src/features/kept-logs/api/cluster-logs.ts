import { byLineTime } from '../../../../agent/engine/log/kept/line-time.ts'
import type { Node } from '../../../api/generated/objects.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import type { FoundLine, LogPurgeResult, LogSearchMessage, LogWarning } from '../model.ts'
import type { NodeLogs } from '../node/node-logs.ts'
import type { LogSearch } from '../node/search/search-logs.ts'

const CONCURRENT_NODES_MAX = 32
const SEARCH_IDLE_TIMEOUT_MS = 15_000
/** Timeout for a purge on one node. Longer than for a search, because a purge sends nothing until it is done. */
const PURGE_TIMEOUT_MS = 60_000
const TAIL_BYTES_MAX = 32 * 1024 ** 2
const MESSAGE_LINES_MAX = 500

interface BufferedNodeStream {
  readonly messages: AsyncIterator<LogSearchMessage>
  /** Buffered lines. Empty after a refill means that the source is exhausted. */
  lines: readonly FoundLine[]
}

export interface ClusterLogDeps {
  readonly logsOf: (nodeId: string) => NodeLogs
  readonly clock: Clock
}

export interface RunningSearch {
  /** Whether any node has a log of these services. */
  readonly hasLogs: boolean
  /** One warning for each node that could not be queried. */
  readonly warnings: readonly LogWarning[]
  readonly messages: AsyncIterable<LogSearchMessage>
}

/**
 * Starts a search on all nodes, since the managers do not know where removed tasks ran. Resolves once every node has
 * responded or failed.
 */
export async function startSearch(
  nodes: readonly Node[],
  search: LogSearch,
  { logsOf, clock }: ClusterLogDeps,
  signal: AbortSignal,
): Promise<RunningSearch> {
  const sources: AsyncIterable<LogSearchMessage>[] = []
  const warnings = await runOnNodesWithWarnings(nodes, async node => {
    const chunks = withIdleTimeout(
      inner => logsOf(node.id).search(search, inner),
      clock,
      SEARCH_IDLE_TIMEOUT_MS,
      signal,
    )
    if ((await chunks.next()).value?.hasLogs !== true) return void (await chunks.return())
    const nodeFields = { Node: nodeNameOf(node), NodeID: node.id }
    async function* messages(): AsyncIterable<LogSearchMessage> {
      try {
        for await (const { lines, problem } of chunks) {
          if (lines !== undefined) yield { Lines: lines.map(line => Object.assign(line, nodeFields)) }
          if (problem !== undefined) yield { Warnings: [nodeWarning(node, 'damaged', problem)] }
        }
      } catch (error) {
        signal.throwIfAborted()
        yield { Warnings: [nodeErrorWarning(node, error)] }
      }
    }
    sources.push(messages())
  })
  signal.throwIfAborted()
  return { hasLogs: sources.length > 0, warnings, messages: mergeByTime(sources) }
}

export async function purgeOnNodes(
  nodes: readonly Node[],
  service: string,
  { logsOf, clock }: ClusterLogDeps,
  signal: AbortSignal,
): Promise<{ readonly hadLogs: boolean; readonly purge: LogPurgeResult }> {
  const sum = { hadLogs: false, bytes: 0, running: 0 }
  const warnings = await runOnNodesWithWarnings(nodes, async ({ id }) => {
    for await (const done of withIdleTimeout(
      inner => logsOf(id).purge(service, inner),
      clock,
      PURGE_TIMEOUT_MS,
      signal,
    )) {
      sum.hadLogs ||= done.hadLogs
      sum.bytes += done.bytes
      sum.running += done.running
    }
  })
  const purge = { Service: service, SpaceReclaimed: sum.bytes, RunningTasks: sum.running, Warnings: warnings }
  return { hadLogs: sum.hadLogs, purge }
}

/** Runs `work` for each node. Returns a warning for each node that is down, too old, or failed. */
async function runOnNodesWithWarnings(
  nodes: readonly Node[],
  work: (node: Node) => Promise<void>,
): Promise<readonly LogWarning[]> {
  const limiter = new Limiter(CONCURRENT_NODES_MAX)
  const outcomes = await Promise.all(
    // A node that has never connected has run no task.
    nodes
      .filter(({ description }) => description !== undefined)
      .map(
        async node =>
          reasonToSkip(node) ?? limiter.run(() => work(node)).catch((error: unknown) => nodeErrorWarning(node, error)),
      ),
  )
  return outcomes.flatMap(outcome => outcome ?? []).sort((a, b) => a.Node.localeCompare(b.Node))
}

function reasonToSkip(node: Node): LogWarning | undefined {
  // Skip only nodes that are down. After an election a node's state is briefly unknown, but it may still respond.
  if (node.status?.state === 'down') return nodeWarning(node, 'down', 'it is down')
  return supports(node, 'log-search') ? undefined : tooOld(node)
}

function tooOld(node: Node): LogWarning {
  return nodeWarning(node, 'too-old', `it needs ${versionNeeded('log-search')}`)
}

function nodeErrorWarning(node: Node, error: unknown): LogWarning {
  return hasCode(error, 'node-too-old') ? tooOld(node) : nodeWarning(node, 'failed', messageOf(error))
}

function nodeWarning(node: Node, Reason: LogWarning['Reason'], why: string): LogWarning {
  const what = Reason === 'damaged' ? 'lines of' : 'no answer from'
  return {
    Message: `${what} node ${nodeNameOf(node)}${Reason === 'damaged' ? ' are missing' : ''}: ${why}`,
    Node: nodeNameOf(node),
    Reason,
  }
}

function nodeNameOf({ id, description }: Node): string {
  return description?.hostname || id
}

/** Fails a stream if the node sends nothing for `limitMs`. Time spent in the consumer does not count. */
async function* withIdleTimeout<T>(
  open: (signal: AbortSignal) => AsyncIterable<T>,
  clock: Clock,
  limitMs: number,
  signal: AbortSignal,
): AsyncGenerator<T, void> {
  using deadline = new Deadline(clock, limitMs, signal)
  for await (const value of open(deadline.signal)) {
    deadline.pause()
    yield value
    deadline.restart()
  }
}

/** Merges streams that are each sorted by time. Buffers one message per stream. */
async function* mergeByTime(all: readonly AsyncIterable<LogSearchMessage>[]): AsyncIterable<LogSearchMessage> {
  let sources = all.map((each): BufferedNodeStream => ({ messages: each[Symbol.asyncIterator](), lines: [] }))
  try {
    for (;;) {
      const Warnings = (await Promise.all(sources.map(refillBuffer))).flat()
      if (Warnings.length > 0) yield { Warnings }
      sources = sources.filter(({ lines }) => lines.length > 0)
      if (sources.length === 0) return
      const complete = sources.map(({ lines }) => lines.at(-1)?.Time ?? '').reduce((a, b) => (a < b ? a : b))
      yield* batchIntoMessages(
        sources.flatMap(source => takeLinesUntil(source, complete)).sort((a, b) => byLineTime(a.Time, b.Time)),
      )
    }
  } finally {
    await Promise.allSettled(sources.map(async ({ messages }) => messages.return?.()))
  }
}

/** Keeps only the last `count` lines of a stream. Warnings are passed through immediately. */
export async function* lastLines(
  messages: AsyncIterable<LogSearchMessage>,
  count: number,
): AsyncIterable<LogSearchMessage> {
  let last: readonly FoundLine[] = []
  let isCut = false
  for await (const { Lines = [], Warnings } of messages) {
    if (Warnings !== undefined) yield { Warnings }
    let bytes = 0
    const all = [...last, ...Lines]
    const wanted = all.slice(Math.max(0, all.length - count))
    last = wanted.slice(wanted.findLastIndex(({ Text }) => (bytes += Text.length) > TAIL_BYTES_MAX) + 1)
    isCut = last.length < count && (isCut || last.length < wanted.length)
  }
  if (isCut) {
    const Message = `the lines are so long that only the last ${last.length} are shown`
    yield { Warnings: [{ Message, Node: '', Reason: 'damaged' }] }
  }
  yield* batchIntoMessages(last)
}

async function refillBuffer(source: BufferedNodeStream): Promise<readonly LogWarning[]> {
  const warnings: LogWarning[] = []
  while (source.lines.length === 0) {
    const next = await source.messages.next()
    if (next.done === true) break
    source.lines = next.value.Lines ?? []
    warnings.push(...(next.value.Warnings ?? []))
  }
  return warnings
}

function takeLinesUntil(source: BufferedNodeStream, until: string): readonly FoundLine[] {
  const { lines } = source
  const count = lines.findLastIndex(({ Time }) => Time <= until) + 1
  source.lines = lines.slice(count)
  return lines.slice(0, count)
}

function* batchIntoMessages(lines: readonly FoundLine[]): Iterable<LogSearchMessage> {
  for (let at = 0; at < lines.length; at += MESSAGE_LINES_MAX) yield { Lines: lines.slice(at, at + MESSAGE_LINES_MAX) }
}
