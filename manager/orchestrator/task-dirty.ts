import { labelsForPorts } from '../../src/api/engine/port-sources.ts'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import { isRouted } from '../../src/api/swarm/http/read-http-routes.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import type { RestartPolicy, TaskSpec } from '../../src/api/generated/specs.ts'
import { plainTaskSpec } from '../../src/api/swarm/plain-task-spec.ts'
import { isAtLeast, isTerminal, stateOf } from '../../src/api/swarm/task-state.ts'
import { isSameData } from '../../src/base/same-data.ts'
import { endpointOf } from '../control/is-up-to-date.ts'

/** A cache for callers that ask about many tasks, which share their templates. */
export type PlainSpecs = Map<TaskSpec, TaskSpec>

/**
 * Whether the service's template changed in a way that needs a new task. A changed placement does not while the task's
 * node satisfies it, nor do changed registry credentials once the image is there.
 */
export function isTaskDirty(service: Service, task: Task, node: Node | undefined, cache?: PlainSpecs): boolean {
  if (lacksIngress(service, task)) return true
  if (task.specVersion === service.specVersion) return false
  if (service.spec?.task === undefined || task.spec === undefined) return service.spec?.task !== task.spec
  const wanted = plainOf(service.spec.task, cache)
  const actual = plainOf(task.spec, cache)
  if (!isSameData(endpointOf(service.spec.endpoint), endpointOf(task.endpoint?.spec))) return true
  if (hasOtherPortSources(service, task)) return true
  const state = stateOf(task)
  const hasImage = isAtLeast(state, 'ready') && !isTerminal(state)
  const keepsNode = node !== undefined && nodeMeetsConstraints(wanted.placement?.constraints, node)
  return !isSameData(comparable(wanted, actual, { hasImage, keepsNode }), actual)
}

/** The first route of the HTTP ingress puts a service on the ingress network: tasks from before cannot be reached. */
export function lacksIngress({ spec, endpoint }: Service, task: Task): boolean {
  if (endpoint === undefined || task.networks.length === endpoint.virtualIps.length || stateOf(task) === 'new')
    return false
  return (
    isRouted(spec?.annotations?.labels ?? {}) &&
    endpoint.virtualIps.some(vip => !task.networks.some(({ networkId }) => networkId === vip.networkId))
  )
}

/** The sources of ports in host mode are labels of the task's container. Those of the routing mesh change in place. */
function hasOtherPortSources({ spec }: Service, task: Task): boolean {
  const ports = spec?.endpoint?.ports.flatMap(port => (port.publishMode === 'host' ? port.publishedPort : [])) ?? []
  return !isSameData(
    labelsForPorts(spec?.annotations?.labels, ports),
    labelsForPorts(task.serviceAnnotations?.labels, ports),
  )
}

function plainOf(spec: TaskSpec, cache: PlainSpecs | undefined): TaskSpec {
  const plain = cache?.get(spec) ?? plainTaskSpec(spec)
  cache?.set(spec, plain)
  return plain
}

/** `wanted` with the values of `actual` in fields whose differences do not matter. */
function comparable(
  wanted: TaskSpec,
  actual: TaskSpec,
  ignore: { readonly hasImage: boolean; readonly keepsNode: boolean },
): TaskSpec {
  const { placement: _, restart: policy, ...rest } = wanted
  const restart = withSameWindow(policy, actual.restart)
  const placement = ignore.keepsNode ? actual.placement : wanted.placement
  const container =
    ignore.hasImage && wanted.container !== undefined && actual.container !== undefined
      ? { ...wanted.container, registryAuth: actual.container.registryAuth }
      : wanted.container
  return {
    ...rest,
    ...(placement !== undefined && { placement }),
    ...(container !== undefined && { container }),
    ...(restart !== undefined && { restart }),
  }
}

/** A restart window of 0 means none. Tasks made by older managers lack the window where a client sent 0. */
function withSameWindow(
  wanted: RestartPolicy | undefined,
  actual: RestartPolicy | undefined,
): RestartPolicy | undefined {
  if (wanted === undefined || actual === undefined || (wanted.windowNs ?? 0) !== (actual.windowNs ?? 0)) return wanted
  const { windowNs: _, ...rest } = wanted
  return { ...rest, ...(actual.windowNs !== undefined && { windowNs: actual.windowNs }) }
}
