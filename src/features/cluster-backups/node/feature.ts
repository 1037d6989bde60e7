import { make } from '../../../api/codec/codec.ts'
import type { RepositoryAnswer, RepositoryCall } from '../../../api/generated/cluster-backups.ts'
import { CLUSTER_BACKUPS_RPC } from '../../../api/generated/methods.ts'
import { Alarm } from '../../../base/async/wakeup.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import { messageOf } from '../../../base/errors.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import type { AgentDeps, DaemonDeps, NodeFeature, NodeService } from '../../../daemon/node-feature.ts'
import { testStackOf } from '../model.ts'

/** Interval for checking whether this host has become a manager, and for reconnecting to its manager. */
const RECONNECT_MS = 2_000
/** Interval for asking whether a test is over, while the node has one of its volumes. */
const CLEAN_MS = 2_000
const IDLE_MS = 3_600_000

/** Runs restic for this host's manager, and deletes the volumes of tests. */
export const CLUSTER_BACKUPS_NODE: NodeFeature = {
  withDaemon: (deps, signal) =>
    serveRepositoryCalls(
      deps,
      async (call, stop) => (await import('./answer-call.ts')).answerCall(deps, call, stop),
      signal,
    ),
  withAgent: testVolumeCleaner,
}

export type AnswerCall = (call: RepositoryCall, signal: AbortSignal) => Promise<Partial<RepositoryAnswer>>

/** Answers the calls of this host's manager until the signal aborts. A call that the manager withdraws is aborted. */
export async function serveRepositoryCalls(
  { manager, clock, logger }: Pick<DaemonDeps, 'manager' | 'clock' | 'logger'>,
  answer: AnswerCall,
  signal: AbortSignal,
): Promise<void> {
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    const client = manager()
    if (client === undefined) continue
    await using group = new TaskGroup(logger)
    const running = new Map<string, AbortController>()
    try {
      for await (const { calls } of client.stream(CLUSTER_BACKUPS_RPC.watchCalls, streamOf({}), { signal })) {
        for (const [id, stop] of running)
          if (!calls.some(call => call.id === id) && running.delete(id)) stop.abort(new Error('the call is over'))
        for (const call of calls.filter(({ id }) => !running.has(id))) {
          const stop = new AbortController()
          running.set(call.id, stop)
          group.run('use the repository of backups', () => reply(client, call, answer, stop.signal))
        }
      }
    } catch (err) {
      logger.debug('the stream of repository calls has ended', { err })
    }
    for (const stop of running.values()) stop.abort(new Error('the manager has gone'))
  }
}

async function reply(client: RpcClient, call: RepositoryCall, answer: AnswerCall, signal: AbortSignal): Promise<void> {
  const send = (fields: Partial<RepositoryAnswer>): Promise<unknown> =>
    client.unary(CLUSTER_BACKUPS_RPC.answer, { ...make('RepositoryAnswer', { id: call.id }), ...fields })
  try {
    await send(await answer(call, signal))
  } catch (error) {
    if (!signal.aborted) await send({ error: messageOf(error) })
  }
}

function testVolumeCleaner({
  engine,
  call,
  clock,
  logger,
}: Pick<AgentDeps, 'call' | 'clock' | 'logger'> & {
  readonly engine: Pick<AgentDeps['engine'], 'volumes' | 'volumeIndex'>
}): NodeService {
  const [group, alarm] = [new TaskGroup(logger), new Alarm(clock)]
  const clean = async (signal: AbortSignal): Promise<void> => {
    const names = engine.volumeIndex.all().flatMap(({ name }) => (testStackOf(name) === undefined ? [] : name))
    if (names.length === 0) return void (await alarm.wait(IDLE_MS, signal))
    // The first removal sets the data aside as another volume, which the next round deletes.
    for (const name of (await call(CLUSTER_BACKUPS_RPC.findLeftovers, { names }, { signal })).names)
      await engine.volumes.remove(name, true)
  }
  const run = async (signal: AbortSignal): Promise<void> => {
    using _watch = engine.volumeIndex.watch(() => alarm.ring())
    for (; ; await clock.sleep(CLEAN_MS, signal))
      await clean(signal).catch((err: unknown) => logger.debug('the volumes of a test are deleted later', { err }))
  }
  return {
    start: () => group.run('delete the volumes of tests', run),
    [Symbol.asyncDispose]: () => group[Symbol.asyncDispose](),
  }
}
