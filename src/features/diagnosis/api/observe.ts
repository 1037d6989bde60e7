import type { Node, Service, Task } from '../../../api/generated/objects.ts'
import type { Trouble } from '../../../api/generated/troubles.ts'
import type { HostResources } from '../../../api/swarm/resource-step.ts'
import { REQUEST_STEP_MS, type RequestCounts } from '../../../api/swarm/response-times.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { taskSlotText } from '../../../api/swarm/task-name.ts'
import { isJobMode, isTaskServing, occupiesSlot, serviceMode } from '../../../api/swarm/task-state.ts'
import { groupBy } from '../../../base/group-by.ts'
import { printableLine } from '../../../base/text/printable.ts'
import { DIAGNOSIS_RANGES, type UnreadNode } from '../model.ts'
import { RECENT_STEPS, type ByAge } from '../node/read-figures.ts'
import { addSums, NO_SUMS, totalOf, type PathSums, type ServiceSums, type Total } from '../node/sums.ts'
import { hostnameOf, type ClusterFigures } from './ask-nodes.ts'
import { deploymentsOf, type Deployment } from './deployments.ts'

/** The verdict rests on one minute and the step that is under way, or on up to two minutes if requests are few. */
const WINDOW_STEPS = 7
const WINDOW_REQUESTS = 20

/** What the managers know of a service and its surroundings. */
export interface Subject {
  readonly service: Service
  readonly isRouted: boolean
  readonly tasks: readonly Task[]
  /** The running tasks of all services on its networks, other than the ingress network. */
  readonly peers: readonly Task[]
  /** The names of the databases among those, by service id. */
  readonly databases: ReadonlyMap<string, string>
  readonly nodes: readonly Node[]
  readonly troubles: readonly Trouble[]
  /** Whether the caller may learn the name of a service, or with an empty id that of a container. */
  readonly maySee: (serviceId: string) => boolean
}

/** A service or container on a host, with its mean CPU use and its most memory. Unnamed if the caller may not see it. */
export interface Neighbour {
  readonly name: string | undefined
  readonly isOwn: boolean
  readonly cpus: number
  readonly memoryBytes: number
}

export interface ObservedHost {
  readonly cpus: number
  readonly cpuCount: number
  readonly users: readonly Neighbour[]
}

export interface ObservedTask extends Total {
  readonly id: string
  readonly name: string
  readonly node: string
  readonly host: ObservedHost | undefined
  /** It belongs to the last deployment. */
  readonly isCurrent: boolean
}

export interface ObservedDatabase extends Total {
  readonly name: string
  /** How long its sessions waited for locks, without those of other services. */
  readonly lockWaitMs: number
}

/** All that the rules may look at. Figures are those of the window, unless a comment says otherwise. */
export interface Observations extends Total {
  readonly name: string
  readonly stack: string | undefined
  readonly isRouted: boolean
  /** No task serves, and the service is no job. */
  readonly isDown: boolean
  readonly desiredTasks: number
  readonly troubles: readonly Trouble[]
  readonly windowMs: number
  readonly tasks: readonly ObservedTask[]
  /** The tasks of the last deployment in the last two minutes, since kills are rare. */
  readonly lateTasks: readonly ObservedTask[]
  /** The names of serving tasks whose node has given no figures. */
  readonly unobserved: readonly string[]
  readonly paths: readonly PathSums[]
  readonly hourPaths: readonly PathSums[]
  /** Requests that were still waiting at the end of a step, added up over the steps. */
  readonly waiting: number
  readonly databases: readonly ObservedDatabase[]
  readonly deployments: readonly Deployment[]
  /** The points of the last hour in which only the last deployment served, oldest first. */
  readonly sincePoints: readonly RequestCounts[]
  readonly unread: readonly UnreadNode[]
}

export function observe(subject: Subject, figures: ClusterFigures, nowMs: number): Observations {
  const { service, tasks, isRouted, troubles } = subject
  const deployments = deploymentsOf(figures.all.tasks, tasks)
  const current = deployments.at(-1)?.taskIds ?? new Set()
  const serving = tasks.filter(isTaskServing)
  const isReplaced = (id: string): boolean => id !== '' && !current.has(id) && !serving.some(task => task.id === id)
  const recent = figures.recent.get(service.id) ?? []
  const steps = windowSteps(recent, isReplaced, isRouted)
  const window = sumOf(recent, steps)
  const late = sumOf(recent, RECENT_STEPS)
  const tasksIn = (sums: ServiceSums, count: number): readonly ObservedTask[] =>
    observedTasks(subject, sums, current, nodeId => hostOf(subject, figures.hosts.get(nodeId)?.slice(0, count)))
  return {
    ...totalOf(window.tasks),
    ...{ isRouted, troubles, deployments },
    name: service.spec?.annotations?.name ?? '',
    stack: stackOf(service.spec?.annotations),
    isDown: serving.length === 0 && !isJobMode(serviceMode(service)),
    desiredTasks: tasks.filter(occupiesSlot).length,
    windowMs: Math.max(1, steps - 1) * REQUEST_STEP_MS,
    tasks: tasksIn(window, steps),
    lateTasks: tasksIn(late, RECENT_STEPS).filter(({ isCurrent }) => isCurrent),
    unobserved: serving.filter(({ id }) => !late.tasks.some(row => row.key === id && row.usage)).map(shortName),
    paths: printablePaths(window),
    hourPaths: printablePaths(figures.all),
    waiting: window.waiting ?? 0,
    databases: observedDatabases(subject, figures, steps),
    sincePoints: pointsAfter(deployments.at(-2)?.lastSeenMs ?? 0, figures.hour, nowMs),
    unread: [...figures.unread.values()].sort((a, b) => a.Node.localeCompare(b.Node)),
  }
}

