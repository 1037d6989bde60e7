/** The jobs of a stack: services that others wait for to complete. */
import type { Service, Task } from '../../../api/engine/swarm-json.ts'
import { readDependsOnLabel } from '../../../api/swarm/depends-on.ts'
import { orReason } from '../../../api/swarm/label-values.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../../../api/swarm/stack.ts'
import { poll } from '../../../base/poll.ts'
import { printError, type CliContext } from '../../cli-context.ts'
import { ofStack, stackServices } from './stack-services.ts'

const POLL_MS = 500

/** The full names of the services that others wait for to complete. */
export function jobsAmong(services: readonly Service[]): ReadonlySet<string | undefined> {
  const awaitedBy = ({ Spec }: Service): readonly string[] => {
    const dependencies = orReason(() => readDependsOnLabel(Spec?.Labels ?? {}))
    return (typeof dependencies === 'string' ? [] : dependencies)
      .filter(({ condition }) => condition === 'completed')
      .map(({ name }) => `${Spec?.Labels?.[STACK_LABEL]}_${name}`)
  }
  return new Set(services.flatMap(awaitedBy))
}

/** The names of the jobs of `shoal up` that run now. Such a job is a migration, which must not be cut off. */
export function runningJobs(services: readonly Service[], tasks: readonly Task[]): readonly string[] {
  const jobs = jobsAmong(services)
  const runs = ({ ServiceID, DesiredState, Status }: Task, id: string | undefined): boolean =>
    ServiceID === id && DesiredState === 'running' && ['starting', 'running'].includes(Status?.State ?? '')
  return services
    .filter(({ Spec }) => jobs.has(Spec?.Name) && Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined)
    .filter(
      ({ ID, Spec }) => Spec?.TaskTemplate?.RestartPolicy?.Condition !== 'any' && tasks.some(task => runs(task, ID)),
    )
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
