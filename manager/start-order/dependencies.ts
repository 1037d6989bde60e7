import { DEPENDS_ON_LABEL, readDependsOnLabel, type ServiceDependency } from '../../src/api/swarm/labels/depends-on.ts'
import { ownersOf } from '../../src/api/swarm/host/sidecars.ts'
import { orReason } from '../../src/api/swarm/labels/label-values.ts'
import type { Service } from '../../src/api/generated/objects.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { invalidSpec } from '../../src/api/swarm/validate-annotations.ts'
import type { StoreView } from '../store/object-store.ts'

/** A dependency with the service that it refers to; `target` is undefined while there is none. */
export interface FoundDependency extends ServiceDependency {
  readonly fullName: string
  readonly target: Service | undefined
}

/**
 * The node of a sidecar checks its owner's health, and ends the sidecar with it. A wait here could last for ever: the
 * owner does not serve before its ports answer, which the sidecar may open.
 */
const ON_OWNER = { condition: 'started', restarts: false } as const
const NONE: readonly ServiceDependency[] = []

/** The service's dependencies. Labels are validated when they are written; an invalid one is ignored here. */
export function dependenciesOf({ spec }: Pick<Service, 'spec'>): readonly ServiceDependency[] {
  const labels = spec?.annotations?.labels
  if (labels?.[DEPENDS_ON_LABEL] === undefined) return NONE
  const found = orReason(() => readDependsOnLabel(labels))
  return typeof found === 'string' ? NONE : found
}

export function findDependencies(view: StoreView, service: Service): readonly FoundDependency[] {
  return dependenciesOf(service).map(dependency => ({
    ...dependency,
    ...findTarget(view, service, dependency.name),
    ...(ownersOf(service.spec?.task, service.spec?.annotations).some(({ name }) => name === dependency.name) &&
      ON_OWNER),
  }))
}

/**
 * Within a stack, a name refers to a service of the same file, or is the full name of a service in another stack. It
 * never refers to a service without a stack: the stack's own service of that name may just not exist yet.
 */
function findTarget(view: StoreView, service: Service, name: string): Pick<FoundDependency, 'fullName' | 'target'> {
  const stack = stackOf(service.spec?.annotations)
  const named = view.findByName('service', name)
  if (stack === undefined) return { fullName: name, target: named }
  const ownName = `${stack}_${name}`
  const inSameStack = view.findByName('service', ownName)
  if (inSameStack !== undefined) return { fullName: ownName, target: inSameStack }
  if (named !== undefined && stackOf(named.spec?.annotations) !== undefined) return { fullName: name, target: named }
  return { fullName: name.startsWith(`${stack}_`) ? name : ownName, target: undefined }
}

/** The chain of dependencies from `from` to `to`, both included; undefined if there is none. */
export function findDependencyPath(view: StoreView, from: Service, to: Service): readonly Service[] | undefined {
  const seen = new Set<string>()
  const search = (service: Service): readonly Service[] | undefined => {
    if (service.id === to.id) return [service]
    if (seen.has(service.id)) return undefined
    seen.add(service.id)
    for (const { target } of findDependencies(view, service)) {
      const rest = target === undefined ? undefined : search(target)
      if (rest !== undefined) return [service, ...rest]
    }
    return undefined
  }
  return search(from)
}

/** Whether the last update of the service changed its dependencies. */
export function hasNewOrder({ spec, previousSpec }: Service): boolean {
  return spec?.annotations?.labels[DEPENDS_ON_LABEL] !== previousSpec?.annotations?.labels[DEPENDS_ON_LABEL]
}

/**
 * Refuses a cycle of dependencies. Call with a view that has the service's new labels.
 * @throws ShoalError `invalid-spec` when the service would wait for itself, directly or through others
 */
export function refuseWaitingForItself(view: StoreView, service: Service): void {
  if (!hasNewOrder(service)) return
  for (const { name, target } of findDependencies(view, service)) {
    const path = target === undefined ? undefined : findDependencyPath(view, target, service)
    if (path === undefined) continue
    if (path.length === 1)
      throw invalidSpec(`label shoal.depends-on: the service cannot wait for itself; leave out "${name}"`)
    const names = [service, ...path].map(each => each.spec?.annotations?.name ?? each.id)
    throw invalidSpec(
      `label shoal.depends-on: services would wait for each other, ${names.join(' -> ')}; leave one of them out`,
    )
  }
}

/** Index of dependent services. Cached by the view's list of services, which stays the same until one changes. */
export class Dependents {
  readonly #known = new WeakMap<readonly Service[], readonly Service[]>()
  readonly #byTarget = new WeakMap<readonly Service[], ReadonlyMap<string, readonly Service[]>>()

  /** All services that depend on another one. */
  all(view: Pick<StoreView, 'list'>): readonly Service[] {
    const services = view.list('service')
    let found = this.#known.get(services)
    if (found === undefined) {
      found = services.filter(service => dependenciesOf(service).length > 0)
      this.#known.set(services, found)
    }
    return found
  }

  /** Services that depend on one with this name, directly or not. */
  of(view: Pick<StoreView, 'list'>, name: string): readonly Service[] {
    const all = this.all(view)
    if (all.length === 0) return all
    const byTarget = this.#byTarget.get(all) ?? indexByTarget(all)
    this.#byTarget.set(all, byTarget)
    const found = new Set(byTarget.get(name.toLowerCase()))
    // The loop also visits the services that it adds.
    for (const { spec } of found)
      for (const service of byTarget.get(spec?.annotations?.name.toLowerCase() ?? '') ?? []) found.add(service)
    return [...found]
  }
}

/** Services by the lower-case names that their dependencies may mean. */
function indexByTarget(services: readonly Service[]): ReadonlyMap<string, readonly Service[]> {
  const byTarget = new Map<string, Service[]>()
  for (const service of services)
    for (const { name } of dependenciesOf(service))
      for (const key of [name, `${stackOf(service.spec?.annotations)}_${name}`].map(each => each.toLowerCase())) {
        const known = byTarget.get(key) ?? []
        known.push(service)
        byTarget.set(key, known)
      }
  return byTarget
}
