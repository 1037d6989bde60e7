import { parseReference } from '../../../api/engine/image-reference.ts'
import type { UpdateObjectRequest } from '../../../api/generated/control.ts'
import { imageOf, imagePolicyOf, withImage } from '../../../api/swarm/labels/image-policy.ts'
import { orReason } from '../../../api/swarm/labels/label-values.ts'
import type { Service } from '../../../api/generated/objects.ts'
import type { ServiceSpec } from '../../../api/generated/specs.ts'
import { STACK_IMAGE_LABEL } from '../../../api/swarm/stack.ts'
import { isInRange } from '../../../api/swarm/labels/version-range.ts'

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

/** The same for the update of one service, by which `docker stack deploy` works. */
export function withUpdatedImage(request: UpdateObjectRequest, service: Service): UpdateObjectRequest {
  const asked = request.spec?.service
  return asked === undefined ? request : { ...request, spec: { service: keepUpdatedImage(asked, service) } }
}
