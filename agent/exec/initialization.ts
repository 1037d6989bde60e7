/**
 * The start of a replica of `shoal up`, until it first serves. Its health check does not end it, because a migration or
 * an import that is cut short leaves data that the next start takes for complete. The node reports whether it makes
 * progress, and the managers decide. Only a start that hangs in a version that has run well is ended by the node.
 */
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { isStatefulReplica } from '../../src/api/swarm/volume/data-mounts.ts'
import { serverIn } from '../engine/container/database-guard.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import { isLoopback } from '../engine/container/tcp-sockets.ts'
import { verdictOf, type Verdict } from './container-health.ts'
import { exposedPorts, isOnLoopback, lookIntervalMs, type ClosedPorts } from './port-check.ts'
import { IDLE_MS, WorkWatch, type Watched } from './work-watch.ts'

/** How long a start may idle in a version that has run well. Each hung start doubles it, so that a slow one ends. */
const HANG_MS = 30_000
/** The share of the listen timeout for a server that has its port on loopback, and so is hardly still starting. */
const LOOPBACK_SHARE = 0.25
/** Disk bytes per sample that a few lines in a log file may take. */
const LOG_BYTES_MAX = 2 ** 15
/** The scripts of the official images and of Bitnami's, which create the data with a temporary server. */
const SETUP_SCRIPT = /^\S*sh \S*(docker-entrypoint|\/setup)\.sh /

export interface Initialization extends Watched {
  readonly inspect: () => Promise<ContainerInspectResponse>
  readonly closedPorts: (container: ContainerInspectResponse) => Promise<ClosedPorts | undefined>
  /** Called after each sample. */
  readonly report: (progress: Progress, container: ContainerInspectResponse) => Promise<void>
}

export interface Progress {
  /** True: it works on its data. False: it is idle past its deadline. Undefined: the progress timeout applies. */
  readonly initializing: boolean | undefined
  /** The ports that it is waited for, once its health check passes. */
  readonly closed: ClosedPorts | undefined
}

/** What keeps a running container from serving. */
type Obstacle =
  | { readonly kind: 'health-check' | 'database-setup' | 'database-start' }
  | { readonly kind: 'ports' | 'ports-on-loopback'; readonly closed: ClosedPorts }

/** Waits until the container serves, has ended, or hangs (`unhealthy`). */
export async function awaitInitialization(start: Initialization, signal: AbortSignal): Promise<Verdict> {
  const { task, clock } = start
  const beganMs = clock.monotonicMs()
  const work = new WorkWatch(start)
  let waiting: { readonly kind: Obstacle['kind']; readonly sinceMs: number } | undefined
  for (; ; await clock.sleep(lookIntervalMs(clock.monotonicMs() - beganMs), signal)) {
    const container = await start.inspect()
    if (verdictOf(container) === 'ended') return 'ended'
    const { isSampleDue } = work
    const obstacle = await findObstacle(start, container, isSampleDue)
    if (obstacle === undefined) return 'healthy'
    if (waiting?.kind !== obstacle.kind) waiting = { kind: obstacle.kind, sinceMs: clock.monotonicMs() }
    const waitedMs = clock.monotonicMs() - waiting.sinceMs
    if (isSampleDue) await work.sample(container, leastWork(task, container, work))
    if (isWaived(task, obstacle, waitedMs, work)) return 'healthy'
    if (!isSampleDue) continue
    const closed = 'closed' in obstacle ? obstacle.closed : undefined
    const initializing = judge(task, container, obstacle, waitedMs, work)
    if (hangs(task, container, initializing, work)) return 'unhealthy'
    await start.report({ initializing, closed }, container)
  }
}

/** @param isThorough also look for a database's setup while the health check fails */
async function findObstacle(
  start: Initialization,
  container: ContainerInspectResponse,
  isThorough: boolean,
): Promise<Obstacle | undefined> {
  if (verdictOf(container) !== 'healthy') {
    const isInSetup = isThorough && (await databaseObstacle(start, container))?.kind === 'database-setup'
    return { kind: isInSetup ? 'database-setup' : 'health-check' }
  }
  const database = await databaseObstacle(start, container)
  if (database !== undefined && database.kind !== 'database-start') return database
  const closed = await start.closedPorts(container)
  return closed === undefined ? database : portObstacle(closed)
}

function portObstacle(closed: ClosedPorts): Obstacle {
  return closed.areRequired && isOnLoopback(closed)
    ? { kind: 'ports-on-loopback', closed: { ...closed, timeoutMs: closed.timeoutMs * LOOPBACK_SHARE } }
    : { kind: 'ports', closed }
}

