import { isDeepStrictEqual } from 'node:util'
import { nodeMeetsConstraints } from '../../src/api/swarm/constraint.ts'
import type { Node, Service, Task } from '../../src/api/generated/objects.ts'
import { plainTaskSpec } from '../../src/api/swarm/plain-task-spec.ts'
import type { EndpointSpec, TaskSpec } from '../../src/api/generated/specs.ts'

/** Whether a rolling update would keep the task. The CLI's progress displays wait for this. */
export function isUpToDate(service: Service, task: Task, node: Node | undefined): boolean {
  if (task.specVersion === service.specVersion) return true
  if (
    service.spec?.task === undefined ||
    task.spec === undefined ||
    !isDeepStrictEqual(endpointOf(task.endpoint?.spec), endpointOf(service.spec.endpoint))
  )
    return false
  const wanted = plainTaskSpec(service.spec.task)
  const spec = plainTaskSpec(task.spec)
  const isRunnable =
    task.status?.state === 'ready' || task.status?.state === 'starting' || task.status?.state === 'running'
  const compared = isRunnable ? withAuthOf(spec, wanted) : spec
  if (isDeepStrictEqual(compared, wanted)) return true
  const withPlacement: TaskSpec = { ...compared, placement: wanted.placement }
  return (
    node !== undefined &&
    isDeepStrictEqual(withPlacement, { ...wanted, placement: wanted.placement }) &&
    nodeMeetsConstraints(wanted.placement?.constraints, node)
  )
}

function withAuthOf(spec: TaskSpec, wanted: TaskSpec): TaskSpec {
  if (spec.container === undefined || wanted.container === undefined) return spec
  return { ...spec, container: { ...spec.container, registryAuth: wanted.container.registryAuth } }
}

export function endpointOf(spec: EndpointSpec | undefined): EndpointSpec {
  return spec ?? { mode: 'vip', ports: [] }
}
