import { portLabelsOf } from './port-labels.ts'
import type { ServiceSpec } from '../../generated/specs.ts'

/** `shoal.*` labels that are set only on the containers, where they have no effect. */
export function misplacedLabels(spec: ServiceSpec | undefined): readonly string[] {
  const own = { ...spec?.annotations?.labels, ...portLabelsOf(spec) }
  return Object.keys(spec?.task?.container?.labels ?? {}).filter(key => key.startsWith('shoal.') && !(key in own))
}

export function misplacedText(label: string): string {
  return `label ${label} has no effect on containers: put it on the service (deploy.labels in a stack file, or --label)`
}
