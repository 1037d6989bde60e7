import {
  familiarRepository,
  parseReference,
  referenceKey,
  type ImageReference,
} from '../../src/api/engine/image-reference.ts'
import type { PushedImage } from '../../src/api/generated/objects.ts'
import type { ServiceSpec } from '../../src/api/generated/specs.ts'
import { reachableSpecsOf } from '../../src/api/swarm/last-good.ts'
import { originOf } from '../../src/api/swarm/one-off.ts'
import { imagesOfTask } from '../../src/api/swarm/task-images.ts'
import { isTaskDesired } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'
import type { StoreTx, StoreView } from './object-store.ts'
import { stackObjects } from './stack-objects.ts'

/** Limit for all versions together: each change of the catalog rewrites it, at some 250 bytes a version. */
export const IMAGES_MAX = 1_000
/** Unused earlier versions that a tag keeps. */
export const SUPERSEDED_MAX = 5
const DIGEST_PREFIX = /^(?:sha256:)?([0-9a-f]{12,64})$/

/** All versions of all pushed images, oldest first. */
export function imagesOf(view: StoreView): readonly PushedImage[] {
  return view.cluster()?.imageCatalog?.images ?? []
}

/** The version with the reference's digest; without one, the newest version of its tag. */
export function resolveImage(view: StoreView, reference: string): PushedImage | undefined {
  return versionsOf(view, reference)[0]
}

/**
 * Like resolveImage(), but if a stack built the tag's newest version, prefers the version that this stack's services
 * use. Builds need resolveImage() instead, since one image of a deployment may be built from another.
 */
export function deployedImage(view: StoreView, reference: string): PushedImage | undefined {
  const newest = resolveImage(view, reference)
  if (newest?.owner === undefined || reference.includes('@')) return newest
  const running = stackObjects(view, newest.owner.stack).services.flatMap(({ spec }) => imagesOfTask(spec?.task))
  const versions = imagesOf(view).filter(
    ({ repository, tag }) => repository === newest.repository && tag === newest.tag,
  )
  return (
    [newest, ...versions.toReversed()].find(({ digest }) => running.some(image => image.endsWith(`@${digest}`))) ??
    newest
  )
}

/**
 * Makes an image the newest version of its tag, and drops the tag's oldest unused versions.
 * @throws ShoalError `too-many-pushed-images` (resource-exhausted)
 */
export function recordImage(tx: StoreTx, pushed: PushedImage): void {
  const before = imagesOf(tx)
  const isOfTag = ({ repository, tag }: PushedImage): boolean => repository === pushed.repository && tag === pushed.tag
  const same = before.filter(({ digest }) => digest === pushed.digest)
  const isUsed = usedIn(tx)
  const known = same.find(isOfTag)
  // An image that a user pushed never becomes owned by a stack.
  const owner = known !== undefined && known.owner === undefined ? undefined : pushed.owner
  if (known?.superseded === false && known.owner === undefined) return
  // Skip a build whose inputs digest is unchanged, unless its image is unused: writing the record again renews its
  // time.
  if (known?.superseded === false && known.owner?.inputs === owner?.inputs && isUsed(known)) return
  const others = before
    .filter(image => !isOfTag(image) || image.digest !== pushed.digest)
    .map(image => (isOfTag(image) ? { ...image, superseded: true } : image))
  // A stack's builds never evict versions that a user pushed.
  const isEvictable = (image: PushedImage): boolean =>
    isOfTag(image) && (owner === undefined || image.owner !== undefined)
  const expired = others.filter(image => isEvictable(image) && !isUsed(image)).slice(0, -SUPERSEDED_MAX)
  const kept = others.filter(image => !expired.includes(image))
  if (kept.length >= IMAGES_MAX)
    throw new ShoalError(
      'resource-exhausted',
      'too-many-pushed-images',
      `the swarm has ${IMAGES_MAX} pushed images; remove some with "shoal machine rmi"`,
    )
  const holders = [...new Set([...pushed.holders, ...same.flatMap(image => image.holders)])]
  write(tx, [...kept, { ...pushed, superseded: false, holders, owner }])
}

/**
 * Removes all versions of a tag, or one version by its digest.
 * @throws ShoalError `no-such-pushed-image` (not-found), `pushed-image-in-use` (conflict)
 */
export function removeImage(tx: StoreTx, reference: string, force: boolean): readonly PushedImage[] {
  const removed = imagesOf(tx).filter(selectorOf(reference))
  if (removed.length === 0)
    throw new ShoalError(
      'not-found',
      'no-such-pushed-image',
      `no image ${reference} was pushed to this swarm; "shoal machine images" lists them`,
    )
  const kept = imagesOf(tx).filter(image => !removed.includes(image))
  // A service that is pinned to a digest does not need this tag, if another tag of the repository has the digest too.
  const isLost = (text: string): boolean =>
    removed.some(image => refersTo(text, image)) && !kept.some(image => refersTo(text, image))
  const users = new Set(force ? [] : namesOf(serviceSpecs(tx), isLost))
  if (users.size > 0)
    throw new ShoalError(
      'conflict',
      'pushed-image-in-use',
      `${reference} is needed to run or roll back these services: ${[...users].join(', ')}; remove them first, or ` +
        'use --force',
    )
  write(tx, kept)
  return removed
}

