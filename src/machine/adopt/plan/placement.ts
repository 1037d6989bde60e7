/** Where tasks run, and the constraints that keep them with their data. Pure. */
import type { Node, Service, ServiceSpec, Task, TaskState } from '../../../api/engine/swarm-json.ts'
import type { ClusterState } from '../survey.ts'
import { constraintsOf, isJob, isParked } from './service-specs.ts'

export const ENDED: readonly TaskState[] = ['complete', 'shutdown', 'failed', 'rejected', 'remove', 'orphaned']

export function hostnameOf(node: Node | undefined): string {
  return node?.Description?.Hostname ?? ''
}

export function runningTasks(tasks: readonly Task[], serviceId: string | undefined): readonly Task[] {
  return tasks.filter(
    ({ ServiceID, Status, DesiredState }) =>
      ServiceID === serviceId && Status?.State === 'running' && DesiredState === 'running',
  )
}

/**
 * Whether all tasks of a service have ended and its restart policy starts no new one, as with a one-shot database
 * migration.
 */
export function hasEnded({ ID, Spec }: Service, tasks: readonly Task[]): boolean {
  const condition = Spec?.TaskTemplate?.RestartPolicy?.Condition ?? 'any'
  const states = tasks
    .filter(({ ServiceID }) => ServiceID === ID)
    .sort((one, other) => Date.parse(other.CreatedAt ?? '') - Date.parse(one.CreatedAt ?? ''))
    .map(({ Status }) => Status?.State ?? 'new')
  const isFinal = states[0] === 'complete' ? condition !== 'any' : states[0] === 'failed' && condition === 'none'
  return isFinal && states.every(state => ENDED.includes(state))
}

/**
 * Whether the service is left in Docker. Swarm jobs and global services that have ended are, because creating them in
 * Shoal would run them again.
 */
export function staysInDocker(service: Service, tasks: readonly Task[]): boolean {
  const spec = service.Spec ?? {}
  return isJob(spec) || (Boolean(spec.Mode?.Global) && !isParked(spec) && hasEnded(service, tasks))
}

/** Host names of the nodes that run the service. If no task runs, the node of the newest task that had a container. */
export function nodesOfService({ nodes, tasks }: ClusterState, serviceId: string | undefined): readonly string[] {
  const running = runningTasks(tasks, serviceId)
  const last = tasks
    .filter(({ ServiceID, Status }) => ServiceID === serviceId && (Status?.ContainerStatus?.ContainerID ?? '') !== '')
    .sort((one, other) => Date.parse(other.CreatedAt ?? '') - Date.parse(one.CreatedAt ?? ''))
    .slice(0, 1)
  const ids = new Set((running.length > 0 ? running : last).map(({ NodeID }) => NodeID))
  return nodes
    .filter(({ ID }) => ids.has(ID))
    .map(hostnameOf)
    .sort()
}

/**
 * Host names of the nodes that the constraints allow. Only constraints on a node's id, host name, role and labels are
 * evaluated; others allow every node.
 */
export function allowedNodes(spec: ServiceSpec, nodes: readonly Node[]): readonly string[] {
  return nodes.filter(node => constraintsOf(spec).every(constraint => allows(constraint, node))).map(hostnameOf)
}

/**
 * Constraints that keep a service on the nodes with its data. Without them the scheduler may choose another node, where
 * the volume is empty or stale.
 */
export function pins(spec: ServiceSpec, nodes: readonly Node[], withData: readonly string[] = []): readonly string[] {
  const others = allowedNodes(spec, nodes).filter(name => !withData.includes(name))
  if (withData.length === 0 || others.length === 0) return []
  return withData.length === 1 ? [`node.hostname==${withData.join()}`] : others.map(name => `node.hostname!=${name}`)
}

function allows(constraint: string, node: Node): boolean {
  const [, key = '', operator, wanted = ''] = /^\s*(\S+?)\s*([=!]=)\s*(.*?)\s*$/.exec(constraint) ?? []
  const value = valueOf(key, node)
  return value === undefined || (value.toLowerCase() === wanted.toLowerCase()) === (operator === '==')
}

function valueOf(key: string, node: Node): string | undefined {
  const label = /^node\.labels\.(.+)$/i.exec(key)?.[1]
  if (label !== undefined) return node.Spec?.Labels?.[label] ?? ''
  return new Map([
    ['node.id', node.ID ?? ''],
    ['node.hostname', hostnameOf(node)],
    ['node.role', node.Spec?.Role ?? ''],
  ]).get(key.toLowerCase())
}
