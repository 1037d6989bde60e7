/** What several features ask about services, or do to them. */
import { replicasOf, updateConfigOf, type EffectiveUpdateConfig } from '../../../src/api/swarm/defaults.ts'
import type { Node, Service, Task } from '../../../src/api/generated/objects.ts'
import { nodeMeetsConstraints } from '../../../src/api/swarm/constraint.ts'
import type { ClusterSpec, ServiceSpec, TaskSpec } from '../../../src/api/generated/specs.ts'
import { isJobMode, serviceMode } from '../../../src/api/swarm/task-state.ts'
import type { UpdateCall } from '../../../src/http/routes/control-backend.ts'
import type { StoreView } from '../../../manager/store/object-store.ts'
import type { Container } from './container.ts'
import { HOST_MEMORY_GB } from './executor.ts'
import type { World } from './world.ts'

export function nameOf(object: { readonly spec?: { readonly annotations?: { readonly name: string } } }): string {
  return object.spec?.annotations?.name ?? ''
}

export function imageOf(spec: ServiceSpec | undefined): string {
  return spec?.task?.container?.image ?? ''
}

export function taskImageOf(task: Task): string {
  return task.spec?.container?.image ?? ''
}

/** Whether its tasks are meant to keep running: it is neither a job nor started by a schedule. */
export function isServer(service: Service): boolean {
  return !isJobMode(serviceMode(service)) && service.spec?.annotations?.labels['swarm.cronjob.enable'] === undefined
}

export function alwaysRestarts({ spec }: Task): boolean {
  return (spec?.restart?.condition ?? 'any') === 'any' && (spec?.restart?.attemptsMax ?? 0) === 0
}

/** The settings of its present update or rollback. */
export function rolloutOf({ spec, updateStatus }: Service): EffectiveUpdateConfig {
  return updateConfigOf(updateStatus?.state.startsWith('rollback') === true ? spec?.rollback : spec?.update)
}

export function isAvailable(node: Node | undefined): boolean {
  return node?.status?.state === 'ready' && node.spec?.availability === 'active'
}

/** The nodes that may get new tasks of the service. */
export function nodesFor(view: StoreView, { spec }: Service): readonly Node[] {
  return view
    .list('node')
    .filter(node => isAvailable(node) && nodeMeetsConstraints(spec?.task?.placement?.constraints, node))
}

export function wantedReplicas(view: StoreView, service: Service): number {
  return serviceMode(service) === 'global' ? nodesFor(view, service).length : replicasOf(service.spec)
}

export function healthyContainers(world: World, service: Service): readonly Container[] {
  return world.hosts.flatMap(({ containers }) =>
    [...containers.values()].filter(({ task, state }) => task.serviceId === service.id && state === 'healthy'),
  )
}

/** As `docker service update`: reads the service, and writes it back with a change. */
export async function updateService(
  world: World,
  name: string,
  change: (spec: ServiceSpec) => ServiceSpec,
): Promise<void> {
  const control = world.control()
  const { id, meta, spec } = await control.get('service', name)
  if (spec === undefined) return
  const version = meta?.version ?? 0
  await control.update({ kind: 'service', id, version, spec: change(spec), registryAuthFrom: 'spec' })
}

/** As `shoal secret update`. */
export async function updateSecret(
  world: World,
  name: string,
  data: string,
  { restarts = false, isPlain = false } = {},
): Promise<void> {
  const control = world.control()
  const { id, meta, spec } = await control.get('secret', name)
  await control.update({
    kind: 'secret',
    id,
    version: meta?.version ?? 0,
    spec: spec && { ...spec, data: Buffer.from(data) },
    ...(!isPlain && { rotation: { person: 'ada', restarts } }),
  })
}

/** As `docker swarm update`. An empty label counts as absent. */
export async function updateCluster(
  world: World,
  { labels, ...settings }: Partial<ClusterSpec> & { readonly labels?: Readonly<Record<string, string>> },
  call: Partial<UpdateCall<'cluster'>> = {},
): Promise<void> {
  const control = world.control()
  const [{ id = '', meta, spec } = {}] = await control.list('cluster', {})
  const merged = Object.entries({ ...spec?.annotations?.labels, ...labels }).filter(([, value]) => value !== '')
  const changed = spec && { ...spec, ...settings, annotations: { name: 'default', labels: Object.fromEntries(merged) } }
  await control.update({ ...call, kind: 'cluster', id, version: meta?.version ?? 0, spec: changed })
}

/** As `docker kill` on one of the service's containers. */
export function killContainer(world: World, name: string, which: 'any' | 'oldest' = 'any'): Promise<void> {
  const running = world.containers.filter(each => each.isRunning && each.task.serviceAnnotations?.name === name)
  return world.during(async () => (which === 'any' ? world.dice.pick(running) : running[0])?.exit(137), [])
}

export function withImage(spec: ServiceSpec, image: string): ServiceSpec {
  const { task } = spec
  return task?.container === undefined ? spec : { ...spec, task: { ...task, container: { ...task.container, image } } }
}

/** The tasks of a service in a few words each, for messages. */
export function describeTasks(view: StoreView, service: Service): string {
  return view
    .tasksOfService(service.id)
    .filter(task => task.desiredState !== 'shutdown' || task.status?.state === 'running')
    .map(task => {
      const { state = 'new', err = '' } = task.status ?? {}
      const notes = [task.standby === true ? 'on standby' : '', task.waitsFor ?? '', err].filter(Boolean).join(', ')
      return `${task.slot} ${taskImageOf(task)} ${state}->${task.desiredState} ${task.nodeId} ${notes}`.trim()
    })
    .join('; ')
}

/** A global service neither updates nor restarts such a task. */
export function isOnPausedNode(view: StoreView, { slot, nodeId }: Task): boolean {
  return slot === 0 && view.get('node', nodeId)?.spec?.availability === 'pause'
}

/** Whether the spec asks for what no simulated host has. */
export function fitsNowhere(spec: TaskSpec | undefined): boolean {
  const isTooLarge = (spec?.resources?.reservations?.memoryBytes ?? 0) > HOST_MEMORY_GB * 2 ** 30
  return isTooLarge || spec?.placement?.constraints.includes('node.platform.os==linx') === true
}
