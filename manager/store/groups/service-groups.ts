/** The services of a Compose project that have to run on one node, and which node that is. */
import type { Node, Service, Task } from '../../../src/api/generated/objects.ts'
import { nodeMeetsConstraints } from '../../../src/api/swarm/constraint.ts'
import { ownersOf } from '../../../src/api/swarm/host/sidecars.ts'
import { besideOf } from '../../../src/api/swarm/labels/beside.ts'
import { isComposeService, stackOf } from '../../../src/api/swarm/stack.ts'
import { isTaskDesired, occupiesNode, stateOf } from '../../../src/api/swarm/task-state.ts'
import { isSticky, plainVolumeMounts } from '../../../src/api/swarm/volume/sticky-mounts.ts'
import { memoize } from '../../../src/base/memoize.ts'
import type { StoreView } from '../object-store.ts'
import { nameOf } from '../stack-objects.ts'

/** Services that name each other, as a sidecar does its owner, or share sticky volumes, directly or through others. */
export interface ServiceGroup {
  readonly services: readonly Service[]
  /** The names of their sticky volumes. */
  readonly volumes: readonly string[]
}

/** The groups in which a service names another. Volumes alone need no group: the scheduler follows each of them. */
const groupsAmong = memoize((services: readonly Service[]) => {
  const byService = new Map<string, ServiceGroup>()
  const byVolume = new Map<string, ServiceGroup>()
  for (const service of services) {
    if (namedBy(service).length === 0 || byService.has(service.id)) continue
    const group = tiedServices(services, service)
    if (group.services.length < 2) continue
    for (const { id } of group.services) byService.set(id, group)
    for (const name of group.volumes) byVolume.set(name, group)
  }
  return { byService, byVolume }
})

/** By the id of each member. */
export function serviceGroups(view: StoreView): ReadonlyMap<string, ServiceGroup> {
  return groupsAmong(view.list('service')).byService
}

export function serviceGroupOfVolume(view: StoreView, name: string): ServiceGroup | undefined {
  return groupsAmong(view.list('service')).byVolume.get(name)
}

/** The service with all that are tied to it. Outside `shoal up`, that is the service alone. */
export function tiedServices(all: readonly Service[], service: Service): ServiceGroup {
  const stack = stackOf(service.spec?.annotations)
  const isOfProject = ({ spec }: Service): boolean =>
    isComposeService(spec?.annotations) && stackOf(spec?.annotations) === stack && !(spec?.global ?? spec?.globalJob)
  const others = (isOfProject(service) ? all.filter(isOfProject) : []).map(linksOf)
  const tied = new Map([[service.id, linksOf(service)]])
  // The loop also visits the services that it adds.
  for (const { name, named, volumes } of tied.values())
    for (const other of others)
      if (
        named.includes(other.name) ||
        other.named.includes(name) ||
        other.volumes.some(each => volumes.includes(each))
      )
        tied.set(other.service.id, other)
  const members = [...tied.values()]
  return { services: members.map(each => each.service), volumes: [...new Set(members.flatMap(each => each.volumes))] }
}

function linksOf(service: Service) {
  const volumes = plainVolumeMounts(service, service.spec?.task)
    .filter(mount => isSticky(service, mount) && !mount.source.includes('{{'))
    .map(({ source }) => source)
  return { service, name: nameOf(service), named: namedBy(service), volumes }
}

function namedBy({ spec }: Service): readonly string[] {
  return [
    ...besideOf(spec?.annotations).map(name => `${stackOf(spec?.annotations)}_${name}`),
    ...ownersOf(spec?.task, spec?.annotations).map(({ fullName }) => fullName),
  ]
}

/** The members that are to have tasks. */
export function activeMembers({ services }: ServiceGroup): readonly Service[] {
  return services.filter(({ spec }) => spec?.replicated?.replicas !== 0)
}

/**
 * The node on which a group belongs: that of its volumes, or else the one with most of its tasks, among the nodes that
 * can take new tasks of all members. Undefined if the group is yet to get a node.
 * @param placed tasks that have got a node which the view does not show yet
 */
export function nodeOfGroup(view: StoreView, group: ServiceGroup, placed: readonly Task[] = []): string | undefined {
  const tasks = group.services.flatMap(({ id }) => placedTasksOf(view, id, placed))
  const withData = group.volumes.flatMap(name => view.volumesNamed(name)).map(({ nodeId }) => nodeId)
  const candidates =
    withData.length > 0
      ? withData
      : openNodesFor(
          view,
          group,
          tasks.map(({ nodeId }) => nodeId),
        )
  const ranked = [...new Set(candidates)].sort().map(id => {
    const there = tasks.filter(({ nodeId }) => nodeId === id)
    return { id, running: there.filter(task => stateOf(task) === 'running').length, all: there.length }
  })
  return ranked.sort((a, b) => b.running - a.running || b.all - a.all)[0]?.id
}

/**
 * The node on which a member's task belongs. For a sidecar that is its owner's, which data may keep away from the
 * group.
 * @param placed see nodeOfGroup()
 */
export function nodeOfMember(
  view: StoreView,
  group: ServiceGroup,
  task: Task,
  placed: readonly Task[] = [],
): string | undefined {
  const nodeId = nodeOfGroup(view, group, placed)
  const ofOwners = ownersOf(task.spec, task.serviceAnnotations)
    .flatMap(({ fullName }) => placedTasksOf(view, view.findByName('service', fullName)?.id, placed))
    .flatMap(owner => view.get('node', owner.nodeId) ?? [])
    .filter(isOpen)
  return ofOwners.some(({ id }) => id === nodeId) ? nodeId : (ofOwners[0]?.id ?? nodeId)
}

/**
 * Those of the nodes that take new tasks and meet all members' constraints. Constraints that no node meets are left
 * out.
 */
export function openNodesFor(view: StoreView, group: ServiceGroup, nodeIds: readonly string[]): readonly string[] {
  const suits = (node: Node): boolean =>
    activeMembers(group).every(({ spec }) => nodeMeetsConstraints(spec?.task?.placement?.constraints, node))
  const open = [...new Set(nodeIds)].flatMap(id => view.get('node', id) ?? []).filter(isOpen)
  return (open.every(suits) || view.list('node').some(suits) ? open.filter(suits) : open).map(({ id }) => id)
}

function isOpen({ spec, status }: Node): boolean {
  return status?.state !== 'down' && (spec?.availability ?? 'active') === 'active'
}

function placedTasksOf(view: StoreView, serviceId: string | undefined, placed: readonly Task[]): readonly Task[] {
  if (serviceId === undefined) return []
  const stored = view.tasksOfService(serviceId).filter(task => occupiesNode(task) && isTaskDesired(task))
  return [...stored, ...placed.filter(task => task.serviceId === serviceId)]
}
