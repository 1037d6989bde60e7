/** The jobs of a stack: services that others wait for to complete. */
import type { Service, Task } from '../../../api/engine/swarm-json.ts'
import { readDependsOnLabel } from '../../../api/swarm/labels/depends-on.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../../../api/swarm/stack.ts'
import { poll } from '../../../base/async/poll.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { ofStack, stackServices } from './stack-services.ts'

const POLL_MS = 500

/** The full names of the services that others wait for to complete. */
export function jobsAmong(services: readonly Service[]): ReadonlySet<string | undefined> {
  return new Set(services.flatMap(dependenciesOf).flatMap(({ name, isJob }) => (isJob ? name : [])))
}

/** The jobs of `shoal up` among the named services and all that they depend on, directly or not. */
export function jobsBehind(services: readonly Service[], names: readonly string[]): readonly Service[] {
  const byName = new Map(services.map(service => [service.Spec?.Name, service]))
  const needed = new Set(names)
  // The loop also visits the names that it adds.
  for (const each of needed) for (const { name } of dependenciesOf(byName.get(each) ?? {})) needed.add(name)
  return composeJobs(services).filter(({ Spec }) => needed.has(Spec?.Name ?? ''))
}

function composeJobs(services: readonly Service[]): readonly Service[] {
  const jobs = jobsAmong(services)
  return services
    .filter(({ Spec }) => jobs.has(Spec?.Name) && Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined)
    .filter(({ Spec }) => Spec?.TaskTemplate?.RestartPolicy?.Condition !== 'any')
}

function dependenciesOf({ Spec }: Service): readonly { readonly name: string; readonly isJob: boolean }[] {
  const dependencies = orReason(() => readDependsOnLabel(Spec?.Labels ?? {}))
  return (typeof dependencies === 'string' ? [] : dependencies).map(({ name, condition }) => ({
    name: `${Spec?.Labels?.[STACK_LABEL]}_${name}`,
    isJob: condition === 'completed',
  }))
}

/** The names of the jobs of `shoal up` that run now. Such a job is a migration, which must not be cut off. */
export function runningJobs(services: readonly Service[], tasks: readonly Task[]): readonly string[] {
  const runs = ({ ServiceID, DesiredState, Status }: Task, id: string | undefined): boolean =>
    ServiceID === id && DesiredState === 'running' && ['starting', 'running'].includes(Status?.State ?? '')
  return composeJobs(services)
    .filter(({ ID }) => tasks.some(task => runs(task, ID)))
    .map(({ Spec }) => Spec?.Name ?? '')
}

/** Waits until no job of `shoal up` runs in the stack, before a change that would replace it. */
export async function awaitJobs(context: CliContext, stack: string): Promise<void> {
  const told = new Set<string>()
  const haveEnded = async (): Promise<boolean> => {
    const services = await stackServices(context, stack)
    if (jobsAmong(services).size === 0) return true
    const running = runningJobs(
      services,
      await context.api().get<readonly Task[]>('/tasks', { filters: ofStack(stack) }),
    )
    for (const name of running.filter(each => !told.has(each)))
      printError(context, `Waiting for the job ${name} to end. To cut it off: shoal service rm ${name}`)
    for (const name of running) told.add(name)
    return running.length === 0
  }
  await poll(haveEnded, { clock: context.clock, intervalMs: POLL_MS, signal: context.signal })
}
