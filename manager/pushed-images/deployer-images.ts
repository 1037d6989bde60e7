import { familiarRepository, parseReference } from '../../src/api/engine/image-reference.ts'
import type { PushedImage } from '../../src/api/swarm/objects.ts'
import { previewMarkOf } from '../../src/api/swarm/preview.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { isNamedForStack, stackImagePrefix } from '../../src/api/swarm/stack-image-names.ts'
import { checkInScope, isInScope, outOfScope, type StackScope } from '../../src/api/swarm/stack-scope.ts'
import { imagesOfTask } from '../../src/api/swarm/task-images.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreTx, StoreView } from '../store/object-store.ts'
import { previewOfStack } from '../store/preview-records.ts'
import { IMAGES_MAX, imagesOf, reachableSpecs, recordImage, tryParse, versionsOf } from './catalog.ts'

/** Versions of all stacks of one deployer: with a `*` it can make any number of stacks. */
export const DEPLOYER_IMAGES_MAX = 300
/** Places in the catalog that deployers leave to admins. */
export const ADMIN_IMAGES = 100
/** A node takes it for the id of any of its images, or for the beginning of one. */
const IMAGE_ID = /^(sha256:)?[0-9a-f]{1,64}$/

/**
 * Whether a deployer's service in this stack may run or mount an image, or its build start from it. It may use the
 * stack's own pushed images, those without a stack, and names that the cluster leaves to registries.
 * @throws ShoalError `out-of-scope` (permission-denied), `invalid-reference`
 */
export function checkImageUse(view: StoreView, stack: string, reference: string): void {
  if (IMAGE_ID.test(reference))
    throw outOfScope(`${reference} may be the id of any image on a node; a deployer names images as NAME:TAG`)
  const { repository } = parseReference(reference)
  const versions = versionsOf(view, reference)
  if (versions.some(({ owner }) => owner === undefined || owner.stack === stack)) return
  // Nodes keep images that the catalog has dropped, and those that were built there.
  if (versions.length > 0 || isOfOtherStack(view, stack, repository))
    throw outOfScope(
      `the image ${reference} belongs to another stack than ${stack}; an admin can share one with "shoal machine push"`,
    )
}

/**
 * Records an image for a deployer. Its name must be one of its stack that nobody else has or uses, since a pushed name
 * counts for the whole cluster.
 * @throws ShoalError `out-of-scope` (permission-denied), `too-many-pushed-images` (resource-exhausted)
 */
export function recordDeployerImage(tx: StoreTx, scope: StackScope, image: PushedImage): void {
  const stack = image.owner?.stack
  checkInScope(scope, stack)
  checkName(tx, stack, image.repository)
  const before = imagesOf(tx).length
  recordImage(tx, image)
  // Counted afterwards: a new version may have taken the place of an old one.
  const after = imagesOf(tx)
  if (after.length <= before) return
  if (after.filter(({ owner }) => isInScope(scope, owner?.stack)).length > DEPLOYER_IMAGES_MAX)
    throw tooMany(`the stacks ${scope.join(', ')} have ${DEPLOYER_IMAGES_MAX} pushed images, a deployer's share`)
  if (after.length > IMAGES_MAX - ADMIN_IMAGES)
    throw tooMany(`the swarm has ${before} pushed images, and the remaining places are kept for admins`)
}

function checkName(view: StoreView, stack: string, repository: string): void {
  const name = familiarRepository(repository)
  if (!isNamedForStack(repository, stack))
    throw outOfScope(`a deployer cannot store ${name}: the images of ${stack} are named ${stackImagePrefix(stack)}…`)
  const usesOfOthers = reachableSpecs(view)
    .flatMap(({ annotations, task }) => (stackOf(annotations) === stack ? [] : imagesOfTask(task)))
    .flatMap(text => tryParse(text) ?? [])
    .filter(used => used.repository === repository)
  const versions = imagesOf(view).filter(image => image.repository === repository)
  // An admin may let other stacks run a version of what this one builds, but they must not follow its tags.
  const isTaken =
    versions.length > 0
      ? versions.some(({ owner }) => owner?.stack !== stack) || usesOfOthers.some(({ digest }) => digest === undefined)
      : usesOfOthers.length > 0 || isOfOtherStack(view, stack, repository)
  if (isTaken) throw outOfScope(`the name ${name} is taken outside of the stack ${stack}; give the image another`)
}

/** By its name alone. Of the stacks `shop` and `shop_eu`, the second has `shop_eu_web`. */
function isOfOtherStack(view: StoreView, stack: string, repository: string): boolean {
  const mark = previewMarkOf(repository)
  if (mark !== undefined) return previewOfStack(view, stack)?.name !== mark
  const fitOf = (name: string): number => (isNamedForStack(repository, name) ? stackImagePrefix(name).length : 0)
  const stacks = [
    ...view.list('stack').map(({ id }) => id),
    ...view.list('service').flatMap(({ spec }) => stackOf(spec?.annotations) ?? []),
  ]
  return [...new Set(stacks)].some(other => other !== stack && fitOf(other) >= Math.max(1, fitOf(stack)))
}

function tooMany(what: string): ShoalError {
  const remedy = 'remove stacks or previews, or ask an admin for "shoal machine rmi"'
  return new ShoalError('resource-exhausted', 'too-many-pushed-images', `${what}; ${remedy}`)
}
