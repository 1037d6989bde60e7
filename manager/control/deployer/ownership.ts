import { ServiceRoutes } from '../../../src/api/swarm/http/service-routes.ts'
import type { Service } from '../../../src/api/generated/objects.ts'
import type { Annotations } from '../../../src/api/generated/specs.ts'
import { isInScope, scopeIn, SHARED_WITH, type StackScope } from '../../../src/api/swarm/stack-scope.ts'
import { stackOf } from '../../../src/api/swarm/stack.ts'
import type { StoreTx } from '../../store/object-store.ts'

export interface Labelled {
  readonly spec?: { readonly annotations?: Annotations } | undefined
}

/** Decides which objects a deployer owns or may use while it changes one of its stacks. */
export class Ownership {
  readonly view: StoreTx
  readonly stack: string
  readonly routes = new ServiceRoutes()
  readonly #scope: StackScope

  constructor(view: StoreTx, scope: StackScope, stack: string) {
    this.view = view
    this.stack = stack
    this.#scope = scope
  }

  /** The same deployer's view from another of its stacks. */
  forStack(stack: string): Ownership {
    return new Ownership(this.view, this.#scope, stack)
  }

  isOwn(object: Labelled | undefined): boolean {
    return this.ownsStack(stackOf(object?.spec?.annotations))
  }

  ownsStack(name: string | undefined): boolean {
    return isInScope(this.#scope, name)
  }

  mayUse(object: Labelled | undefined): boolean {
    return this.isOwn(object) || isInScope(scopeIn(object?.spec?.annotations, SHARED_WITH), this.stack)
  }

  /** Whether the deployer owns the service. If the service does not exist, its name decides. */
  ownsService(name: string): boolean {
    const service = this.view.findByName('service', name)
    return service === undefined ? this.nameFault(name) === undefined : this.isOwn(service)
  }

  get foreignServices(): readonly Service[] {
    return this.view.list('service').filter(service => !this.isOwn(service))
  }

  /**
   * Why the stack may not use a name; undefined if it may. Stack `shop` may not use `shop_admin_db` if there is a stack
   * `shop_admin`.
   * @param isPrefix the name is only a prefix, which any text may follow
   */
  nameFault(name: string, isPrefix = false): string | undefined {
    const prefix = `${this.stack}_`
    if (!name.startsWith(prefix)) return `must begin with ${prefix}`
    const stacks = [
      ...this.view.list('stack').map(({ id }) => id),
      ...this.view.list('service').flatMap(({ spec }) => stackOf(spec?.annotations) ?? []),
    ]
    const lower = name.toLowerCase()
    const isTaken = stacks
      .filter(other => other.length > this.stack.length && !isInScope(this.#scope, other))
      .map(other => `${other}_`.toLowerCase())
      .some(other => lower.startsWith(other) || (isPrefix && other.startsWith(lower)))
    return isTaken ? "begins with another stack's name" : undefined
  }

  /** The hint for error messages about an object that the deployer does not own. */
  get sharingHint(): string {
    return `an admin can give it ${this.sharingLabelText}`
  }

  get sharingLabelText(): string {
    return `the label ${SHARED_WITH}=${this.stack}`
  }
}
