import type { Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import type { StackContent } from '../../src/api/generated/stacks.ts'
import type { ServiceRoutes } from '../../src/api/swarm/http/service-routes.ts'
import type { StoreTx, StoreView } from './object-store.ts'

/**
 * How a feature takes part in changes of services and stacks, like an admission controller of Kubernetes. The store
 * hands the hooks to each transaction, so they apply whichever client or loop makes the change. They run in list order.
 */
export interface AdmissionHooks {
  /** Validates a spec before the core does. @param current absent for a new service @throws to refuse the change */
  checkSpec?(view: StoreView, spec: ServiceSpec, current: Service | undefined, routes: ServiceRoutes): void
  /** Warnings for the client that has created or updated a service with this spec. */
  specWarnings?(view: StoreView, spec: ServiceSpec): readonly string[]
  /** Rewrites the spec of a service update or stack deployment. Rollbacks restore specs unchanged. */
  adjustSpec?(spec: ServiceSpec, current: Service | undefined): ServiceSpec
  /** Rewrites the content of a stack deployment. @throws to refuse it */
  adjustStack?(view: StoreView, stack: string, content: StackContent): StackContent
  /** Called in the transaction that removes or prunes a service, but not for the removal of its whole stack. */
  onServiceRemove?(tx: StoreTx, service: Service): void
  /** Called in the transaction that removes a stack, while its objects still exist. */
  onStackRemove?(tx: StoreTx, stack: string): void
  /** The deployers that the feature admits, each with a description for messages and the stacks that it may change. */
  deployers?(view: StoreView): readonly { readonly who: string; readonly stacks: readonly string[] }[]
  /** Whether an image name that the feature has generated belongs to this stack; undefined for all other names. */
  ownsImage?(view: StoreView, stack: string, repository: string): boolean | undefined
}

/** The spec after each feature's adjustSpec(). */
export function adjustedSpec({ hooks }: StoreTx, spec: ServiceSpec, current: Service | undefined): ServiceSpec {
  return hooks.reduce((adjusted, each) => each.adjustSpec?.(adjusted, current) ?? adjusted, spec)
}
