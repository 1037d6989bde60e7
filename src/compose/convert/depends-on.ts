import { DEPENDS_ON_LABEL } from '../../api/swarm/labels/depends-on.ts'
import type { DependencyModel, ServiceModel } from '../model-service.ts'

const CONDITIONS: Readonly<Record<DependencyModel['condition'], string>> = {
  service_started: 'started',
  service_healthy: 'healthy',
  service_completed_successfully: 'completed',
}

/** Encodes `depends_on` as a label, such as "db:healthy,migrate:completed,cache:started:optional". */
export function dependsOnLabel(dependencies: ServiceModel['depends_on']): Readonly<Record<string, string>> {
  const entries = Object.entries(dependencies ?? {})
  if (entries.length === 0) return {}
  const words = entries.map(([name, { condition, required, restart }]) =>
    [
      name,
      CONDITIONS[condition],
      ...(required === false ? ['optional'] : []),
      ...(restart === true ? ['restart'] : []),
    ].join(':'),
  )
  return { [DEPENDS_ON_LABEL]: words.join(',') }
}
