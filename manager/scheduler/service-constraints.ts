import { patternMatcher } from '../../src/api/swarm/constraint-values.ts'
import type { Service, Task } from '../../src/api/generated/objects.ts'
import { isAboutServices, readConstraint, type Constraint } from '../../src/api/swarm/parse-constraint.ts'
import { nameInStack, stackOf } from '../../src/api/swarm/stack.ts'
import type { StoreView } from '../store/object-store.ts'

const ABOUT_SERVICES = /^\s*service\./i

/** A service whose constraint keeps its tasks away from other services. */
export interface AntiAffinity {
  readonly service: Service
  readonly constraint: Constraint
}

/** Resolves affinities and anti-affinities between services for one scheduling pass. Anti-affinities are cached. */
export class ServiceConstraints {
  readonly #view: StoreView
  #keepAway: readonly AntiAffinity[] | undefined

  constructor(view: StoreView) {
    this.#view = view
  }

  /** Ids of the services that a constraint of `task` refers to. */
  idsOf(constraint: Constraint, task: Task): readonly string[] {
    return this.#idsFor(constraint, this.#view.get('service', task.serviceId))
  }

  /**
   * The anti-affinities of other services against this task's service. They bind this task too, so that the order of
   * placement does not matter (D-871).
   */
  keepingAwayFrom(task: Task): readonly AntiAffinity[] {
    this.#keepAway ??= this.#view
      .list('service')
      .flatMap(service => ownConstraints(service).map(constraint => ({ service, constraint })))
      .filter(({ constraint }) => !isNear(constraint))
    const taskService = this.#keepAway.length === 0 ? undefined : this.#view.get('service', task.serviceId)
    if (taskService === undefined) return []
    return this.#keepAway.filter(
      ({ service, constraint }) => service.id !== taskService.id && refersTo(constraint, taskService, service),
    )
  }

  /** Whether a constraint or preference of another service places its tasks next to those of `service`. */
  isAffinityTarget(service: Service): boolean {
    return this.#view.list('service').some(follower => {
      const { constraints = [], preferences = [] } = follower.spec?.task?.placement ?? {}
      return constraintsAboutServices([...constraints, ...preferences.map(({ spreadDescriptor }) => spreadDescriptor)])
        .filter(isNear)
        .some(constraint => refersTo(constraint, service, follower))
    })
  }

  /**
   * A cycle of services of which each needs a task of the next one before it can have its first task; empty if there is
   * none.
   * @param hasTasks whether a service has a task already, which ends the wait for it
   */
  affinityCycleOf(serviceId: string, hasTasks: (serviceId: string) => boolean): readonly Service[] {
    const path: Service[] = []
    const seen = new Set<string>()
    const search = (id: string): boolean => {
      const service = this.#view.get('service', id)
      if (service === undefined || seen.has(id)) return false
      seen.add(id)
      path.push(service)
      const next = ownConstraints(service)
        .filter(isNear)
        .map(constraint => this.#idsFor(constraint, service))
        .filter(ids => !ids.includes(id) && !ids.some(hasTasks))
        .flat()
      if (next.includes(serviceId) || next.some(search)) return true
      path.pop()
      return false
    }
    return search(serviceId) ? path : []
  }

  #idsFor(constraint: Constraint, constraintOwner: Service | undefined): readonly string[] {
    return this.#view
      .list('service')
      .filter(service => refersTo(constraint, service, constraintOwner))
      .map(({ id }) => id)
  }
}

function ownConstraints(service: Service): readonly Constraint[] {
  return constraintsAboutServices(service.spec?.task?.placement?.constraints)
}

/** Parses the `service.*` constraints among these expressions, with a fast path if there are none. */
export function constraintsAboutServices(expressions: readonly string[] | undefined): readonly Constraint[] {
  if (expressions?.some(text => ABOUT_SERVICES.test(text)) !== true) return []
  // Skip malformed constraints: the filter for node constraints reports them.
  return expressions
    .map(readConstraint)
    .filter(constraint => constraint !== undefined)
    .filter(isAboutServices)
}

/** True for an affinity, false for an anti-affinity. */
export function isNear({ operator }: Constraint): boolean {
  return operator === '==' || operator === 'in'
}

/** Whether the constraint refers to the service. Within a stack, short names match too. */
function refersTo(
  { key, operator, values }: Constraint,
  service: Service,
  constraintOwner: Service | undefined,
): boolean {
  const annotations = service.spec?.annotations
  const matches =
    operator === 'in' || operator === 'not in'
      ? patternMatcher(values)
      : (text: string) => text.toLowerCase() === (values[0] ?? '').toLowerCase()
  if (key.toLowerCase() !== 'service.name') {
    const label = annotations?.labels[key.slice('service.labels.'.length)]
    return label !== undefined && matches(label)
  }
  const name = annotations?.name ?? ''
  const stack = stackOf(constraintOwner?.spec?.annotations)
  return matches(name) || (stack !== undefined && stackOf(annotations) === stack && matches(nameInStack(stack, name)))
}
