import { portSourceLabels } from '../../engine/port-sources.ts'
import type { ServiceSpec } from '../../generated/specs.ts'
import type { Labels } from './label-values.ts'

/** `shoal.*` labels that are set only on the containers, where they have no effect. */
export function misplacedLabels(spec: ServiceSpec | undefined): readonly string[] {
  const effective = { ...spec?.annotations?.labels, ...portLabelsOf(spec) }
  return Object.keys(spec?.task?.container?.labels ?? {}).filter(key => key.startsWith('shoal.') && !(key in effective))
}

export function misplacedText(label: string): string {
  return `label ${label} has no effect on containers: put it on the service (deploy.labels in a stack file, or --label)`
}

/**
 * The labels that restrict which sources may reach a service's ports. Container labels count too, so that the same file
 * also works with `docker compose`, which ignores `deploy.labels`.
 */
export function portLabelsOf(spec: Pick<ServiceSpec, 'annotations' | 'task'> | undefined): Labels {
  return portSourceLabels({ ...spec?.task?.container?.labels, ...spec?.annotations?.labels })
}
