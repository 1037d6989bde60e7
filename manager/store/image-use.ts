import { parseReference } from '../../src/api/engine/image-reference.ts'
import { stackOf } from '../../src/api/swarm/stack.ts'
import { isNamedForStack, stackImagePrefix } from '../../src/api/swarm/stack-image-names.ts'
import { outOfScope } from '../../src/api/swarm/stack-scope.ts'
import type { AdmissionHooks } from './admission-hooks.ts'
import type { StoreView } from './object-store.ts'
import { versionsOf } from './image-catalog.ts'

/** References that a node would treat as an image id or id prefix, which could match any of its images. */
const IMAGE_ID = /^(sha256:)?[0-9a-f]{1,64}$/

/**
 * Checks that a deployer may run, mount or build from an image in this stack. It may use the stack's own pushed images,
 * pushed images without a stack, and names that the cluster leaves to registries.
 * @throws ShoalError `out-of-scope` (permission-denied), `invalid-reference`
 */
export function checkImageUse(
  view: StoreView,
  hooks: readonly AdmissionHooks[],
  stack: string,
  reference: string,
): void {
  if (IMAGE_ID.test(reference))
    throw outOfScope(`${reference} may be the id of any image on a node; a deployer names images as NAME:TAG`)
  const { repository } = parseReference(reference)
  const versions = versionsOf(view, reference)
  if (versions.some(({ owner }) => owner === undefined || owner.stack === stack)) return
  // Check the name even without a catalog entry: nodes keep images that the catalog has dropped, or that they built.
  if (versions.length > 0 || isOfOtherStack(view, hooks, stack, repository))
    throw outOfScope(
      `the image ${reference} belongs to another stack than ${stack}; an admin can share one with "shoal machine push"`,
    )
}

/**
 * Whether the image name belongs to another stack. The longest prefix wins: `shop_eu`, not `shop`, has `shop_eu_web`.
 */
export function isOfOtherStack(
  view: StoreView,
  hooks: readonly AdmissionHooks[],
  stack: string,
  repository: string,
): boolean {
  const [isOwn] = hooks.flatMap(each => each.ownsImage?.(view, stack, repository) ?? [])
  if (isOwn !== undefined) return !isOwn
  const prefixLengthOf = (name: string): number =>
    isNamedForStack(repository, name) ? stackImagePrefix(name).length : 0
  const stacks = [
    ...view.list('stack').map(({ id }) => id),
    ...view.list('service').flatMap(({ spec }) => stackOf(spec?.annotations) ?? []),
  ]
  return [...new Set(stacks)].some(
    other => other !== stack && prefixLengthOf(other) >= Math.max(1, prefixLengthOf(stack)),
  )
}
