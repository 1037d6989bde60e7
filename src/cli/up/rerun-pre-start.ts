/** Runs the `pre_start` steps of a service again when a deployment recreates that service, as Compose does. */
import type { StackChange, StackPlan, StackRequest } from '../../api/engine/stack-json.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import { serviceOfPreStartJob } from '../../compose/project/pre-start.ts'
import { withForceUpdate } from './make-request.ts'

/**
 * Forces an update of the deployed steps of each service that the plan gives new containers. A hash of the service in
 * the step's spec would need no plan, but would run every deployed step when it first appears.
 */
export async function withPreStartReruns(
  request: StackRequest,
  running: readonly Service[],
  plan: () => Promise<Pick<StackPlan, 'Changes'>>,
): Promise<StackRequest> {
  const specs = request.Services ?? []
  const deployed = ({ Name }: ServiceSpec): Service | undefined => running.find(({ Spec }) => Spec?.Name === Name)
  if (!specs.some(spec => serviceOfPreStartJob(nameOf(spec)) !== undefined && deployed(spec))) return request
  const changed = (await plan()).Changes.filter(recreates).map(({ Name }) => Name)
  const recreated = new Set<string | undefined>(specs.filter(({ Name = '' }) => changed.includes(Name)).map(nameOf))
  const Services = specs.map(spec =>
    recreated.has(serviceOfPreStartJob(nameOf(spec))) ? withForceUpdate(spec, deployed(spec)) : spec,
  )
  return { ...request, Services }
}

function nameOf({ Labels }: ServiceSpec): string {
  return Labels?.[COMPOSE_SERVICE_LABEL] ?? ''
}

/** Scaling down also stops tasks, and a stopped service has none to replace, so the changed fields decide. */
function recreates({ Kind, Action, Fields }: StackChange): boolean {
  const isOfContainer = (path: string): boolean => /^(TaskTemplate\.(?!Placement)|EndpointSpec\.)/.test(path)
  return Kind === 'service' && Action !== 'remove' && Fields.some(({ Path }) => isOfContainer(Path))
}
