/** A stopped service has no replicas, and remembers their number in a label, from which a deployment restores it. */
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { HELD_REPLICAS_LABEL, STOPPED_LABEL } from '../../api/swarm/stack.ts'
import { ShoalError } from '../../base/errors.ts'

export function isStopped(spec: Service['Spec']): boolean {
  return spec?.Labels?.[STOPPED_LABEL] !== undefined && spec.Mode?.Replicated?.Replicas === 0
}

/** @param deployed supplies the number of replicas if `spec` has none @throws ShoalError `not-supported` */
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
