import { parseReference } from '../../api/engine/image-reference.ts'
import type { Service, ServiceSpec } from '../../api/engine/swarm-json.ts'
import { IMAGE_POLICY_LABEL, updatedRangeIn } from '../../api/swarm/labels/image-policy.ts'
import { orReason } from '../../api/swarm/labels/label-values.ts'

export function updatesItself(labels: ServiceSpec['Labels']): boolean {
  return /^(?!notify|off|false)./i.test(labels?.[IMAGE_POLICY_LABEL]?.trim() ?? '')
}

export function imageIn(spec: Service['Spec']): ReturnType<typeof parseImage> {
  return parseImage(spec?.TaskTemplate?.ContainerSpec?.Image ?? '')
}

export function parseImage(text: string): { repository: string; tag: string; digest?: string | undefined } {
  const image = orReason(() => parseReference(text))
  return typeof image === 'string' ? { repository: text, tag: '' } : { ...image, tag: image.tag ?? 'latest' }
}

/** Whether a service runs an image that its file does not allow: set by hand, or by image updates that have ended. */
export async function hasLeftFile(wanted: ServiceSpec, service: Service | undefined): Promise<boolean> {
  if (service === undefined) return false
  const [asked, running] = [imageIn(wanted), imageIn(service.Spec)]
  if (asked.repository !== running.repository) return true
  if (asked.tag === running.tag)
    return asked.digest !== undefined && asked.digest !== running.digest && !updatesItself(wanted.Labels)
  const range = updatedRangeIn(wanted.Labels ?? {})
  return range === undefined || !(await import('../../api/swarm/labels/version-range.ts')).isInRange(running.tag, range)
}
