import type { NodeAvailability } from '../api/generated/specs.ts'
import type { Clock } from '../base/clock.ts'
import { ShoalError } from '../base/errors.ts'
import { afterRunning } from '../base/async/patient-timer.ts'
import { fetchRootCa, requestCertificate } from '../ca/ca-client.ts'
import type { KeyAndRequest } from '../ca/certificate-request.ts'
import { parseJoinToken } from '../ca/join-token.ts'
import { fixedCredentials } from '../platform/rpc/credentials-source.ts'
import { GrpcDialer, createInsecureDialer } from '../platform/rpc/grpc-dialer.ts'
import { hostOf, portOf } from './address-parts.ts'
import { listenFor, localAddressTowards, resolveAddress, resolveRemote } from './host-address.ts'
import type { NodeCredentials } from './node-certificates.ts'
import type { SwarmState } from './swarm-state.ts'
import { PORTS_RPC } from '../api/generated/methods.ts'
import type { TakenPort } from '../api/generated/ports.ts'

/** Less than the clients' timeout for a join. */
const ROOT_TIMEOUT_MS = 20_000
/** Short, because the join that follows waits for a manager again. */
const PORTS_TIMEOUT_MS = 5_000

/** This host's addresses in the cluster, and the manager to join through. */
export interface JoinPlace {
  readonly through: string
  readonly listenAddress: string
  readonly advertiseAddress: string
  readonly dataAddress: string
}

/** Parameters of `docker swarm join`. Only the first remote address is required; other empty ones are chosen. */
export interface JoinRequest {
  readonly remoteAddresses: readonly string[]
  readonly token: string
  readonly listenAddress: string
  readonly advertiseAddress: string
  readonly dataPathAddress: string
  readonly availability: NodeAvailability
}

/** The node's identity in the cluster that it joined. */
export interface JoinedNode {
  readonly state: SwarmState
  readonly credentials: NodeCredentials
  /** Only for managers of a cluster with autolock, else empty. */
  readonly unlockKey: string
  readonly through: string
}

/**
 * Validates a request without contacting a manager.
 * @throws ShoalError `bad-address`, `invalid-join-token`
 */
export async function placeOf(request: JoinRequest): Promise<JoinPlace> {
  parseJoinToken(request.token)
  const remote = request.remoteAddresses[0]
  if (remote === undefined)
    throw new ShoalError('invalid-argument', 'bad-address', 'at least 1 RemoteAddr is required to join')
  const through = await resolveRemote(remote)
  const listenAddress = resolveAddress(request.listenAddress || '0.0.0.0:2377')
  const advertiseAddress =
    request.advertiseAddress === ''
      ? await localAddressTowards(through, portOf(listenAddress))
      : resolveAddress(request.advertiseAddress, portOf(listenAddress))
  if (request.advertiseAddress !== '' && advertiseAddress === through)
    throw new ShoalError(
      'invalid-argument',
      'bad-address',
      `--advertise-addr is the address of the manager, ${through}; give an address of this host`,
    )
  const dataAddress =
    request.dataPathAddress === '' ? hostOf(advertiseAddress) : hostOf(resolveAddress(request.dataPathAddress))
  return { through, listenAddress: listenFor(advertiseAddress, listenAddress), advertiseAddress, dataAddress }
}

export interface JoinOptions {
  /** The key and request, the same for each retry. */
  readonly asked: KeyAndRequest
  readonly clock: Clock
  readonly signal: AbortSignal
  /** Called when the manager has answered for the first time. */
  readonly onReached: () => void
}

/**
 * Requests a node id and certificate with a join token.
 * @throws ShoalError `join-token-needed`, `remote-ca-mismatch`, `manager-unreachable` (unavailable)
 */
export async function joinCluster(
  { token, availability }: JoinRequest,
  { through, ...addresses }: JoinPlace,
  { asked, clock, signal, onReached }: JoinOptions,
): Promise<JoinedNode> {
  const rootPem = await fetchRoot(through, token, clock, signal)
  onReached()
  const {
    identity: { nodeId, clusterId, role },
    certPem,
    keyPem,
    rootCertPem,
    unlockKey,
  } = await requestCertificate({
    dialer: new GrpcDialer({ credentials: fixedCredentials({ rootCertsPem: rootPem }) }),
    address: through,
    rootCertPem: rootPem,
    nowMs: clock.nowMs(),
    token,
    availability,
    asked,
    signal,
  })
  return {
    state: { nodeId, clusterId, role, ...addresses, availability, managers: [{ nodeId: '', addr: through }] },
    credentials: { certPem, keyPem, rootCertPem },
    unlockKey,
    through,
  }
}

/** The ports that this host would take as a node of the cluster. The token goes only to a verified manager. */
export async function readJoinPorts(
  remote: string,
  token: string,
  clock: Clock,
  outer: AbortSignal,
): Promise<readonly TakenPort[]> {
  parseJoinToken(token)
  const address = await resolveRemote(remote)
  const signal = AbortSignal.any([outer, AbortSignal.timeout(PORTS_TIMEOUT_MS)])
  const rootCertsPem = await fetchRoot(address, token, clock, signal)
  await using client = new GrpcDialer({ credentials: fixedCredentials({ rootCertsPem }) }).dial(address)
  return (await client.unary(PORTS_RPC.listForJoin, { token }, { signal })).ports
}

/**
 * Fetches the root certificate that matches the token. Retries for a while, because the manager may be starting.
 * @throws ShoalError `remote-ca-mismatch`, `manager-unreachable` (unavailable)
 */
export async function fetchRoot(address: string, token: string, clock: Clock, signal?: AbortSignal): Promise<string> {
  const timeout = new AbortController()
  const timer = afterRunning(clock, ROOT_TIMEOUT_MS, () =>
    timeout.abort(new ShoalError('unavailable', 'manager-unreachable', 'it does not answer')),
  )
  const either = signal === undefined ? timeout.signal : AbortSignal.any([timeout.signal, signal])
  try {
    return await fetchRootCa({ dialer: createInsecureDialer(), address, token, clock, signal: either })
  } catch (cause) {
    signal?.throwIfAborted()
    if (!(cause instanceof ShoalError) || cause.kind !== 'unavailable') throw cause
    throw managerUnreachable(address, cause)
  } finally {
    timer.cancel()
  }
}

/** `manager-unreachable` (unavailable), with hints for the operator. */
export function managerUnreachable(address: string, cause?: ShoalError): ShoalError {
  return new ShoalError(
    'unavailable',
    'manager-unreachable',
    `cannot reach a manager at ${address}: check the address, that a manager runs there, and that port ` +
      `${portOf(address)}/tcp is open${cause === undefined ? '' : ` (${cause.message})`}`,
    { cause },
  )
}
