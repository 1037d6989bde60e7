/**
 * A replica without a health check runs at once, as under Compose, although its server may need a minute to open its
 * port. Its node reports that time, so that the managers do not blame the dependents that exit meanwhile.
 */
import type { ContainerInspectResponse } from '../../src/api/engine/engine-json.ts'
import { updateLabelsOf } from '../../src/api/swarm/labels/update-labels.ts'
import { isComposeReplica } from '../../src/api/swarm/stack.ts'
import { hasHealthCheck } from '../engine/container/run/health.ts'
import { isLoopback } from '../engine/container/tcp-sockets.ts'
import { exposedPorts } from './port-check.ts'
import type { Watched } from './work-watch.ts'

/** The interval of looks grows with the wait, since a worker may have its image's EXPOSE and never listen. */
const INTERVAL_MIN_MS = 500
const INTERVAL_SHARE = 1 / 10

type Replica = Pick<Watched, 'task' | 'readSockets' | 'clock'>

/** Whether the container exposes a port, does not listen yet, and is within its listen timeout. */
export async function isOpening(replica: Replica, container: ContainerInspectResponse): Promise<boolean> {
  const { task, readSockets } = replica
  if (!isComposeReplica(task) || hasHealthCheck(container.Config) || exposedPorts(container).length === 0) return false
  if (!(ageMs(replica, container) < updateLabelsOf(task.serviceAnnotations).listenTimeoutMs)) return false
  return (await readSockets(container.State?.Pid ?? 0)).listeners.every(({ address }) => isLoopback(address))
}

export async function awaitOpening(
  replica: Replica,
  container: ContainerInspectResponse,
  signal: AbortSignal,
): Promise<void> {
  while (await isOpening(replica, container))
    await replica.clock.sleep(Math.max(INTERVAL_MIN_MS, ageMs(replica, container) * INTERVAL_SHARE), signal)
}

function ageMs({ clock }: Replica, { State }: ContainerInspectResponse): number {
  return clock.nowMs() - Date.parse(State?.StartedAt ?? '')
}
