import { replicasOf } from '../../src/api/swarm/defaults.ts'
import type { AutoscaleStatus, Service } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { tryAutoscaleLabels } from './autoscale-labels.ts'
import { clampReplicas } from './decide-replicas.ts'

export const NO_STATUS: AutoscaleStatus = { changedAtMs: 0, message: '', problem: '' }

/** Changes the previous spec as well, so that a rollback reverts the template but not the scale. */
export function withReplicas(service: Service, replicas: number): Service {
  if (replicas === replicasOf(service.spec)) return service
  const { spec, previousSpec } = service
  return {
    ...service,
    ...(spec !== undefined && { spec: scaled(spec, replicas) }),
    ...(previousSpec !== undefined && { previousSpec: scaled(previousSpec, replicas) }),
  }
}

/**
 * Applies an update's number of replicas to an autoscaled service: a number is the new starting point, within the
 * bounds; 0 disables scaling; without a number, as in a stack file without `replicas`, the present one stays.
 * @param service the service with the update's spec
 */
export function startScaling(service: Service, before: Service | undefined, nowMs: number): Service {
  const settings = tryAutoscaleLabels(service.spec)
  const { autoscale, ...rest } = service
  const { spec } = service
  if (settings === undefined || typeof settings === 'string') {
    const plain = autoscale === undefined ? service : rest
    // Fill in the replica count: a client may omit it whenever the `swarm.autoscaler` label is present, even if that
    // disables autoscaling.
    const hasNoAutoscalerLabel = spec?.annotations?.labels['swarm.autoscaler'] === undefined
    return hasNoAutoscalerLabel ? plain : { ...plain, spec: scaled(spec, replicasOf(spec)) }
  }
  const currentReplicas = before === undefined ? undefined : replicasOf(before.spec)
  const asked = service.spec?.replicated?.replicas ?? currentReplicas ?? settings.least
  const replicas = asked === 0 ? 0 : clampReplicas(settings, asked)
  const started = { ...service, ...(spec !== undefined && { spec: scaled(spec, replicas) }) }
  if (replicas === currentReplicas && autoscale !== undefined)
    return { ...started, autoscale: { ...autoscale, message: '' } }
  const message =
    replicas === asked ? '' : `${asked} replicas asked for, between ${settings.least} and ${settings.most} allowed`
  return { ...started, autoscale: { ...NO_STATUS, changedAtMs: nowMs, message } }
}

function scaled(spec: ServiceSpec, replicas: number): ServiceSpec {
  return spec.replicated === undefined ? spec : { ...spec, replicated: { replicas } }
}
