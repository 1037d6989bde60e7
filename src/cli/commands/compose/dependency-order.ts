/** Stops, removes and restarts services in the order of their `depends_on`. */
import type { Node, Service, ServiceSpec, Task } from '../../../api/engine/swarm-json.ts'
import { firstToStop } from '../../../api/swarm/labels/depends-on.ts'
import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { getService } from '../../service/service-api.ts'
import { stackFilter } from '../../stack/stack-services.ts'
import { watchStack } from '../../stack/watch-stack.ts'
import type { FolderStack } from './folder-stack.ts'

const POLL_MS = 200
const SILENT_WAIT_MS = 15_000

/** Updates a service's spec. Reads it again first, because updating a service also changes its dependents. */
export async function changeSpec(
  { context }: FolderStack,
  { ID = '' }: Service,
  change: (spec: ServiceSpec) => ServiceSpec,
): Promise<void> {
  const { Spec, Version } = await getService(context, ID)
  await context.api().post(`/services/${ID}/update`, change(Spec ?? {}), { version: Version?.Index })
}

/** Applies `change` to each service once its dependencies are running, and waits for the last one. */
export async function startInOrder(
  folder: FolderStack,
  services: readonly Service[],
  change: (spec: ServiceSpec) => ServiceSpec,
  options: { readonly quiet: boolean },
): Promise<void> {
  for (const step of startSteps(folder.services)) {
    const due = step.filter(service => services.includes(service))
    for (const service of due) await changeSpec(folder, service, change)
    const deployment = { services: due.map(({ Spec }) => Spec?.Name ?? ''), before: folder.services, isPartial: true }
    if (due.length > 0) await watchStack(folder.context, folder.stack, deployment, options)
  }
}

function startSteps(services: readonly Service[]): readonly (readonly Service[])[] {
  const last = withoutDependents(services)
  return last.length === 0 ? [] : [...startSteps(services.filter(service => !last.includes(service))), last]
}

function withoutDependents(services: readonly Service[]): readonly Service[] {
  return firstToStop(services, ({ Spec }) => ({ name: Spec?.Name ?? '', labels: Spec?.Labels ?? {} }))
}

export async function removeInOrder(folder: FolderStack, services: readonly Service[]): Promise<void> {
  await stopInOrder(folder, services, async ({ ID, Spec }) => {
    print(folder.context, `Removing service ${Spec?.Name}`)
    await folder.context.api().delete(`/services/${ID}`).catch(ignoring('not-found'))
  })
}

/** Calls `requestStop` for each service once its dependents have no tasks left, and waits for the last one to stop. */
export async function stopInOrder(
  { context, stack }: FolderStack,
  services: readonly Service[],
  requestStop: (service: Service) => Promise<void>,
): Promise<void> {
  const api = context.api()
  const stopRequested = new Set<Service>()
  let left = services
  const advance = async (): Promise<boolean> => {
    for (const service of withoutDependents(left)) {
      if (stopRequested.has(service)) continue
      await requestStop(service)
      stopRequested.add(service)
    }
    const [tasks, nodes = []] = await Promise.all([
      api.get('/tasks', { filters: stackFilter(stack) }),
      // A deployer may not list nodes.
      api.get('/nodes').catch(ignoring('permission-denied')),
    ])
    const down = nodes.filter(({ Status }) => Status?.State === 'down')
    const isLost = ({ NodeID }: Task): boolean => down.some(({ ID }) => ID === NodeID)
    const stopping = new Set(tasks.filter(task => !isLost(task)).map(({ ServiceID }) => ServiceID))
    const stopped = left.filter(service => stopRequested.has(service) && !stopping.has(service.ID))
    for (const service of stopped) warnOfLostTasks(context, service, tasks, down)
    left = left.filter(service => !stopped.includes(service))
    return left.length === 0
  }
  const pollOptions = { clock: context.clock, signal: context.signal, intervalMs: POLL_MS }
  if (await poll(advance, { ...pollOptions, timeoutMs: SILENT_WAIT_MS })) return
  const names = left.filter(service => stopRequested.has(service)).map(({ Spec }) => Spec?.Name)
  if (names.length > 0) printError(context, `Waiting for ${names.join(', ')} to stop, for up to stop_grace_period`)
  await poll(advance, pollOptions)
}

function warnOfLostTasks(context: CliContext, service: Service, tasks: readonly Task[], down: readonly Node[]): void {
  const running = tasks.filter(({ ServiceID, Status }) => ServiceID === service.ID && Status?.State === 'running')
  for (const { ID, Description } of down)
    if (running.some(({ NodeID }) => NodeID === ID))
      printError(context, `${Description?.Hostname ?? ID} is down, and may still run ${service.Spec?.Name}`)
}

function ignoring(kind: ShoalError['kind']): (error: unknown) => undefined {
  return error => {
    if (!(error instanceof ShoalError) || error.kind !== kind) throw error
  }
}
