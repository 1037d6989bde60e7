import type { Repositories } from '../../../../agent/engine/registry/repositories.ts'
import { splitRepository } from '../../../api/engine/image-reference.ts'
import type { RegistryQuestion } from '../../../api/generated/image-updates.ts'
import { IMAGE_UPDATES_RPC } from '../../../api/generated/methods.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import type { Logger } from '../../../base/logger.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'

/** Queries registries for the leader, with this host's mirrors, proxies and certificates. */
export const IMAGE_UPDATES_NODE: NodeFeature = {
  withDaemon: ({ swarm, engine, clock, logger }, signal) =>
    serveRegistryLookups(
      { manager: () => swarm.ownManager, query: lazyRegistryQuery(engine.buildParts.registry), clock, logger },
      signal,
    ),
}

/** Interval for checking whether this host has become a manager, and for reconnecting to the leader. */
const RECONNECT_MS = 2_000
const OUTDATED_LEADER_RETRY_MS = 60_000
/** Maximum number of lookups in flight per registry. */
const CONCURRENCY_PER_REGISTRY = 2
/** Timeout of one lookup. Generous, because the tags of a large repository come in many pages. */
const LOOKUP_TIMEOUT_MS = 120_000

export interface LookupDeps {
  readonly manager: () => { readonly nodeId: string; readonly client: RpcClient } | undefined
  readonly query: (lookup: RegistryQuestion, signal: AbortSignal) => Promise<readonly string[]>
  readonly clock: Clock
  readonly logger: Logger
}

/** Returns a query function that imports the registry code on first use. */
function lazyRegistryQuery(repositories: Pick<Repositories, 'reading'>): LookupDeps['query'] {
  return async (lookup, signal) => (await import('./query-registry.ts')).queryRegistry(repositories, lookup, signal)
}

/** Runs registry lookups for this host's manager whenever it is the leader, until the signal aborts. */
export async function serveRegistryLookups(deps: LookupDeps, signal: AbortSignal): Promise<void> {
  const { clock, logger } = deps
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    const manager = deps.manager()
    if (manager === undefined) continue
    try {
      await serveLookupStream(deps, manager, signal)
    } catch (err) {
      logger.debug('the stream of registry lookups has ended', { err })
      if (hasCode(err, 'no-such-method')) await clock.sleep(OUTDATED_LEADER_RETRY_MS, signal)
    }
  }
}

async function serveLookupStream(
  deps: LookupDeps,
  { nodeId, client }: NonNullable<ReturnType<LookupDeps['manager']>>,
  stop: AbortSignal,
): Promise<void> {
  await using group = new TaskGroup(deps.logger)
  const limiters = new Map<string, Limiter>()
  // If a result cannot be sent, restart the stream, so that the leader sends the lookup again.
  const lost = new AbortController()
  const options = { signal: AbortSignal.any([stop, lost.signal]) }
  for await (const lookup of client.stream(IMAGE_UPDATES_RPC.watchQuestions, streamOf({ nodeId }), options)) {
    const { domain } = splitRepository(lookup.reference)
    const limiter = limiters.get(domain) ?? new Limiter(CONCURRENCY_PER_REGISTRY)
    limiters.set(domain, limiter)
    group.run('ask a registry', async signal => {
      const answer = await limiter.run(async () => runLookup(deps, lookup, signal))
      await client.unary(IMAGE_UPDATES_RPC.answer, answer, { signal }).catch((error: unknown) => lost.abort(error))
    })
  }
}

async function runLookup({ query, clock }: LookupDeps, lookup: RegistryQuestion, signal: AbortSignal) {
  const timeout = new AbortController()
  const timer = clock.after(LOOKUP_TIMEOUT_MS, () => timeout.abort(new Error('the registry did not answer in time')))
  const end = (): void => timeout.abort(signal.reason)
  signal.addEventListener('abort', end)
  try {
    signal.throwIfAborted()
    return { id: lookup.id, values: await query(lookup, timeout.signal), error: '' }
  } catch (error) {
    signal.throwIfAborted()
    return { id: lookup.id, values: [], error: messageOf(error) || 'the registry did not answer' }
  } finally {
    signal.removeEventListener('abort', end)
    timer.cancel()
  }
}