/** The window ends where a task answered that a deployment has replaced, so that a mended fault is not blamed. */
function windowSteps(recent: ByAge<ServiceSums>, isReplaced: (taskId: string) => boolean, isRouted: boolean): number {
  let requests = 0
  for (let age = 0; age < RECENT_STEPS; age++) {
    const tasks = recent[age]?.tasks ?? []
    if (age >= WINDOW_STEPS && (requests >= WINDOW_REQUESTS || !isRouted)) return age
    if (tasks.some(({ key }) => isReplaced(key))) return age
    requests += totalOf(tasks).counts.requests
  }
  return RECENT_STEPS
}

function sumOf(recent: ByAge<ServiceSums>, steps: number): ServiceSums {
  return recent.slice(0, steps).reduce<ServiceSums>((sum, step) => addSums(sum, step ?? NO_SUMS), NO_SUMS)
}

function observedTasks(
  { tasks, nodes }: Subject,
  sums: ServiceSums,
  current: ReadonlySet<string>,
  hostOn: (nodeId: string) => ObservedHost | undefined,
): readonly ObservedTask[] {
  return sums.tasks
    .filter(({ key }) => key !== '')
    .map(row => {
      const task = tasks.find(({ id }) => id === row.key)
      const node = nodes.find(({ id }) => id === task?.nodeId)
      return {
        ...totalOf([row]),
        id: row.key,
        name: task === undefined ? row.key : shortName(task),
        node: node === undefined ? '' : hostnameOf(node),
        host: node && hostOn(node.id),
        isCurrent: current.has(row.key),
      }
    })
    .sort((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }))
}

function shortName(task: Task): string {
  return `${task.serviceAnnotations?.name ?? ''}.${taskSlotText(task)}`
}

function hostOf({ service, maySee }: Subject, recent: ByAge<HostResources> = []): ObservedHost | undefined {
  const steps = recent.flatMap(step => step ?? [])
  if (steps.length === 0) return undefined
  const meanCpus = (rows: readonly { readonly cpuUs: number }[]): number =>
    rows.reduce((sum, { cpuUs }) => sum + cpuUs, 0) / (steps.length * REQUEST_STEP_MS * 1000)
  const byName = groupBy(
    steps.flatMap(({ largestUsers }) => largestUsers),
    ({ name }) => name,
  )
  const users = [...byName].map(([name, rows]) => ({
    name: rows.every(({ serviceId }) => maySee(serviceId)) ? name : undefined,
    isOwn: rows.some(({ serviceId }) => serviceId === service.id),
    cpus: meanCpus(rows),
    memoryBytes: Math.max(...rows.map(({ memoryBytes }) => memoryBytes)),
  }))
  return { cpus: meanCpus(steps), cpuCount: steps[0]?.cpuCount ?? 0, users }
}

/** Looks two steps further back, because a request is counted when it ends, which is after its wait. */
function observedDatabases(subject: Subject, figures: ClusterFigures, steps: number): readonly ObservedDatabase[] {
  const { service, peers, databases } = subject
  const othersAddresses = new Set(
    peers
      .filter(({ serviceId }) => serviceId !== service.id)
      .flatMap(({ networks }) => networks.flatMap(({ addresses }) => addresses.map(each => each.replace(/\/.*/, '')))),
  )
  return [...databases].map(([id, name]) => {
    const { tasks, lockWaits = [] } = sumOf(figures.recent.get(id) ?? [], steps + 2)
    const own = lockWaits.filter(({ key }) => id === service.id || (key !== '' && !othersAddresses.has(key)))
    return { ...totalOf(tasks), name, lockWaitMs: own.reduce((sum, { waitedMs }) => sum + waitedMs, 0) }
  })
}

function printablePaths({ paths = [] }: ServiceSums): readonly PathSums[] {
  return paths.map(({ key, counts }) => ({ key: printableLine(key), counts }))
}

function pointsAfter(fromMs: number, hour: ByAge<Total>, nowMs: number): readonly RequestCounts[] {
  const ages = Math.floor((nowMs - fromMs) / DIAGNOSIS_RANGES['1h'].stepMs)
  return hour
    .slice(0, Math.max(0, ages))
    .flatMap(point => point?.counts ?? [])
    .reverse()
}
