import type { LogSearch } from '../node/search/search-logs.ts'
import type { LogPurge, LogSearchMessage, LogWarning } from '../model.ts'
import { supports, versionNeeded } from '../../../api/swarm/capability.ts'
import type { Node } from '../../../api/generated/objects.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { Deadline } from '../../../daemon/task-access/deadline.ts'
import { mergeByTime } from './merge-lines.ts'
import type { NodeLogs } from '../node/node-logs.ts'

const NODES_AT_ONCE = 32
const NODE_TIMEOUT_MS = 15_000
/** A purge sends nothing before it is done. */
const PURGE_TIMEOUT_MS = 60_000

export interface ClusterLogParts {
  readonly logsOf: (nodeId: string) => NodeLogs
  readonly clock: Clock
}

export interface BegunSearch {
  /** Whether any node has a log of these services. */
  readonly hasLogs: boolean
  /** On the nodes that cannot be asked. */
  readonly warnings: readonly LogWarning[]
  readonly messages: AsyncIterable<LogSearchMessage>
}

/** Asks all nodes, since the managers do not know where removed tasks ran. Resolves when each has begun or failed. */
export async function beginSearch(
  nodes: readonly Node[],
  search: LogSearch,
  { logsOf, clock }: ClusterLogParts,
  signal: AbortSignal,
): Promise<BegunSearch> {
  const sources: AsyncIterable<LogSearchMessage>[] = []
  const warnings = await onEach(nodes, async node => {
    const parts = timed(inner => logsOf(node.id).search(search, inner), clock, NODE_TIMEOUT_MS, signal)
    if ((await parts.next()).value?.hasLogs !== true) return void (await parts.return())
    const place = { Node: nameOf(node), NodeID: node.id }
    async function* messages(): AsyncIterable<LogSearchMessage> {
      try {
        for await (const { lines, problem } of parts) {
          if (lines !== undefined) yield { Lines: lines.map(line => Object.assign(line, place)) }
          if (problem !== undefined) yield { Warnings: [warning(node, 'damaged', problem)] }
        }
      } catch (error) {
        signal.throwIfAborted()
        yield { Warnings: [failure(node, error)] }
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
  { logsOf, clock }: ClusterLogParts,
  signal: AbortSignal,
): Promise<{ readonly hadLogs: boolean; readonly purge: LogPurge }> {
  const sum = { hadLogs: false, bytes: 0, running: 0 }
  const warnings = await onEach(nodes, async ({ id }) => {
    for await (const done of timed(inner => logsOf(id).purge(service, inner), clock, PURGE_TIMEOUT_MS, signal)) {
      sum.hadLogs ||= done.hadLogs
      sum.bytes += done.bytes
      sum.running += done.running
    }
  })
  const purge = { Service: service, SpaceReclaimed: sum.bytes, RunningTasks: sum.running, Warnings: warnings }
  return { hadLogs: sum.hadLogs, purge }
}

/** Resolves with a warning for each node that is unfit, or whose work failed. */
async function onEach(nodes: readonly Node[], work: (node: Node) => Promise<void>): Promise<readonly LogWarning[]> {
  const limiter = new Limiter(NODES_AT_ONCE)
  const outcomes = await Promise.all(
    // A node that has never connected has run no task.
    nodes
      .filter(({ description }) => description !== undefined)
      .map(async node => unfit(node) ?? limiter.run(() => work(node)).catch((error: unknown) => failure(node, error))),
  )
  return outcomes.flatMap(outcome => outcome ?? []).sort((a, b) => a.Node.localeCompare(b.Node))
}

function unfit(node: Node): LogWarning | undefined {
  // After an election a node's state is unknown for a moment, and it may well answer.
  if (node.status?.state === 'down') return warning(node, 'down', 'it is down')
  return supports(node, 'log-search') ? undefined : tooOld(node)
}

function tooOld(node: Node): LogWarning {
  return warning(node, 'too-old', `it needs ${versionNeeded('log-search')}`)
}

function failure(node: Node, error: unknown): LogWarning {
  return hasCode(error, 'node-too-old') ? tooOld(node) : warning(node, 'failed', messageOf(error))
}

function warning(node: Node, Reason: LogWarning['Reason'], why: string): LogWarning {
  const what = Reason === 'damaged' ? 'lines of' : 'no answer from'
  return {
    Message: `${what} node ${nameOf(node)}${Reason === 'damaged' ? ' are missing' : ''}: ${why}`,
    Node: nameOf(node),
    Reason,
  }
}

function nameOf({ id, description }: Node): string {
  return description?.hostname || id
}

/** Fails when the node is silent for too long. The time that the reader takes does not count. */
async function* timed<T>(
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
