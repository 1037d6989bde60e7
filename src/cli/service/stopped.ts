/** A stopped service is scaled to 0. A label keeps its replica count, which a later deployment restores. */
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { HELD_REPLICAS_LABEL, STOPPED_LABEL } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'

export function isStopped(spec: Service['Spec']): boolean {
  return spec?.Labels?.[STOPPED_LABEL] !== undefined && spec.Mode?.Replicated?.Replicas === 0
}

/**
 * Scales a spec to 0, marks it as stopped, and saves its replica count in a label.
 * @param deployed the deployed spec, whose saved count is used if `spec` sets none
 * @throws ShoalError `not-supported`
 */
export function asStopped(spec: ServiceSpec, deployed?: Service['Spec']): ServiceSpec {
  const { Replicated, ...otherModes } = spec.Mode ?? {}
  if (Object.values(otherModes).some(Boolean))
    throw new ShoalError(
      'not-implemented',
      'not-supported',
      `${spec.Name} is global or a job, so it cannot be stopped: ` +
        'shoal up runs it, and shoal compose down SERVICE removes it',
    )
  const replicas = String(Replicated?.Replicas ?? deployed?.Labels?.[HELD_REPLICAS_LABEL] ?? 1)
  const Labels = { ...spec.Labels, [HELD_REPLICAS_LABEL]: replicas, [STOPPED_LABEL]: 'true' }
  return { ...spec, Labels, Mode: { Replicated: { Replicas: 0 } } }
}

export function asStarted(spec: ServiceSpec): ServiceSpec {
  const { [HELD_REPLICAS_LABEL]: replicas, [STOPPED_LABEL]: _, ...Labels } = spec.Labels ?? {}
  return { ...spec, Labels, Mode: { Replicated: { Replicas: Number(replicas ?? 1) } } }
}