/**
 * Why a database does not serve other containers. It publishes no port, and usual health checks, such as `pg_isready`
 * without `-h`, pass over its Unix socket: during its image's setup script, and whichever address it listens on.
 */
async function databaseObstacle(
  { task, readSockets, probes }: Initialization,
  container: ContainerInspectResponse,
): Promise<Obstacle | undefined> {
  const [ports, timeoutMs] = [exposedPorts(container), updateLabelsOf(task.serviceAnnotations).listenTimeoutMs]
  if (ports.length === 0 || timeoutMs === 0 || !isStatefulReplica(task)) return undefined
  if (serverIn(container, task.spec?.container) === undefined) return undefined
  const { listeners } = await readSockets(container.State?.Pid ?? 0)
  if (listeners.some(({ address }) => !isLoopback(address))) return undefined
  const processes = [...(await probes.activity(container.Id ?? '')).values()]
  if (processes.some(({ command }) => SETUP_SCRIPT.test(command))) return { kind: 'database-setup' }
  if (task.restart?.byUpdate === true && isOnLoopback({ ports, listeners }))
    return portObstacle({ ports, listeners, timeoutMs, areRequired: true })
  return hasHealthCheck(container.Config) ? undefined : { kind: 'database-start' }
}

/** Whether the container serves after all: it may have given up a port, and a database may have only a Unix socket. */
function isWaived(task: Task, obstacle: Obstacle, waitedMs: number, work: WorkWatch): boolean {
  if ('closed' in obstacle) return !obstacle.closed.areRequired && waitedMs >= obstacle.closed.timeoutMs
  if (obstacle.kind !== 'database-start') return false
  const { listenTimeoutMs } = updateLabelsOf(task.serviceAnnotations)
  return work.idleMs >= IDLE_MS || (task.restart !== undefined && waitedMs >= listenTimeoutMs)
}

/** The value of TaskStatus.initializing. */
function judge(
  task: Task,
  container: ContainerInspectResponse,
  obstacle: Obstacle,
  waitedMs: number,
  work: WorkWatch,
): boolean | undefined {
  // A setup script may pause, but must not hang.
  if (obstacle.kind === 'database-setup') return work.idleMs < progressTimeoutMs(task)
  // A connection explains idleness, as during a long SQL statement, but not that a server listens in the wrong place.
  const listensElsewhere = 'closed' in obstacle && obstacle.closed.listeners.length > 0
  const quietMs = listensElsewhere ? work.idleMs : Math.min(work.idleMs, work.unconnectedMs)
  const idleMaxMs = Math.max(IDLE_MS, work.hasComputed ? updateLabelsOf(task.serviceAnnotations).listenTimeoutMs : 0)
  const isOverdue =
    'closed' in obstacle
      ? obstacle.closed.areRequired && Math.min(quietMs, waitedMs) >= obstacle.closed.timeoutMs
      : verdictOf(container) === 'unhealthy' && quietMs >= idleMaxMs
  if (isOverdue) return false
  return work.isOnData ? true : undefined
}

/** Whether a start of a version that has run well is given up. No deployment may be there to replace it. */
function hangs(
  task: Task,
  container: ContainerInspectResponse,
  initializing: boolean | undefined,
  work: WorkWatch,
): boolean {
  if (task.hungStarts === undefined || verdictOf(container) !== 'unhealthy' || initializing === true) return false
  if (mayImportOrRecover(task, container)) return work.idleMs >= progressTimeoutMs(task)
  // An update has its own limit. So has a slot's first task, which may be the first of its version to migrate.
  const isRestart = task.restart?.byUpdate === false
  const isIdle = isRestart ? work.idleMs >= HANG_MS * 2 ** task.hungStarts : initializing === false
  return isIdle || work.ageMs >= progressTimeoutMs(task)
}

/** Whether the task has data, and is a database or its slot's first task. Both may pause for long in their work. */
function mayImportOrRecover(task: Task, container: ContainerInspectResponse): boolean {
  const isDatabase = serverIn(container, task.spec?.container) !== undefined
  return isStatefulReplica(task) && (isDatabase || task.restart === undefined)
}

function progressTimeoutMs(task: Task): number {
  return updateLabelsOf(task.serviceAnnotations).progressTimeoutMs || Infinity
}

/** Any write to its data counts, until a restart is so late that a record of its retries is the likelier cause. */
function leastWork(task: Task, container: ContainerInspectResponse, work: WorkWatch): number {
  const isLate = task.hungStarts !== undefined && work.ageMs >= progressTimeoutMs(task)
  return isLate && !mayImportOrRecover(task, container) ? LOG_BYTES_MAX : 1
}
