import { replicasOf, restartPolicyOf } from '../../src/api/swarm/defaults.ts'
import type { Service, StackRevision } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import {
  COMPOSE_SERVICE_LABEL,
  HELD_REPLICAS_LABEL,
  isComposeService,
  nameInStack,
  stackOf,
  STOPPED_LABEL,
} from '../../src/api/swarm/stack.ts'
import { stateOf } from '../../src/api/swarm/task-state.ts'
import { dependenciesOf } from '../start-order/dependencies.ts'
import type { StoreView } from '../store/object-store.ts'
import { hasVersionOf } from '../control/revision-content.ts'

/**
 * The spec that a rollback restores. A Compose service that runs to completion (a "job" here, not Swarm's job mode) is
 * scaled to zero, unless it is unchanged: an old migration must not run on a newer schema. The next deployment restores
 * its replicas.
 */
export function withoutRerun(view: StoreView, revision: StackRevision, spec: ServiceSpec): ServiceSpec {
  const { name = '' } = spec.annotations ?? {}
  const present = view.findByName('service', name)
  const replicas = spec.replicated?.replicas ?? 0
  const isOfCompose = [spec, present?.spec].some(each => isComposeService(each?.annotations))
  if (!isOfCompose || replicas === 0 || restartPolicyOf(spec.task?.restart).condition === 'any') return spec
  const labels = present?.spec?.annotations?.labels ?? {}
  const isHeld = HELD_REPLICAS_LABEL in labels && !(STOPPED_LABEL in labels)
  if (present !== undefined && !isHeld && hasVersionOf(view, revision, present)) return spec
  if (!isHeld && !isAwaited(revision, spec) && !hadFinished(view, revision, present)) return spec
  return heldJob(spec)
}

/** Scales a run-to-completion Compose service to zero until its next deployment, and saves its replicas in a label. */
export function heldJob(spec: ServiceSpec): ServiceSpec {
  const { name = '', labels } = spec.annotations ?? {}
  // Revisions from older Shoal versions lack COMPOSE_SERVICE_LABEL. Without it, dependents would wait for the job.
  const key = nameInStack(stackOf(spec.annotations) ?? '', name)
  const held = { [COMPOSE_SERVICE_LABEL]: key, ...labels, [HELD_REPLICAS_LABEL]: String(replicasOf(spec)) }
  return { ...spec, annotations: { name, labels: held }, replicated: { replicas: 0 } }
}

/** Restores the replica count that heldJob() saved, if the file has no `replicas` and would thus leave it at zero. */
export function withHeldReplicas(spec: ServiceSpec, present: Service | undefined): ServiceSpec {
  const replicas = Number(present?.spec?.annotations?.labels[HELD_REPLICAS_LABEL])
  const omitsReplicas = spec.replicated !== undefined && spec.replicated.replicas === undefined
  const isHeld = present?.spec?.replicated?.replicas === 0
  return omitsReplicas && isHeld && Number.isSafeInteger(replicas) && replicas > 0
    ? { ...spec, replicated: { replicas } }
    : spec
}

/** Whether another service of the revision waits for this one to complete. */
export function isAwaited({ services }: StackRevision, { annotations }: ServiceSpec): boolean {
  const key = nameInStack(stackOf(annotations) ?? '', annotations?.name ?? '')
  return services.some(spec =>
    dependenciesOf({ spec }).some(({ name, condition }) => name === key && condition === 'completed'),
  )
}

/** Whether the service's last task from before the next revision exited with 0, as a one-shot command does. */
function hadFinished(view: StoreView, revision: StackRevision, service: Service | undefined): boolean {
  if (service === undefined) return false
  const revisions = view.get('stack', stackOf(service.spec?.annotations) ?? '')?.revisions ?? []
  const untilMs = revisions.find(({ number }) => number > revision.number)?.createdAtMs ?? Infinity
  const last = view
    .tasksOfService(service.id)
    .filter(({ meta }) => (meta?.createdAtMs ?? 0) < untilMs)
    .toSorted((a, b) => (a.meta?.createdAtMs ?? 0) - (b.meta?.createdAtMs ?? 0))
    .at(-1)
  return last !== undefined && stateOf(last) === 'complete'
}
