/** Finds a stack's "jobs" for clients: services whose completion others wait for, as opposed to Swarm's job mode. */
import type { Service, Task } from './swarm-json.ts'
import { readDependsOnLabel } from '../swarm/labels/depends-on.ts'
import { orReason } from '../swarm/labels/label-values.ts'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../swarm/stack.ts'

/** The full names of a stack's jobs: services that others depend on with `service_completed_successfully`. */
export function jobsAmong(services: readonly Service[]): ReadonlySet<string | undefined> {
  return new Set(services.flatMap(dependenciesOf).flatMap(({ name, isJob }) => (isJob ? name : [])))
}

/**
 * The jobs of `shoal up` that are in `names`, or whose failure blocks a service in `names`. As in manager/start-order,
 * a failed optional job blocks nothing, but the jobs that an optional dependency itself requires still do.
 */
export function jobsRequiredBy(services: readonly Service[], names: readonly string[]): readonly Service[] {
  const byName = new Map(services.map(service => [service.Spec?.Name, service]))
  const reachable = new Set(names)
  const required = new Set(names)
  // The loop also visits the names that it adds.
  for (const each of reachable)
    for (const { name, isOptional } of dependenciesOf(byName.get(each) ?? {})) {
      reachable.add(name)
      if (!isOptional) required.add(name)
    }
  return composeJobs(services).filter(({ Spec }) => required.has(Spec?.Name ?? ''))
}

function composeJobs(services: readonly Service[]): readonly Service[] {
  const jobs = jobsAmong(services)
  return services
    .filter(({ Spec }) => jobs.has(Spec?.Name) && Spec?.Labels?.[COMPOSE_SERVICE_LABEL] !== undefined)
    .filter(({ Spec }) => Spec?.TaskTemplate?.RestartPolicy?.Condition !== 'any')
}

interface Dependency {
  readonly name: string
  readonly isJob: boolean
  readonly isOptional: boolean
}

export function dependenciesOf({ Spec }: Service): readonly Dependency[] {
  const dependencies = orReason(() => readDependsOnLabel(Spec?.Labels ?? {}))
  return (typeof dependencies === 'string' ? [] : dependencies).map(({ name, condition, isOptional }) => ({
    name: `${Spec?.Labels?.[STACK_LABEL]}_${name}`,
    isJob: condition === 'completed',
    isOptional,
  }))
}

/** The names of the running jobs of `shoal up`. Jobs are typically migrations, which must not be interrupted. */
export function runningJobs(services: readonly Service[], tasks: readonly Task[]): readonly string[] {
  const runs = ({ ServiceID, DesiredState, Status }: Task, id: string | undefined): boolean =>
    ServiceID === id && DesiredState === 'running' && ['starting', 'running'].includes(Status?.State ?? '')
  return composeJobs(services)
    .filter(({ ID }) => tasks.some(task => runs(task, ID)))
    .map(({ Spec }) => Spec?.Name ?? '')
}
