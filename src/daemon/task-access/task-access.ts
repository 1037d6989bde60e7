import { make } from '../../api/codec/codec.ts'
import { RELAY_RPC } from '../../api/generated/methods.ts'
import type { RelayPart, RelayTarget, SummonResponse } from '../../api/generated/relay.ts'
import { hasCode, messageOf, ShoalError } from '../../base/errors.ts'
import type { RpcClient } from '../../base/rpc.ts'
import type { TaskAccessBackend, TargetLocation } from '../../http/task-access/task-access-backend.ts'
import { RelayStream } from './relay-stream.ts'

export interface TaskAccessDeps extends Pick<TaskAccessBackend, 'self' | 'isLocal' | 'isExact'> {
  /** This host's manager; undefined if it has none. */
  readonly manager: () => RpcClient | undefined
  /** Waits for a starting manager, up to a time limit. */
  readonly untilManagerAnswers: () => Promise<void>
}

/** A TaskAccessBackend that finds containers through this host's manager. */
export function createTaskAccess(deps: TaskAccessDeps): TaskAccessBackend {
  const { manager, untilManagerAnswers } = deps
  return {
    self: () => deps.self(),
    isLocal: ref => deps.isLocal(ref),
    isExact: ref => deps.isExact(ref),
    find: async (target, signal) => {
      const ask = async (): Promise<TargetLocation | undefined> => {
        const client = manager()
        return client === undefined ? undefined : connect(client, make('RelayTarget', target), signal)
      }
      try {
        return await ask().catch(async (error: unknown) => {
          if (!hasCode(error, 'rpc-refused') && !hasCode(error, 'rpc-not-connected')) throw error
          await untilManagerAnswers()
          return ask()
        })
      } catch (error) {
        signal.throwIfAborted()
        // A demoted manager is a worker, which knows only its own containers.
        if (hasCode(error, 'no-such-container') || hasCode(error, 'manager-not-wanted')) return undefined
        throw 'ref' in target && isLookupUnavailable(error) ? notFoundLocally(target.ref, error) : error
      }
    },
  }
}

async function connect(client: RpcClient, target: RelayTarget, signal: AbortSignal): Promise<TargetLocation> {
  const { stream, found } = dial(client, target)
  const onAbort = (): void => {
    stream.destroy()
  }
  signal.addEventListener('abort', onAbort, { once: true })
  stream.once('close', () => signal.removeEventListener('abort', onAbort))
  const { here, ...place } = await found
  signal.throwIfAborted()
  if (here) stream.destroy()
  return { ...place, connection: here ? undefined : stream }
}

function dial(
  client: RpcClient,
  target: RelayTarget,
): { readonly stream: RelayStream; readonly found: Promise<SummonResponse> } {
  let resolveFound = (_: SummonResponse): void => {}
  let rejectFound = (_: unknown): void => {}
  const found = new Promise<SummonResponse>((resolve, reject) => {
    resolveFound = resolve
    rejectFound = reject
  })
  const stream = new RelayStream({
    lingers: false,
    open: async function* (parts, signal) {
      try {
        for await (const part of client.stream(RELAY_RPC.ask, withTargetFirst(target, parts), { signal })) {
          if (part.found === undefined) yield part
          else resolveFound(part.found)
        }
      } catch (error) {
        rejectFound(error)
        throw error
      }
    },
  })
  return { stream, found }
}

async function* withTargetFirst(target: RelayTarget, parts: AsyncIterable<RelayPart>): AsyncIterable<RelayPart> {
  yield make('RelayPart', { target })
  yield* parts
}

/** No manager could look up the container: there is no leader, or the leader runs an older build. */
function isLookupUnavailable(error: unknown): boolean {
  return (
    hasCode(error, 'no-such-method') ||
    (error instanceof ShoalError && error.kind === 'unavailable' && error.code !== 'node-unreachable')
  )
}

/** Reports "not found" as a host without a swarm would, so that clients of local containers work without managers. */
function notFoundLocally(ref: string, cause: unknown): ShoalError {
  const why = hasCode(cause, 'no-such-method')
    ? 'the leading manager runs a version before Shoal 0.1.0: upgrade it first'
    : messageOf(cause)
  return new ShoalError(
    'not-found',
    'no-such-container',
    `No such container: ${ref} (on this host; other nodes could not be asked: ${why})`,
    { cause },
  )
}
