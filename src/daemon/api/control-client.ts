import { decodeObjects, LIST_UNREAD } from '../../api/codec/decode-objects.ts'
import { SUBSCRIBE_LOGS_UNREAD } from '../../api/codec/log-batch.ts'
import { CONTROL_RPC, STACKS_RPC } from '../../api/generated/methods.ts'
import type {
  Deployer,
  ListObjectsRequest,
  ListObjectsResponse,
  StoreEvent,
  UpdateObjectRequest,
  WatchMessage,
  WatchRequest,
} from '../../api/generated/control.ts'
import type { StoreObject } from '../../api/generated/objects.ts'
import { make } from '../../api/codec/codec.ts'
import type { Filters } from '../../api/engine/filters.ts'
import type { Clock } from '../../base/clock.ts'
import type { ErrorCode } from '../../base/error-code.ts'
import { hasCode, ShoalError } from '../../base/errors.ts'
import { createId } from '../../base/ids.ts'
import type { Random } from '../../base/random.ts'
import { streamOf, type RpcClient } from '../../base/rpc.ts'
import { swarmStateError } from '../../api/swarm/swarm-state-error.ts'
import type { Staleness } from './staleness.ts'
import type {
  ControlBackend,
  ControlKind,
  ControlObjects,
  ControlSpecs,
  UpdateCall,
  WatchedChanges,
  WatchPosition,
} from '../../http/routes/control-backend.ts'

/** Docker's timeout for swarm requests. */
const CALL_TIMEOUT_MS = 20_000
/**
 * Interval for retrying a write with an unknown outcome, until CALL_TIMEOUT_MS. All retries have the same request id,
 * so the write takes effect once.
 */
const WRITE_RETRY_MS = 100
/** Longest delay of an event in a burst of changes: about the time that the docker CLI takes to start. */
const EVENT_GATHER_MS = 25
/** Error codes of a manager that ended or is about to: it does not answer, refused the call or dropped it. */
const GONE = new Set<ErrorCode>(['rpc-refused', 'rpc-not-connected', 'rpc-unavailable', 'cancelled'])
/** Error codes of a write whose outcome is unknown, because leadership or connection were lost. */
const UNSETTLED = new Set<ErrorCode>([
  'proposal-lost',
  'proposal-dropped',
  'not-leader',
  'rpc-unavailable',
  'raft-stopped',
  'store-closed',
])

/** Dependencies of the control backend. */
export interface ControlBackendParts {
  /** Throws when this host has no manager. */
  readonly manager: () => RpcClient
  /** Why the manager does not start; else empty. */
  readonly failure: () => string
  /** Waits a bounded time for a manager that is being started. */
  readonly untilManagerAnswers: () => Promise<void>
  /** Records the age of responses from a manager without a leader. */
  readonly staleness: Staleness
  readonly clock: Clock
  readonly random: Random
}

