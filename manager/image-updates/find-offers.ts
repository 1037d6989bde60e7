import { make } from '../../src/api/codec/codec.ts'
import type { ImagePolicy } from '../../src/api/swarm/image-policy.ts'
import type { ImageWatch, RegistryTopic, SeenImage } from '../../src/api/swarm/image-updates.ts'
import { safeError } from '../../src/api/swarm/trouble/new-trouble.ts'
import { tagsFrom } from '../../src/api/swarm/version-tags.ts'
import type { Clock } from '../../src/base/clock.ts'
import { shortReference } from '../store/image-watches.ts'
import type { Answer } from './registry-relay.ts'

/** Versions that wait for their least age at the same time. */
const OFFERED_MAX = 6

export interface Check {
  readonly policy: ImagePolicy
  /** Of the nodes, as registries name them. */
  readonly architectures: readonly string[]
  readonly clock: Clock
  ask(topic: RegistryTopic, reference: string): Promise<Answer>
}

/** Ends a check. The message is a sentence for viewers. */
class Problem extends Error {}

/** The record after a look at the registry. Without news it is equal to the one before. */
export async function findOffers(watch: ImageWatch, check: Check): Promise<ImageWatch> {
  try {
    const heads = await Promise.all((await tagsToCheck(watch, check)).map(async tag => headOf(tag, check)))
    return await withHeads(watch, heads, check)
  } catch (error) {
    if (error instanceof Problem) return withProblem(watch, error.message, check.clock.nowMs())
    throw error
  }
}

/** The first text of a problem stays: later ones may differ in a port or a time, and each would be a write. */
export function withProblem(watch: ImageWatch, problem: string, nowMs: number, isExpected = false): ImageWatch {
  if (problem === '') return { ...watch, problem, problemSinceMs: 0, isExpected: false }
  if (watch.problem !== '' && watch.isExpected === isExpected) return watch
  return { ...watch, problem, problemSinceMs: nowMs, isExpected }
}

/** Newest first. Older ones than the highest count only if they were the highest once, and are still growing up. */
async function tagsToCheck({ offered }: ImageWatch, check: Check): Promise<readonly string[]> {
  const { range, image } = check.policy
  if (range === undefined) return [image.tag]
  const { default: satisfies } = await import('semver/functions/satisfies.js')
  const tags = tagsFrom(image.tag, await valuesOf('tags', image.repository, check), each => satisfies(each, range))
  if (tags.length === 0)
    throw new Problem(
      `The registry has no tag in the range ${range} that has the form of ${image.tag}, and is not older.`,
    )
  return tags.filter((tag, at) => at === 0 || tag === image.tag || offered.some(each => each.tag === tag))
}

async function headOf(tag: string, check: Check): Promise<SeenImage> {
  const [digest = ''] = await valuesOf('digest', `${check.policy.image.repository}:${tag}`, check)
  return make('SeenImage', { tag, digest, sinceMs: check.clock.nowMs() })
}

async function valuesOf(topic: RegistryTopic, reference: string, check: Check): Promise<readonly string[]> {
  const { values, error } = await check.ask(topic, reference)
  if (error !== '') throw new Problem(safeError(error))
  return values
}

async function withHeads(known: ImageWatch, heads: readonly SeenImage[], check: Check): Promise<ImageWatch> {
  const [{ policy }, nowMs] = [check, check.clock.nowMs()]
  const own = known.running?.digest ? known.running : heads.find(({ tag }) => tag === policy.image.tag)
  const running = own ?? make('SeenImage', known.running ?? {})
  const moved = heads.filter(({ digest }) => digest !== running.digest)
  const others = await Promise.all(moved.map(async head => described(head, known, check)))
  // The registry may have deleted it.
  const present = others.length === 0 ? running : await described(running, known, check).catch(() => running)
  const { isSame, lacks } = comparison(present, check.architectures)
  const news = others.filter(each => ![present, ...known.skipped].some(old => isSame(each, old)))
  const offered = news
    .filter(each => lacks(each) === '')
    .map(each => {
      const before = known.offered.find(old => old.tag === each.tag && isSame(each, old))
      return { ...each, sinceMs: before?.sinceMs ?? nowMs }
    })
  const watch = {
    ...known,
    running,
    offered: offered.length > OFFERED_MAX ? [...offered.slice(0, 1), ...offered.slice(1 - OFFERED_MAX)] : offered,
    behindSinceMs: offered.length === 0 ? 0 : known.behindSinceMs || nowMs,
    // A publisher may move the tag back to an image that a deployment has merely replaced.
    skipped: known.skipped.filter(old => old.wasRolledBack || others.some(each => isSame(each, old))),
  }
  const partial = news.find(each => lacks(each) !== '')
  const problem = partial && `The image ${shortReference(watch, partial)} is not built for ${lacks(partial)}.`
  return withProblem(watch, problem ?? '', nowMs, true)
}

/** Reading a manifest counts as a pull, so the record is asked first. */
async function described(image: SeenImage, { offered, skipped }: ImageWatch, check: Check): Promise<SeenImage> {
  const known = [image, ...offered, ...skipped].find(each => each.digest === image.digest && each.manifests.length > 0)
  if (image.digest === '') return image
  const reference = `${check.policy.image.repository}@${image.digest}`
  return { ...image, manifests: known?.manifests ?? (await valuesOf('manifests', reference, check)) }
}

/**
 * Compares images by what this cluster runs of them. The digest of an index also changes with each other architecture
 * that is added to it, which for Docker's official images goes on for days.
 */
function comparison(present: SeenImage, ofNodes: readonly string[]) {
  const entriesOf = ({ manifests }: SeenImage, architectures: readonly string[]): readonly string[] =>
    manifests.filter(entry => architectures.includes(entry.replace(/=.*/, '')))
  const used = ofNodes.filter(architecture => entriesOf(present, [architecture]).length > 0)
  const contentOf = (image: SeenImage): string => entriesOf(image, used.length > 0 ? used : ofNodes).join()
  return {
    isSame: (a: SeenImage, b: SeenImage): boolean =>
      a.digest === b.digest || (contentOf(a) !== '' && contentOf(a) === contentOf(b)),
    /** The architectures that an image lacks, for a message. */
    lacks: (image: SeenImage): string =>
      used.length === 0 && contentOf(image) === ''
        ? ofNodes.join(' or ')
        : used.filter(architecture => entriesOf(image, [architecture]).length === 0).join(' and '),
  }
}
