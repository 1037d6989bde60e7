/** Chooses the cluster to deploy to, and retries requests during short outages. */
import { existsSync } from 'node:fs'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { ApiClient, hasRemoteCode } from '../../client/api-client.ts'
import { DEFAULT_CONTEXT } from '../../client/context-store.ts'
import { DEFAULT_HOST, describeEndpoint, parseHost, type Endpoint } from '../../client/endpoint.ts'
import { variable } from '../../client/environment.ts'
import { hasText } from '../../client/error-text.ts'
import {
  currentContext,
  hostVariable,
  resolveEndpoint,
  type ConnectionSettings,
} from '../../client/resolve-endpoint.ts'
import { shareLogin } from '../../client/shared-login.ts'
import { KnownMachines } from '../../machine/known-machines.ts'
import { printError, type CliContext } from '../cli-context.ts'

/** How long to keep retrying; exceeds a leader election or a daemon restart. */
const RECONNECT_TIMEOUT_MS = 30_000
const RETRY_DELAY_MS = 1_000
const CONNECTION_ERRORS = ['ECONNRESET', 'EPIPE', 'ETIMEDOUT', 'ERR_STREAM_PREMATURE_CLOSE']
/**
 * The API error codes of a temporary outage. `swarm-starting` means that the daemon answers, but its manager is
 * restarting or hangs.
 */
const OUTAGE_CODES = ['no-leader', 'swarm-starting'] as const
/** Docker Desktop and its alternatives select these contexts by themselves, so they are not the user's choice. */
const DESKTOP_CONTEXTS = ['desktop-linux', 'desktop-windows', 'colima', 'orbstack', 'rancher-desktop', 'rootless']

/** An open connection to the cluster to deploy to. */
export interface Cluster extends Disposable {
  /** A command context whose API client is connected to this cluster. */
  readonly context: CliContext
  readonly endpoint: Endpoint
  /** Display name: the Docker context's name and its address. */
  readonly title: string
  /** The Docker context's name if `up` picked it implicitly, in which case other commands would not use it. */
  readonly implicitContext: string | undefined
  /** Fails if the server is unreachable or unfit. `up` runs it along with its first reads, before any retry. */
  readonly check?: () => Promise<void>
}

/** @throws ShoalError `no-cluster-chosen` */
export async function openCluster(baseContext: CliContext): Promise<Cluster> {
  const isLocalDaemonCandidate =
    candidateClusters(baseContext).length > 0 && (await mayHaveUnknownCluster(baseContext, DEFAULT_HOST))
  const implicitContext = onlyCluster(baseContext, () => isLocalDaemonCandidate)
  const connection = { ...baseContext.connection, ...(implicitContext !== undefined && { context: implicitContext }) }
  const settings = { environment: baseContext.environment, connection }
  const login = await shareLogin(await resolveEndpoint(settings))
  const api = new ApiClient(login.endpoint, text => printError(baseContext, `WARNING: ${text}`))
  const [name, address] = [currentContext(settings), describeEndpoint(login.endpoint)]
  return {
    ...login,
    context: changedContext(baseContext, { api: () => api, connection }),
    title: name === DEFAULT_CONTEXT ? address : `${name} (${address})`,
    implicitContext,
  }
}

/**
 * The context of the only known cluster, if no flag, variable or `context use` selects a daemon.
 * @throws ShoalError `no-cluster-chosen` if there are several candidates
 */
export function onlyCluster(settings: ConnectionSettings, isLocalDaemonAnOption: () => boolean): string | undefined {
  const names = candidateClusters(settings)
  if (names.length === 0) return undefined
  const candidates = isLocalDaemonAnOption() ? [...names, `${DEFAULT_CONTEXT} (this computer)`] : names
  if (candidates.length === 1) return names[0]
  throw new ShoalError(
    'failed-precondition',
    'no-cluster-chosen',
    `no context is selected, and there are several places to deploy to: ${candidates.join(', ')}\n` +
      `Choose one: shoal --context ${names[0]} up, or for all commands: shoal context use ${names[0]}`,
  )
}

/** The names of the known clusters; none if the user has selected a daemon. */
export function candidateClusters(settings: ConnectionSettings): readonly string[] {
  const { environment, connection = {} } = settings
  const named = connection.context ?? connection.host ?? hostVariable(environment)
  if ((named ?? variable(environment, 'DOCKER_CONTEXT')) !== undefined) return []
  if (![DEFAULT_CONTEXT, ...DESKTOP_CONTEXTS].includes(currentContext(settings))) return []
  return new KnownMachines(environment).clusters().map(({ name }) => name)
}

/** Whether the daemon at this local address may belong to a cluster that has no context. */
export async function mayHaveUnknownCluster(
  { environment, signal }: Pick<CliContext, 'environment' | 'signal'>,
  address: string,
): Promise<boolean> {
  if (!existsSync(address.replace('unix://', ''))) return false
  try {
    const { Swarm } = await new ApiClient(parseHost(address)).json('GET', '/info', { signal })
    const isKnown = new KnownMachines(environment).clusters().some(({ id }) => id === Swarm?.Cluster?.ID)
    return Swarm?.LocalNodeState !== 'inactive' && !isKnown
  } catch {
    // A daemon that is stopped or needs sudo could still be the one that the user means.
    return true
  }
}

/** A copy of a command context with some fields replaced. Does not invoke the lazy getter of standard input. */
export function changedContext(context: CliContext, changes: Partial<CliContext>): CliContext {
  const descriptors = { ...Object.getOwnPropertyDescriptors(context), ...Object.getOwnPropertyDescriptors(changes) }
  return Object.defineProperties({}, descriptors) as CliContext
}

/**
 * Retries idempotent work while the daemon is unreachable or the cluster has no leader.
 * @throws ShoalError `connection-lost` if the outage lasts too long
 */
export async function reconnecting<T>(context: CliContext, work: () => Promise<T>): Promise<T> {
  const { clock, signal } = context
  let outageStartMs = -Infinity
  for (;;) {
    const beganMs = clock.monotonicMs()
    try {
      return await work()
    } catch (error) {
      if (signal.aborted || !isOutage(error)) throw error
      const [cause] = messageOf(error).split('\n')
      const nowMs = clock.monotonicMs()
      // An attempt that outlasted any connect timeout must have been connected, so this is a new outage.
      if (outageStartMs === -Infinity || nowMs - beganMs > 2 * RECONNECT_TIMEOUT_MS) {
        outageStartMs = nowMs
        printError(context, `The cluster does not answer (${cause}); trying again`)
      }
      if (nowMs - outageStartMs >= RECONNECT_TIMEOUT_MS) throw connectionLost(error)
      await clock.sleep(RETRY_DELAY_MS, signal)
    }
  }
}

export function isOutage(error: unknown): boolean {
  if (!(error instanceof ShoalError))
    return CONNECTION_ERRORS.includes((error as NodeJS.ErrnoException | undefined)?.code ?? '')
  if (error.code === 'api-error')
    return OUTAGE_CODES.some(code => hasRemoteCode(error, code)) || hasText(error, 'leaderUnavailable')
  return error.code === 'cannot-connect' && error.kind === 'unavailable'
}

export function connectionLost(cause: unknown): ShoalError {
  const message =
    `lost the cluster: ${messageOf(cause)}\n` +
    'It goes on with what it has received. Run the command again to finish the deployment.'
  return new ShoalError('unavailable', 'connection-lost', message, { cause })
}