/** A ControlBackend for the API's routes that calls this host's manager. */
export function createControlBackend(parts: ControlBackendParts, deployer?: Deployer): ControlBackend {
  const { manager, failure, untilManagerAnswers, staleness, clock, random } = parts
  const sender = deployer === undefined ? {} : { deployer }
  const options = (signal: AbortSignal | undefined): { readonly timeoutMs: number; readonly signal?: AbortSignal } => ({
    timeoutMs: CALL_TIMEOUT_MS,
    ...(signal === undefined ? {} : { signal }),
  })
  const call = async <T>(work: (client: RpcClient) => Promise<T>): Promise<T> => {
    try {
      return await work(manager()).catch(rethrowAsWorker)
    } catch (error) {
      if (!(error instanceof ShoalError) || !GONE.has(error.code)) throw error
    }
    // The process is starting, or restarting after a crash.
    await untilManagerAnswers()
    try {
      return await work(manager()).catch(rethrowAsWorker)
    } catch (error) {
      throw error instanceof ShoalError && GONE.has(error.code) ? swarmStateError('starting', failure()) : error
    }
  }
  const write = async <T>(
    signal: AbortSignal | undefined,
    work: (client: RpcClient, requestId: string) => Promise<T>,
  ): Promise<T> => {
    const requestId = createId(random)
    for (const endMs = clock.monotonicMs() + CALL_TIMEOUT_MS; ; await clock.sleep(WRITE_RETRY_MS, signal)) {
      try {
        return await call(client => work(client, requestId))
      } catch (error) {
        if (!(error instanceof ShoalError) || !UNSETTLED.has(error.code) || clock.monotonicMs() >= endMs) throw error
      }
    }
  }
  const list = async (
    request: Pick<ListObjectsRequest, 'kind' | 'withStatuses' | 'withVerdicts'>,
    filters: Filters,
    signal: AbortSignal | undefined,
  ): Promise<ListObjectsResponse> =>
    call(async client => {
      const wanted = Object.fromEntries(Object.entries(filters).map(([name, values]) => [name, { values }]))
      const answer = await client.unary(LIST_UNREAD, { ...request, filters: wanted }, options(signal))
      const response = await decodeObjects(answer, () => clock.sleep(0))
      staleness.note(signal, response.staleMs)
      return response
    })
  const serviceStatuses: ControlBackend['serviceStatuses'] = async (serviceIds, signal) =>
    call(async client => {
      const { statuses, staleMs } = await client.unary(CONTROL_RPC.listServiceStatuses, { serviceIds }, options(signal))
      staleness.note(signal, staleMs)
      return statuses
    })
  return {
    get: async (kind, ref, signal) =>
      call(async client => {
        const { object, staleMs } = await client.unary(CONTROL_RPC.get, { kind, ref }, options(signal))
        staleness.note(signal, staleMs)
        return objectOf(kind, object)
      }),
    list: async (kind, filters, signal) =>
      (await list({ kind }, filters, signal)).objects.map(object => objectOf(kind, object)),
    listWithStatuses: async (filters, signal, withVerdicts) => {
      const { objects, statuses } = await list({ kind: 'service', withStatuses: true, withVerdicts }, filters, signal)
      const services = objects.map(object => objectOf('service', object))
      // During an upgrade the leader may be of a build that lists no statuses.
      const isComplete = statuses.length === services.length
      return {
        services,
        statuses: isComplete
          ? statuses
          : await serviceStatuses(
              services.map(({ id }) => id),
              signal,
            ),
      }
    },
    create: async (kind, spec, signal) =>
      write(signal, async (client, requestId) => {
        const { object, warnings } = await client.unary(
          CONTROL_RPC.create,
          { spec: { [kind]: spec }, requestId, ...sender },
          options(signal),
        )
        return { object: objectOf(kind, object), warnings }
      }),
    update: async (update, signal) =>
      write(signal, async (client, requestId) => {
        const { object, warnings, rotation } = await client.unary(
          CONTROL_RPC.update,
          { ...updateRequest(update), requestId, ...sender },
          options(signal),
        )
        return { object: objectOf(update.kind, object), warnings, rotation }
      }),
    remove: async (kind, id, { force = false } = {}, signal) =>
      write(signal, async (client, requestId) => {
        await client.unary(CONTROL_RPC.remove, { kind, ref: id, force, requestId, ...sender }, options(signal))
      }),
    explainPlacement: async (ref, signal) =>
      call(async client => {
        const answer = await client.unary(CONTROL_RPC.explainPlacement, { ref }, options(signal))
        staleness.note(signal, answer.staleMs)
        return answer
      }),
    forecastNodes: async (request, signal) =>
      call(async client => client.unary(CONTROL_RPC.forecastNodes, request, options(signal))),
    serviceStatuses,
    planStack: async (request, signal) =>
      call(async client => client.unary(STACKS_RPC.plan, { ...request, requestId: '', ...sender }, options(signal))),
    deployStack: async (request, signal) =>
      write(signal, async (client, requestId) =>
        client.unary(STACKS_RPC.deploy, { ...request, requestId, ...sender }, options(signal)),
      ),
    reportRollout: async (request, signal) =>
      call(async client => client.unary(STACKS_RPC.reportRollout, request, options(signal))),
    removeStack: async (name, signal) =>
      write(signal, async (client, requestId) => {
        const { removed } = await client.unary(STACKS_RPC.remove, { name, requestId, ...sender }, options(signal))
        return removed
      }),
    watch: (resume, signal) =>
      wholeVersions(manager().stream(CONTROL_RPC.watch, streamOf(watchRequest(resume)), { signal })),
    asDeployer: other => createControlBackend(parts, other),
    subscribeLogs: (request, signal) => manager().stream(SUBSCRIBE_LOGS_UNREAD, streamOf(request), { signal }),
  }
}

function watchRequest(resume: WatchPosition | undefined): WatchRequest {
  return make('WatchRequest', {
    kinds: ['service', 'node', 'network', 'secret', 'config', 'volume'],
    includeOldObject: true,
    gatherMs: EVENT_GATHER_MS,
    ...(resume === undefined ? {} : { resumeFrom: resume.version, clusterId: resume.clusterId }),
  })
}

/** Merges the messages of one version, so that a watch can resume after any version. */
async function* wholeVersions(messages: AsyncIterable<WatchMessage>): AsyncIterable<WatchedChanges> {
  let events: StoreEvent[] = []
  for await (const message of messages) {
    events.push(...message.events)
    if (message.version === 0) continue
    yield { events, version: message.version, clusterId: message.clusterId }
    events = []
  }
}

/** The leader refuses a demoted manager before this node has learned that it is a worker. */
function rethrowAsWorker(error: unknown): never {
  throw hasCode(error, 'manager-not-wanted') ? swarmStateError('worker') : error
}

function updateRequest<K extends keyof ControlSpecs>(update: UpdateCall<K>): UpdateObjectRequest {
  const { kind, spec, ...rest } = update
  return make('UpdateObjectRequest', { ...rest, kind, ...(spec === undefined ? {} : { spec: { [kind]: spec } }) })
}

function objectOf<K extends ControlKind>(kind: K, object: StoreObject | undefined): ControlObjects[K] {
  const found = object?.[kind]
  if (found === undefined)
    throw new ShoalError('internal', 'unexpected-answer', `the manager answered without a ${kind}`)
  return found as ControlObjects[K]
}
