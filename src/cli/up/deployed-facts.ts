/** What the deployed version of a stack decides about the next one. */
import type { SystemInfo } from '../../api/engine/engine-json.ts'
import type { Node, Service } from '../../api/engine/swarm-json.ts'
import { COMPOSE_SERVICE_LABEL, nameInStack } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'
import type { StackModel } from '../../compose/model.ts'
import type { ProjectOptions } from '../../compose/project/adapt-project.ts'
import { isHostData, pinnedHosts, type HostNodes } from '../../compose/project/host-data.ts'
import { printError, type CliContext } from '../cli-context.ts'
import { tasksOf } from '../stack/deploy/watch-stack.ts'
import { unnamedVolumes, writtenHostPaths } from './check-plan.ts'

/** The name that a service has in its Compose file. */
export function nameInFile(stack: string, { Spec }: Pick<Service, 'Spec'>): string {
  return Spec?.Labels?.[COMPOSE_SERVICE_LABEL] ?? nameInStack(stack, Spec?.Name ?? '')
}

export async function readDeployedFacts(
  context: CliContext,
  stack: string,
  model: StackModel,
  running: readonly Service[],
): Promise<Pick<ProjectOptions, 'hostNodes' | 'unchanged'>> {
  const hasHostData = Object.values(model.services).some(({ volumes }) => volumes?.some(isHostData))
  const [unchanged, hostNodes] = await Promise.all([
    servicesToLeave(context, stack, model, running),
    hasHostData ? readHostNodes(context, stack, running) : undefined,
  ])
  return { unchanged, hostNodes }
}

/** Services of another client or an earlier version whose tasks have data in volumes that end with them. */
async function servicesToLeave(
  context: CliContext,
  stack: string,
  model: StackModel,
  running: readonly Service[],
): Promise<ReadonlySet<string>> {
  const left = new Set<string>()
  const look = async (service: Service): Promise<void> => {
    const name = nameInFile(stack, service)
    if (service.Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined || !Object.hasOwn(model.services, name)) return
    const mounted = model.services[name]?.volumes?.map(({ target }) => target?.replace(/\/+$/, '')) ?? []
    const paths = (await unnamedVolumes(context, service)).filter(path => !mounted.includes(path))
    if (paths.length === 0) return
    left.add(name)
    printError(
      context,
      `${name} keeps the meaning that it was deployed with, since a new task would lose its files in ` +
        `${paths.join(' and ')}. To end that, save them with shoal cp, and mount a volume there`,
    )
  }
  await Promise.all(running.map(look))
  return left
}

async function readHostNodes(
  context: CliContext,
  stack: string,
  services: readonly Service[],
): Promise<HostNodes | undefined> {
  const api = context.api()
  const nodes = await api.get<readonly Node[]>('/nodes').catch((error: unknown) => {
    // A deployer may neither list nodes nor mount their paths. The plan says so.
    if (error instanceof ShoalError && error.kind === 'permission-denied') return []
    throw error
  })
  const [{ Swarm }, tasks] = await Promise.all([api.get<SystemInfo>('/info'), tasksOf(context, stack)])
  const hostnames = new Map(nodes.map(({ ID, Description }) => [ID, Description?.Hostname ?? '']))
  const usable = nodes.filter(({ Spec, Status }) => Spec?.Availability === 'active' && Status?.State === 'ready')
  const first = hostnames.get((usable.find(({ ID }) => ID === Swarm?.NodeID) ?? usable[0] ?? nodes[0])?.ID)
  const nodesOf = ({ ID, Spec }: Service): readonly string[] => {
    const pinned = pinnedHosts(Spec?.TaskTemplate?.Placement?.Constraints)
    if (pinned.length > 0) return pinned
    const own = tasks
      .filter(({ ServiceID, NodeID }) => ServiceID === ID && hostnames.has(NodeID))
      .toSorted((a, b) => (a.CreatedAt ?? '').localeCompare(b.CreatedAt ?? ''))
    const live = own.filter(({ DesiredState }) => DesiredState === 'running')
    return [...new Set((live.length > 0 ? live : own.slice(-1)).map(({ NodeID }) => hostnames.get(NodeID) ?? ''))]
  }
  const running = new Map(services.map(service => [nameInFile(stack, service), nodesOf(service)]))
  const writers = services.filter(({ Spec }) => writtenHostPaths(Spec).length > 0).map(each => nameInFile(stack, each))
  return first === undefined ? undefined : { running, writers: new Set(writers), first }
}
