/** Admission hooks for service specs with the label `shoal.update`. */
import type { StoreView } from '../../../../manager/store/object-store.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { capabilityFor, downgradeWarning } from '../../../api/swarm/capability.ts'
import { imageOf, imagePolicyOf, readImagePolicy, withImage } from '../../../api/swarm/labels/image-policy.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import { isInRange } from '../../../api/swarm/labels/version-range.ts'
import { STACK_IMAGE_LABEL } from '../../../api/swarm/stack.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'
import { windowOpensMs } from './check-service.ts'
import { checkWatchLimit } from './records.ts'

/**
 * Stops a redeployment of the same stack file, by any client, from reverting an automatic update. The file's image is
 * only the starting point, so the running image is kept if the version range allows it. A digest that the client has
 * just resolved for the running tag reverts nothing, and is accepted.
 */
export function keepUpdatedImage(requested: ServiceSpec, service: Service | undefined): ServiceSpec {
  const [policy, current] = [imagePolicyOf(requested), imagePolicyOf(service?.spec)]
  const fileImage = requested.annotations?.labels[STACK_IMAGE_LABEL]
  if (policy?.updates !== true || current === undefined || fileImage === undefined) return requested
  const file = orReason(() => parseReference(fileImage))
  if (typeof file === 'string' || fileImage !== service?.spec?.annotations?.labels[STACK_IMAGE_LABEL]) return requested
  const { repository, tag, digest } = policy.image
  if (repository !== file.repository || repository !== current.image.repository || tag !== (file.tag ?? 'latest'))
    return requested
  const isAllowed = policy.range !== undefined && isInRange(current.image.tag, policy.range)
  const wouldRevert = tag === current.image.tag ? digest === file.digest : isAllowed
  return wouldRevert ? withImage(requested, imageOf(service.spec)) : requested
}

/**
 * Validates the labels of image updates. A mistake that the service already has stays allowed.
 * @throws ShoalError `invalid-spec`, also if too many services have the label
 */
export function checkImagePolicy(view: StoreView, spec: ServiceSpec, current: Service | undefined): void {
  const [problem, known] = [spec, current?.spec].map(each =>
    orReason(() => windowOpensMs(readImagePolicy(each)?.window, 0)),
  )
  if (typeof problem === 'string' && problem !== known) throw invalidSpec(problem)
  if (imagePolicyOf(spec) !== undefined && imagePolicyOf(current?.spec) === undefined) checkWatchLimit(view)
}

/** Warns that managers can no longer be downgraded, if the record for this image will be the first resource. */
export function managerDowngradeWarnings(view: StoreView, spec: ServiceSpec): readonly string[] {
  const needed = capabilityFor('resources')
  const isFirst = imagePolicyOf(spec) !== undefined && (view.cluster()?.managerCapability ?? 0) < needed
  return isFirst ? [downgradeWarning(needed)] : []
}
