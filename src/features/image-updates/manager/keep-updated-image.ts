import type { StoreView } from '../../../../manager/store/object-store.ts'
import { parseReference } from '../../../api/engine/image-reference.ts'
import { capabilityFor } from '../../../api/swarm/capability.ts'
import { downgradeWarning } from '../../../api/swarm/downgrade-warning.ts'
import { imageOf, imagePolicyOf, withImage, readImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { STACK_IMAGE_LABEL } from '../../../api/swarm/stack.ts'
import { isInRange } from '../../../api/swarm/labels/version-range.ts'
import { invalidSpec } from '../../../api/swarm/validate-annotations.ts'
import { refuseMoreWatches } from './records.ts'
import { windowOpensMs } from './update-window.ts'

/**
 * For a service that updates its image, the image in its stack file is only where it starts. So a deployment of that
 * same image, by any client, keeps the one that runs, if its range allows that. A digest that the client has just
 * resolved for the running tag is no step back, and counts.
 */
export function keepUpdatedImage(asked: ServiceSpec, service: Service | undefined): ServiceSpec {
  const [policy, current] = [imagePolicyOf(asked), imagePolicyOf(service?.spec)]
  const named = asked.annotations?.labels[STACK_IMAGE_LABEL]
  if (policy?.updates !== true || current === undefined || named === undefined) return asked
  const file = orReason(() => parseReference(named))
  if (typeof file === 'string' || named !== service?.spec?.annotations?.labels[STACK_IMAGE_LABEL]) return asked
  const { repository, tag, digest } = policy.image
  if (repository !== file.repository || repository !== current.image.repository || tag !== (file.tag ?? 'latest'))
    return asked
  const isAllowed = policy.range !== undefined && isInRange(current.image.tag, policy.range)
  const isStepBack = tag === current.image.tag ? digest === file.digest : isAllowed
  return isStepBack ? withImage(asked, imageOf(service.spec)) : asked
}

/**
 * Validates the labels of image updates. A mistake that the service already has stays allowed.
 * @throws ShoalError `invalid-spec`; see refuseMoreWatches
 */
export function checkImagePolicy(view: StoreView, spec: ServiceSpec, current: Service | undefined): void {
  const [problem, known] = [spec, current?.spec].map(each =>
    orReason(() => windowOpensMs(readImagePolicy(each)?.window, 0)),
  )
  if (typeof problem === 'string' && problem !== known) throw invalidSpec(problem)
  if (imagePolicyOf(spec) !== undefined && imagePolicyOf(current?.spec) === undefined) refuseMoreWatches(view)
}

/** Warns that managers can no longer be downgraded, if the record for this image will be the first resource. */
export function warnOfFirstWatch(view: StoreView, spec: ServiceSpec): readonly string[] {
  const needed = capabilityFor('resources')
  const isFirst = imagePolicyOf(spec) !== undefined && (view.cluster()?.managerCapability ?? 0) < needed
  return isFirst ? [downgradeWarning(needed)] : []
}
