import type {
  ClientReturnRequest,
  ClientSolveRequest,
  ClientSolveResponse,
} from '../../api/generated/buildkit/client.ts'
import type { BuildStatus, ControlSolveRequest } from '../../api/generated/buildkit/control.ts'
import type { BuildError, FrontendPongResponse } from '../../api/generated/buildkit/gateway.ts'
import { CONTROL_RPC, LLBBRIDGE_RPC } from '../../api/generated/buildkit/methods.ts'
import { decode, encode, make, type Draft } from '../../api/codec/codec.ts'
import { rpcMethod } from '../../api/codec/rpc-method.ts'
import type { Clock } from '../../base/clock.ts'
import { DetailedError } from '../../base/detailed-error.ts'
import { messageOf } from '../../base/errors.ts'
import { createId } from '../../base/ids.ts'
import { streamOf } from '../../base/rpc.ts'
import { CryptoRandom } from '../../platform/clock/crypto-random.ts'
import type { SocketClient } from '../../platform/rpc/socket-client.ts'

const BUILD_HEADER = 'buildkit-controlapi-buildid'
const GRPC_UNKNOWN = 2
/** How long to wait for the remaining progress updates after the result. */
const STATUS_WAIT_MS = 5000
const SOLVE = rpcMethod<ClientSolveRequest, ClientSolveResponse>(
  LLBBRIDGE_RPC.solve.path,
  'unary',
  'ClientSolveRequest',
  'ClientSolveResponse',
)
const RETURN = rpcMethod<ClientReturnRequest, unknown>(
  LLBBRIDGE_RPC.return.path,
  'unary',
  'ClientReturnRequest',
  'ReturnResultResponse',
)

export interface SolveDeps {
  readonly client: SocketClient
  readonly clock: Clock
  readonly signal: AbortSignal
}

export interface SolveResult {
  /** The exporters' response, with keys such as "containerimage.digest". */
  readonly answer: Readonly<Record<string, string>>
  /** The frontend's result metadata, which holds the output of --call. */
  readonly metadata: Readonly<Record<string, Uint8Array>>
}

/**
 * Runs one build: `Control.Solve` stays open while the client calls the frontend and returns its result. Every daemon
 * with BuildKit's API supports this, unlike naming the frontend in `Control.Solve`.
 * @param frontend undefined if the request names it, which saves a round trip but yields no metadata
 * @throws `peer-call-failed`, see `failureOf`
 */
export async function solve(
  { client, clock, signal }: SolveDeps,
  request: Draft<ControlSolveRequest> & { readonly ref: string },
  frontend: Pick<ClientSolveRequest, 'frontend' | 'frontendOpt'> | undefined,
  onStatus: (status: BuildStatus) => void,
): Promise<SolveResult> {
  const { ref } = request
  const ended = new AbortController()
  const options = { metadata: { [BUILD_HEADER]: ref }, signal: AbortSignal.any([signal, ended.signal]) }
  const solving = client.unary(CONTROL_RPC.solve, make('ControlSolveRequest', request), { signal })
  const watching = (async () => {
    for await (const status of client.stream(CONTROL_RPC.status, streamOf({ ref }), options)) onStatus(status)
  })().catch(() => undefined)
  const building =
    frontend &&
    client.unary(SOLVE, { ...frontend, allowResultReturn: true, allowResultArrayRef: true }, options).then(
      ({ result }): ClientReturnRequest => ({ result }),
      (error: unknown): ClientReturnRequest => ({ error: statusOf(error) }),
    )
  // Errors are ignored here: the daemon has ended the build, and `Control.Solve` reports why.
  void building?.then(outcome => client.unary(RETURN, outcome, options)).catch(() => undefined)
  try {
    const { exporterResponse: answer } = await solving
    const { result = new Uint8Array() } = (await building) ?? {}
    return { answer, metadata: decode('BuildResult', result).metadata }
  } finally {
    const limit = clock.after(STATUS_WAIT_MS, () => ended.abort())
    await watching
    limit.cancel()
    ended.abort()
  }
}

/** Whether the daemon has an LLB capability. These are only reported during a build, so this runs an empty one. */
export async function hasCapability(client: SocketClient, signal: AbortSignal, id: string): Promise<boolean> {
  const ref = createId(new CryptoRandom())
  const options = { metadata: { [BUILD_HEADER]: ref }, signal }
  const ask = async (): Promise<FrontendPongResponse> => {
    const pong = await client.unary(LLBBRIDGE_RPC.ping, {}, options)
    await client.unary(RETURN, { result: new Uint8Array() }, options)
    return pong
  }
  const request = make('ControlSolveRequest', { ref, internal: true })
  const [, { operationCapabilities }] = await Promise.all([client.unary(CONTROL_RPC.solve, request, { signal }), ask()])
  return operationCapabilities.some(capability => capability.id === id && capability.enabled)
}

/** Decodes a failed call into the daemon's message and details, such as the location in the Dockerfile. */
export function failureOf(error: unknown): BuildError {
  return decode('BuildError', statusOf(error))
}

function statusOf(error: unknown): Uint8Array {
  if (error instanceof DetailedError) return error.status.bytes
  return encode('BuildError', { code: GRPC_UNKNOWN, message: messageOf(error).replace(/^moby\.[\w.]+\/\w+: /, '') })
}
