import { portSourceLabels } from '../../engine/port-sources.ts'
import type { Labels } from './label-values.ts'
import type { ServiceSpec } from '../../generated/specs.ts'

/**
 * The labels that restrict a service's ports. Those of its containers count too, so that one Compose file works with
 * `docker compose`, which leaves out the labels of the service.
 */
export function portLabelsOf(spec: Pick<ServiceSpec, 'annotations' | 'task'> | undefined): Labels {
  return portSourceLabels({ ...spec?.task?.container?.labels, ...spec?.annotations?.labels })
}
