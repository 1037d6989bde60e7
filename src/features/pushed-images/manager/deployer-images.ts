import { activeSpecs, findReader } from '../../../../manager/control/deployer/admin-rights.ts'
import { Ownership } from '../../../../manager/control/deployer/ownership.ts'
import {
  IMAGES_MAX,
  imagesOf,
  reachableSpecs,
  recordImage,
  tryParseReference,
} from '../../../../manager/store/image-catalog.ts'
import { isOfOtherStack } from '../../../../manager/store/image-use.ts'
import type { StoreTx } from '../../../../manager/store/object-store.ts'
import { familiarRepository, type ImageReference } from '../../../api/engine/image-reference.ts'
import type { PushedImage } from '../../../api/generated/objects.ts'
import { isNamedForStack, stackImagePrefix } from '../../../api/swarm/stack-image-names.ts'
import { checkInScope, isInScope, outOfScope, type StackScope } from '../../../api/swarm/stack-scope.ts'
import { stackOf } from '../../../api/swarm/stack.ts'
import { imagesOfTask } from '../../../api/swarm/task-images.ts'
import { ShoalError } from '../../../base/errors.ts'

/** Maximum number of image versions across a deployer's stacks. With a `*` scope it can create any number of stacks. */
export const DEPLOYER_IMAGES_MAX = 300
/** Number of entries in the image catalog that only admins may fill. */
export const IMAGES_RESERVED_FOR_ADMINS = 100

/**
 * Records an image for a deployer. The name must have the stack's prefix, and no other stack may own or use it, because
 * pushed names are shared by the whole cluster.
 * @throws ShoalError `out-of-scope` (permission-denied), `too-many-pushed-images` (resource-exhausted)
 */
export function recordDeployerImage(tx: StoreTx, scope: StackScope, image: PushedImage): void {
  const stack = image.owner?.stack
  checkInScope(scope, stack)
  checkStackMayUseName(tx, stack, image.repository)
  const before = imagesOf(tx).length
  recordImage(tx, guardedImage(new Ownership(tx, scope, stack), image))
  // Check the quota after recording, because the new version may have evicted an old one.
  const after = imagesOf(tx)
  if (after.length <= before) return
  if (after.filter(({ owner }) => isInScope(scope, owner?.stack)).length > DEPLOYER_IMAGES_MAX)
    throw tooManyImagesError(
      `the stacks ${scope.join(', ')} have ${DEPLOYER_IMAGES_MAX} pushed images, a deployer's share`,
    )
  if (after.length > IMAGES_MAX - IMAGES_RESERVED_FOR_ADMINS)
    throw tooManyImagesError(`the swarm has ${before} pushed images, and the remaining places are kept for admins`)
}

function checkStackMayUseName(view: StoreTx, stack: string, repository: string): void {
  const name = familiarRepository(repository)
  if (!isNamedForStack(repository, stack))
    throw outOfScope(`a deployer cannot store ${name}: the images of ${stack} are named ${stackImagePrefix(stack)}…`)
  const usesOfOthers = reachableSpecs(view)
    .flatMap(({ annotations, task }) => (stackOf(annotations) === stack ? [] : imagesOfTask(task)))
    .flatMap(text => tryParseReference(text) ?? [])
    .filter(used => used.repository === repository)
  const versions = imagesOf(view).filter(image => image.repository === repository)
  // An admin may let other stacks run this stack's image by digest, but they must not follow its tags.
  const isTaken =
    versions.length > 0
      ? versions.some(({ owner }) => owner?.stack !== stack) || usesOfOthers.some(({ digest }) => digest === undefined)
      : usesOfOthers.length > 0 || isOfOtherStack(view, view.hooks, stack, repository)
  if (isTaken) throw outOfScope(`the name ${name} is taken outside of the stack ${stack}; give the image another`)
}

/**
 * Keeps a new version from reaching a service with an admin's rights. One that follows the tag would run it. One with a
 * digest would get it from an admin's next build, which reuses the version that claims the same inputs.
 * @throws ShoalError `out-of-scope`
 */
function guardedImage(ownership: Ownership, image: PushedImage): PushedImage {
  const { repository, tag, digest, owner } = image
  const readerOf = (isRead: (used: ImageReference) => boolean): string | undefined =>
    findReader(ownership, service =>
      activeSpecs(service).filter(({ task }) =>
        imagesOfTask(task)
          .flatMap(text => tryParseReference(text) ?? [])
          .some(used => used.repository === repository && isRead(used)),
      ),
    )
  const known = imagesOf(ownership.view).find(
    each => each.repository === repository && each.tag === tag && each.digest === digest,
  )
  const follower = readerOf(used => used.digest === undefined && (used.tag ?? 'latest') === tag)
  if (follower !== undefined && known?.superseded !== false)
    throw outOfScope(
      `a deployer cannot replace the image ${familiarRepository(repository)}:${tag}: ${follower}; ` +
        'have an admin deploy the change, or give the image another name',
    )
  if (owner === undefined || readerOf(() => true) === undefined) return image
  return { ...image, owner: { ...owner, inputs: known?.owner?.inputs ?? '' } }
}

function tooManyImagesError(what: string): ShoalError {
  const remedy = 'remove stacks or previews, or ask an admin for "shoal machine rmi"'
  return new ShoalError('resource-exhausted', 'too-many-pushed-images', `${what}; ${remedy}`)
}
