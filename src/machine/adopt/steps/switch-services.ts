/** Stops and starts the services of a move in either cluster, and waits for the effect. */
import type { ServiceSpec, Task, TaskState } from '../../../api/engine/swarm-json.ts'
import { type ApiClient, isOutOfSequence } from '../../../client/api-client.ts'
import type { AdoptDeps, Clusters, EngineName } from '../adopt-host.ts'
import type { MoveRecord } from '../move-record.ts'
import { ENDED, pins, runningTasks } from '../plan/placement.ts'
import type { PlannedService } from '../plan/service-needs.ts'
import { isParked, parked, unparked, withoutPins, withPins } from '../plan/service-specs.ts'
import { ifFound, inParallel, pollPending, waitFor } from '../requests.ts'

const SERVICE_NAME_LABEL = 'com.docker.swarm.service.name'
const UNASSIGNED: readonly TaskState[] = ['new', 'allocated', 'pending']
/** A task counts as up when it has run this long: Docker's default for monitoring an update. */
const STABLE_MS = 5000
const PORT_RELEASE_MS = 10_000
/** Updates are retried on version conflicts, because the managers also write to services. */
const UPDATE_TRIES = 5

/** Parks the services: they stay in Docker, but without tasks and published ports. */
export async function parkInDocker({ docker }: Clusters, services: readonly PlannedService[]): Promise<void> {
  for (const { id } of services) await updateService(docker, id, spec => (isParked(spec) ? undefined : parked(spec)))
}

export async function unparkInDocker({ docker }: Clusters, record: MoveRecord): Promise<void> {
  const nodes = await docker.get('/nodes')
  for (const saved of record.services)
    await updateService(docker, saved.id, spec => {
      if (!isParked(spec)) return undefined
      const restored = withoutPins(unparked(spec, saved))
      return withPins(restored, pins(restored, nodes, record.nodes[saved.name]))
    })
}

export async function removeFromShoal({ shoal }: Clusters, record: MoveRecord): Promise<void> {
  for (const { ID = '', Spec } of await shoal.get('/services'))
    if (record.services.some(({ name }) => name === Spec?.Name)) await ifFound(shoal.delete(`/services/${ID}`))
}

/** Waits until both the managers and every host report that no task of the services can run any more. */
export async function waitUntilStopped(
  clusters: Clusters,
  engine: EngineName,
  services: readonly PlannedService[],
  deps: AdoptDeps,
): Promise<void> {
  const names = services.map(({ name }) => name)
  const graceNs = Math.max(0, ...services.map(({ spec }) => spec.TaskTemplate?.ContainerSpec?.StopGracePeriod ?? 0))
  await waitFor(deps, deps.timeoutMs + graceNs / 1e6, async () => {
    // A removed service's tasks cannot be found by name, so take all tasks that belong to no other service.
    const others = (await clusters[engine].get('/services'))
      .filter(({ Spec }) => !names.includes(Spec?.Name ?? ''))
      .map(({ ID }) => ID)
    const tasks = (await clusters[engine].get('/tasks')).filter(
      task => (task.ServiceID ?? '') !== '' && !others.includes(task.ServiceID) && mayRun(task),
    )
    if (tasks.length > 0) return tasks.map(({ ID = '' }) => `task ${ID} has not stopped`)
    const running = await inParallel(clusters.hosts, async host =>
      (await host[engine].get('/containers/json'))
        .map(({ Labels }) => Labels?.[SERVICE_NAME_LABEL] ?? '')
        .filter(name => names.includes(name))
        .map(name => `${name} still runs on ${host.hostname}`),
    )
    return running.flat()
  })
}

/**
 * Waits until the ports of the routing mesh have no listener. Another program may have one of them on some host, which
 * both engines tolerate, so a timeout is no error.
 */
export async function waitForPortsReleased({ hosts }: Clusters, record: MoveRecord, deps: AdoptDeps): Promise<void> {
  const checks = record.services
    .flatMap(({ ports }) => ports)
    .filter(({ PublishMode, PublishedPort = 0 }) => PublishMode !== 'host' && PublishedPort !== 0)
    .map(({ Protocol, PublishedPort }) => `ss -Hln${Protocol === 'udp' ? 'u' : 't'} sport = :${Number(PublishedPort)}`)
  if (checks.length === 0) return
  await inParallel(hosts, async host =>
    pollPending(deps, PORT_RELEASE_MS, async () =>
      (await host.run(`{ ${checks.join('; ')}; } 2>/dev/null || true`)).split('\n').filter(line => line !== ''),
    ),
  )
}

/** Waits until each service has as many stable tasks as it had before the move. A health check delays `running`. */
export async function waitUntilRunning(api: ApiClient, record: MoveRecord, deps: AdoptDeps): Promise<void> {
  const firstSeenMs = new Map<string | undefined, number>()
  await waitFor(deps, deps.timeoutMs + STABLE_MS, async () => {
    const services = await api.get('/services')
    const tasks = await api.get('/tasks')
    const nowMs = deps.clock.monotonicMs()
    return record.services.flatMap(({ name, running, replicas = running }) => {
      const id = services.find(({ Spec }) => Spec?.Name === name)?.ID
      const serviceTasks = runningTasks(tasks, id)
      for (const { ID } of serviceTasks) if (!firstSeenMs.has(ID)) firstSeenMs.set(ID, nowMs)
      const stable = serviceTasks.filter(({ ID }) => nowMs - (firstSeenMs.get(ID) ?? nowMs) >= STABLE_MS).length
      const wanted = Math.min(running, replicas)
      if (stable >= wanted) return []
      const error = tasks.findLast(({ ServiceID, Status }) => ServiceID === id && (Status?.Err ?? '') !== '')?.Status
        ?.Err
      return `${name} has ${stable} of ${wanted} tasks running${error === undefined ? '' : ` (${error})`}`
    })
  })
}

/** Whether a task runs or may still start. An unassigned, unwanted task never starts, even if it stays pending. */
function mayRun({ Status, DesiredState }: Task): boolean {
  const state = Status?.State ?? 'new'
  return (
    !ENDED.includes(state) &&
    !(UNASSIGNED.includes(state) && (DesiredState === 'shutdown' || DesiredState === 'remove'))
  )
}

/** @param change returns undefined if the spec is as it should be */
async function updateService(
  api: ApiClient,
  id: string,
  change: (spec: ServiceSpec) => ServiceSpec | undefined,
): Promise<void> {
  for (let tries = 1; ; tries++) {
    const { Spec, Version } = await api.get(`/services/${id}`)
    const spec = change(Spec ?? {})
    try {
      if (spec !== undefined) await api.post(`/services/${id}/update`, spec, { version: Version?.Index })
      return
    } catch (error) {
      if (tries === UPDATE_TRIES || !isOutOfSequence(error)) throw error
    }
  }
}
