/**
 * Stable host names for stateful replicas deployed by `shoal up`. Servers such as RabbitMQ store their data under the
 * host name, so each task inherits it, and sticky volumes record it for when there is no task.
 */
import type { Task, Volume } from '../../src/api/generated/objects.ts'
import { COMPOSE_SERVICE_LABEL } from '../../src/api/swarm/stack.ts'
import { dataMountsOf, isStatefulReplica } from '../../src/api/swarm/volume/data-mounts.ts'
import { isNamedBy } from '../../src/api/swarm/volume/sticky-mounts.ts'
import { volumeName } from '../../src/api/swarm/volume/volume-labels.ts'
import type { StoreView } from './object-store.ts'

const HOSTNAME_LENGTH_MAX = 63
/** A container without a host name gets this much of its id. */
const SHORT_ID_LENGTH = 12

/** Gives a new task the host name of its predecessors, or else the name that Compose would give its container. */
export function withInheritedHostname(task: Task, findTask: (id: string) => Task | undefined): Task {
  if (!needsHostname(task)) return task
  let earlier: Task | undefined = task
  while (earlier !== undefined && actualHostname(earlier) === undefined)
    earlier = findTask(earlier.restart?.predecessorId ?? '')
  const inherited = earlier && dataMountsOf(earlier.spec?.container).length > 0 ? actualHostname(earlier) : undefined
  return { ...task, hostname: inherited ?? defaultHostname(task) }
}

/** Gives a task that is being placed the host name that its data was written under, if its volumes know it. */
export function withRecordedHostname(view: StoreView, task: Task, volumes: readonly Volume[]): Task {
  if (!needsHostname(task) || task.status?.container !== undefined) return task
  const recordedForReplica = volumes.flatMap(volume => volume.hostnames.filter(each => isOfReplica(each, task)))
  const [recorded] =
    recordedForReplica.length > 0 ? recordedForReplica : volumes.flatMap(volume => leftByRename(view, task, volume))
  return recorded === undefined ? task : { ...task, hostname: recorded.hostname }
}

/** Records the host name of a task that writes the volume, unless its replica has one already. */
export function withHostnameOf(volume: Volume, task: Task): Volume {
  if (!needsHostname(task) || volume.hostnames.some(each => isOfReplica(each, task))) return volume
  const [hostname, target] = [actualHostname(task), targetOf(task, volume)]
  if (hostname === undefined || target === undefined) return volume
  return {
    ...volume,
    hostnames: [...volume.hostnames, { service: serviceOf(task), slot: task.slot, target, hostname }],
  }
}

/** Puts the host name into the spec that a node gets, where all versions of the agent read it. */
export function withHostnameInSpec(task: Task): Task {
  const { spec, hostname } = task
  if (hostname === undefined || spec?.container === undefined) return task
  return { ...task, spec: { ...spec, container: { ...spec.container, hostname } } }
}

function needsHostname(task: Task): boolean {
  if (!isStatefulReplica(task)) return false
  const { container, networks = [] } = task.spec ?? {}
  const hasNameOfHost = container?.host?.utsMode === 'host' || networks.some(({ target }) => target === 'host')
  // Programs with Docker's socket look their own container up by the default host name, which is its id.
  const inspectsItself = container?.mounts.some(({ target }) => target.endsWith('/docker.sock')) === true
  return container?.hostname === '' && !hasNameOfHost && !inspectsItself
}

function actualHostname({ hostname, spec, status }: Task): string | undefined {
  if (spec?.container?.hostname !== '') return undefined
  return hostname ?? (status?.container?.containerId.slice(0, SHORT_ID_LENGTH) || undefined)
}

/** A Compose-style container name, such as "shop-db-1". */
function defaultHostname({ serviceAnnotations, slot, nodeId }: Task): string {
  const name = `${serviceAnnotations?.name}-${slot > 0 ? slot : nodeId.slice(0, SHORT_ID_LENGTH)}`
  return name
    .toLowerCase()
    .replace(/[^a-z0-9]+/g, '-')
    .slice(-HOSTNAME_LENGTH_MAX)
    .replace(/^-/, '')
}

/** Host names left by a renamed service: recorded for the same slot and mount path, and used by no current service. */
function leftByRename(view: StoreView, task: Task, volume: Volume): Volume['hostnames'] {
  const present = volume.users.map(
    ({ service }) => view.findByName('service', service)?.spec?.annotations?.labels[COMPOSE_SERVICE_LABEL],
  )
  const taken = volume.hostnames.filter(({ service }) => present.includes(service)).map(({ hostname }) => hostname)
  return volume.hostnames.filter(
    ({ slot, target, hostname }) =>
      slot === task.slot && target === targetOf(task, volume) && !taken.includes(hostname),
  )
}

function isOfReplica({ service, slot }: Volume['hostnames'][number], task: Task): boolean {
  return service === serviceOf(task) && slot === task.slot
}

function serviceOf({ serviceAnnotations }: Task): string {
  return serviceAnnotations?.labels[COMPOSE_SERVICE_LABEL] ?? ''
}

function targetOf({ spec }: Task, volume: Volume): string | undefined {
  return dataMountsOf(spec?.container).find(mount => isNamedBy(mount, volumeName(volume)))?.target
}
