/**
 * Waits for a stateful replica (a `shoal up` task with persistent data) to initialise. A server that is killed while it
 * creates its data treats the partial files as complete at its next start, and one that is killed during recovery never
 * finishes it.
 */
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { THROWAWAY_LABEL } from '../../src/api/swarm/stack.ts'
import { isStatefulReplica } from '../../src/api/swarm/volume/data-mounts.ts'
import type { Clock } from '../../src/base/clock.ts'
import { serverIn } from '../engine/container/database-guard.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import { verdictOf, type Verdict } from './container-health.ts'
import type { Activity, ReadActivity } from '../engine/container/process-activity.ts'

const POLL_MS = 100
/** Interval of activity samples. Also delays the first report, so that a quick start costs the managers no write. */
const SAMPLE_MS = 2_000
/** A server that has done no work for this long is not initialising. */
const IDLE_MS = 60_000
/** I/O bytes per sample from which a server counts as busy: more than serving and logging a health check takes. */
const BUSY_BYTES = { disk: 2 ** 19, all: 2 ** 23 }
/** The official images' script, which creates the data with a temporary server and then becomes the real one. */
const SETUP_SCRIPT = /^\S*sh \S*docker-entrypoint\.sh /

export interface Initialization {
  readonly task: Task
  readonly inspect: () => Promise<ContainerInspectResponse>
  /** Where the process listens, as `ADDRESS:PORT`. */
  readonly listeners: (pid: number) => Promise<readonly string[]>
  readonly readActivity: ReadActivity
  /**
   * Called after each sample, with TaskStatus.initializing. True: the server must not be interrupted. False: it is idle
   * and unhealthy. Undefined: neither.
   */
  readonly report: (initializing: boolean | undefined, container: ContainerInspectResponse) => Promise<void>
  readonly clock: Clock
}

/** Whether the end of the task's initialisation can be seen: by its health check, or by a database's port. */
export function mayInitialize(task: Task, container: ContainerInspectResponse): boolean {
  return isStatefulReplica(task) && (hasHealthCheck(container.Config) || isDatabaseWithPort(task, container))
}

function isDatabaseWithPort(task: Task, container: ContainerInspectResponse): boolean {
  const hasPort = Object.keys(container.Config?.ExposedPorts ?? {}).length > 0
  return hasPort && updateLabelsOf(task.serviceAnnotations).listenTimeoutMs > 0 && serverIn(container) !== undefined
}

/**
 * Waits until the container is ready or has exited. A failing health check ends the wait only once the server is idle,
 * and only during an update, which can roll back, or if the service runs on a throwaway copy of its data.
 */
export async function awaitInitialization(initialization: Initialization, signal: AbortSignal): Promise<Verdict> {
  const { task, clock } = initialization
  const mayFail = task.restart?.byUpdate === true || THROWAWAY_LABEL in (task.serviceAnnotations?.labels ?? {})
  const beganMs = clock.monotonicMs()
  const listenLimitMs = task.restart === undefined ? Infinity : updateLabelsOf(task.serviceAnnotations).listenTimeoutMs
  let [lastSampleAtMs, lastBusyAtMs] = [beganMs, beganMs]
  let sample: Activity = new Map()
  for (; ; await clock.sleep(POLL_MS, signal)) {
    const container = await initialization.inspect()
    const [verdict, hasCheck, nowMs] = [verdictOf(container), hasHealthCheck(container.Config), clock.monotonicMs()]
    if (verdict === 'ended') return verdict
    const isSampleDue = nowMs - lastSampleAtMs >= SAMPLE_MS
    if (hasCheck && verdict !== 'healthy' && !isSampleDue) continue
    const listens = (await initialization.listeners(container.State?.Pid ?? 0)).some(
      each => !/^(127\.|\[::1\])/.test(each),
    )
    // Without a health check, also stop waiting for a port on idleness or timeout: a database may serve only a Unix
    // socket.
    const isWaitOver = listens || nowMs - lastBusyAtMs >= IDLE_MS || nowMs - beganMs >= listenLimitMs
    const seemsReady = hasCheck ? verdict === 'healthy' : isWaitOver
    if (seemsReady && (listens || !(await isInSetup(initialization, container)))) return 'healthy'
    if (!isSampleDue) continue
    const before = sample
    sample = await initialization.readActivity(container.Id ?? '')
    lastSampleAtMs = nowMs
    if (wasBusy(before, sample, listens)) lastBusyAtMs = nowMs
    // A data import may be idle while it waits for something else. Common images open their port only after it.
    const isInitializing =
      nowMs - lastBusyAtMs < IDLE_MS || (!listens && (!mayFail || serverIn(container) !== undefined))
    if (!isInitializing && verdict === 'unhealthy' && mayFail) return verdict
    await initialization.report(isInitializing || (verdict === 'unhealthy' ? false : undefined), container)
  }
}

/**
 * Whether a database image's entrypoint script is still running. Usual health checks, such as `pg_isready` without
 * `-h`, already pass at that stage.
 */
async function isInSetup(
  { task, readActivity }: Initialization,
  container: ContainerInspectResponse,
): Promise<boolean> {
  if (!isDatabaseWithPort(task, container)) return false
  return [...(await readActivity(container.Id ?? '')).values()].some(({ command }) => SETUP_SCRIPT.test(command))
}

/**
 * Compares only processes that are in both samples, which excludes health checks. A parent's counters include its
 * exited children.
 */
function wasBusy(before: Activity, now: Activity, listens: boolean): boolean {
  const grown = (kind: keyof typeof BUSY_BYTES): number =>
    [...now].reduce((sum, [pid, counters]) => sum + counters[kind] - (before.get(pid) ?? counters)[kind], 0)
  return grown('all') >= BUSY_BYTES.all || grown('disk') >= (listens ? BUSY_BYTES.disk : 1)
}
