import type { Repositories } from '../../../../agent/engine/registry/repositories.ts'
import { IMAGE_UPDATES_RPC } from '../../../api/generated/methods.ts'
import { splitRepository } from '../../../api/engine/image-reference.ts'
import type { RegistryQuestion } from '../../../api/generated/image-updates.ts'
import type { Clock } from '../../../base/clock.ts'
import { hasCode, messageOf } from '../../../base/errors.ts'
import { Limiter } from '../../../base/async/limiter.ts'
import type { Logger } from '../../../base/logger.ts'
import { streamOf, type RpcClient } from '../../../base/rpc.ts'
import { TaskGroup } from '../../../base/async/task-group.ts'
import type { NodeFeature } from '../../../daemon/node-feature.ts'

/** Queries registries for the leader, with this host's mirrors, proxies and certificates. */
export const IMAGE_UPDATES_NODE: NodeFeature = {
  withDaemon: ({ swarm, engine, clock, logger }, signal) =>
    answerQuestions(
      { manager: () => swarm.ownManager, ask: askingAt(engine.buildParts.registry), clock, logger },
      signal,
    ),
}

/** Interval for checking whether this host has become a manager, and for reconnecting to the leader. */
const RECONNECT_MS = 2_000
const OUTDATED_RETRY_MS = 60_000
/** For each registry. */
const QUESTIONS_AT_ONCE = 2
/** The tags of a large repository come in many pages. */
const ANSWER_MS = 120_000

export interface AnswerParts {
  readonly manager: () => { readonly nodeId: string; readonly client: RpcClient } | undefined
  readonly ask: (question: RegistryQuestion, signal: AbortSignal) => Promise<readonly string[]>
  readonly clock: Clock
  readonly logger: Logger
}

/** Loads the code for registries at the first question. */
export function askingAt(repositories: Pick<Repositories, 'reading'>): AnswerParts['ask'] {
  return async (question, signal) => (await import('./ask-registry.ts')).askRegistry(repositories, question, signal)
}

/** Asks registries for this host's manager whenever that leads, until the signal aborts. */
export async function answerQuestions(parts: AnswerParts, signal: AbortSignal): Promise<void> {
  const { clock, logger } = parts
  for (; ; await clock.sleep(RECONNECT_MS, signal)) {
    const manager = parts.manager()
    if (manager === undefined) continue
    try {
      await serve(parts, manager, signal)
    } catch (err) {
      logger.debug('the questions for image updates have ended', { err })
      if (hasCode(err, 'no-such-method')) await clock.sleep(OUTDATED_RETRY_MS, signal)
    }
  }
}

async function serve(
  parts: AnswerParts,
  { nodeId, client }: NonNullable<ReturnType<AnswerParts['manager']>>,
  stop: AbortSignal,
): Promise<void> {
  await using group = new TaskGroup(parts.logger)
  const limiters = new Map<string, Limiter>()
  // After a lost answer the stream begins anew, and brings its question again.
  const lost = new AbortController()
  const options = { signal: AbortSignal.any([stop, lost.signal]) }
  for await (const question of client.stream(IMAGE_UPDATES_RPC.watchQuestions, streamOf({ nodeId }), options)) {
    const { domain } = splitRepository(question.reference)
    const limiter = limiters.get(domain) ?? new Limiter(QUESTIONS_AT_ONCE)
    limiters.set(domain, limiter)
    group.run('ask a registry', async signal => {
      const answer = await limiter.run(async () => answerOf(parts, question, signal))
      await client.unary(IMAGE_UPDATES_RPC.answer, answer, { signal }).catch((error: unknown) => lost.abort(error))
    })
  }
}

async function answerOf({ ask, clock }: AnswerParts, question: RegistryQuestion, signal: AbortSignal) {
  const late = new AbortController()
  const timer = clock.after(ANSWER_MS, () => late.abort(new Error('the registry did not answer in time')))
  const end = (): void => late.abort(signal.reason)
  signal.addEventListener('abort', end)
  try {
    signal.throwIfAborted()
    return { id: question.id, values: await ask(question, late.signal), error: '' }
  } catch (error) {
    signal.throwIfAborted()
    return { id: question.id, values: [], error: messageOf(error) || 'the registry did not answer' }
  } finally {
    signal.removeEventListener('abort', end)
    timer.cancel()
  }
}