/** Earlier versions of tags that no spec needs, oldest first. */
export function spareImages(view: StoreView): readonly PushedImage[] {
  const superseded = imagesOf(view).filter(image => image.superseded)
  if (superseded.length === 0) return []
  const isUsed = usedIn(view)
  return superseded.filter(image => !isUsed(image))
}

/** Removes spare versions until their layers add up to `bytes`. */
export function dropSpareImages(tx: StoreTx, bytes: number): readonly PushedImage[] {
  const removed: PushedImage[] = []
  let leftBytes = bytes
  for (const image of spareImages(tx)) {
    if (leftBytes <= 0) break
    removed.push(image)
    leftBytes -= image.sizeBytes
  }
  if (removed.length > 0)
    write(
      tx,
      imagesOf(tx).filter(image => !removed.includes(image)),
    )
  return removed
}

/** Notes which images a manager has, and forgets holders that are no longer managers. */
export function reportImages(
  tx: StoreTx,
  nodeId: string,
  { held, lacking }: { readonly held: readonly string[]; readonly lacking: readonly string[] },
): void {
  const before = imagesOf(tx)
  const after = before.map(image => {
    const isHeld = held.includes(image.digest)
    if (isHeld ? image.holders.includes(nodeId) : !lacking.includes(image.digest) || !image.holders.includes(nodeId))
      return image
    const others = image.holders.filter(id => id !== nodeId && tx.get('node', id)?.role === 'manager')
    return { ...image, holders: isHeld ? [...others, nodeId] : others }
  })
  if (after.some((image, at) => image !== before[at])) write(tx, after)
}

function write(tx: StoreTx, images: readonly PushedImage[]): void {
  const cluster = tx.cluster()
  if (cluster !== undefined) tx.update('cluster', { ...cluster, imageCatalog: { ...cluster.imageCatalog, images } })
}

function selectorOf(reference: string): (image: PushedImage) => boolean {
  const prefix = DIGEST_PREFIX.exec(reference)?.[1]
  if (prefix !== undefined) return ({ digest }) => digest.startsWith(`sha256:${prefix}`)
  const parsed = parseReference(reference)
  return image => matchesReference({ ...image, superseded: false }, parsed)
}

/** The specs that services run or would roll back to. */
function serviceSpecs(view: StoreView): readonly ServiceSpec[] {
  return view.list('service').flatMap(reachableSpecsOf)
}

/** The specs that services run or would roll back to, and the specs in stack revisions. */
export function reachableSpecs(view: StoreView): readonly ServiceSpec[] {
  const revisions = view.list('stack').flatMap(stack => stack.revisions)
  return [...serviceSpecs(view), ...revisions.flatMap(({ services }) => services)]
}

/**
 * Returns a test for whether a reachable spec or a task uses an image, reading the store only once. Tasks count too,
 * because after several updates in a row a task may have a spec that its service no longer stores.
 */
export function usedIn(view: StoreView): (image: PushedImage) => boolean {
  const tasks = view
    .list('task')
    .filter(task => isTaskDesired(task) && view.get('service', originOf(task)) !== undefined)
  const specs = new Set([...reachableSpecs(view).map(({ task }) => task), ...tasks.map(({ spec }) => spec)])
  const texts = new Set([...specs].flatMap(imagesOfTask))
  const keys = new Set([...texts].flatMap(text => tryParseReference(text) ?? []).map(referenceKey))
  return ({ repository, tag, digest, superseded }) =>
    keys.has(`${repository}@${digest}`) || (!superseded && keys.has(`${repository}:${tag}`))
}

/** Names of the services with an image for which `isWanted` is true. */
function namesOf(specs: readonly ServiceSpec[], isWanted: (reference: string) => boolean): readonly string[] {
  return specs.flatMap(({ task, annotations }) => (imagesOfTask(task).some(isWanted) ? [annotations?.name ?? ''] : []))
}

function refersTo(text: string, image: PushedImage): boolean {
  const parsed = text.includes(familiarRepository(image.repository)) ? tryParseReference(text) : undefined
  return parsed !== undefined && matchesReference(image, parsed)
}

/** The versions with the reference's digest, which several tags and owners may have; else the newest of its tag. */
export function versionsOf(view: StoreView, reference: string): readonly PushedImage[] {
  const parsed = tryParseReference(reference)
  return parsed === undefined
    ? []
    : (view.cluster()?.imageCatalog?.images ?? []).filter(image => matchesReference(image, parsed))
}

function matchesReference(image: PushedImage, { repository, tag = 'latest', digest }: ImageReference): boolean {
  if (image.repository !== repository) return false
  return digest === undefined ? image.tag === tag && !image.superseded : image.digest === digest
}

/** Undefined for an image id, which a service may have instead of a name. */
export function tryParseReference(reference: string): ImageReference | undefined {
  try {
    return parseReference(reference)
  } catch {
    return undefined
  }
}
