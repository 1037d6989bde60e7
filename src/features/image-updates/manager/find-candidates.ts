import { make } from '../../../api/codec/codec.ts'
import type { ImageWatch, RegistryTopic, SeenImage } from '../../../api/generated/image-updates.ts'
import type { ImagePolicy } from '../../../api/swarm/labels/image-policy.ts'
import { isInRange } from '../../../api/swarm/labels/version-range.ts'
import { higherOfOtherForm, tagsFrom, versionOfTag } from '../../../api/swarm/labels/version-tags.ts'
import { safeError } from '../../../api/swarm/trouble/new-trouble.ts'
import type { Clock } from '../../../base/clock.ts'
import { shortReference } from './records.ts'
import type { LookupResult } from './registry-lookups.ts'

/** Maximum number of versions that can be waiting to reach the minimum age. */
const CANDIDATES_MAX = 6
/** A higher major version that was built this long before the running image belongs to an abandoned numbering. */
const OUTDATED_BUILD_GAP_MS = 365 * 86_400_000
/** Reproducible builds give their images a fixed date before this one. */
const EARLIEST_REAL_DATE_MS = Date.UTC(2013, 0)

interface UpdateCheckContext {
  readonly policy: ImagePolicy
  /** The CPU architectures of the cluster's nodes, as registries name them. */
  readonly architectures: readonly string[]
  readonly clock: Clock
  query(topic: RegistryTopic, reference: string): Promise<LookupResult>
}

/** Aborts a check. The message is a full sentence, visible to the viewer role. */
class CheckError extends Error {}

/** Queries the registry and returns the record with the current update candidates; equal if nothing changed. */
export async function findCandidates(watch: ImageWatch, check: UpdateCheckContext): Promise<ImageWatch> {
  try {
    const { range, image } = check.policy
    if (range !== undefined) return await findCandidatesInRange(watch, range, check)
    return await withCandidates({ ...watch, outdated: [] }, [await resolveTag(image.tag, check)], check)
  } catch (error) {
    if (error instanceof CheckError) return withProblem(watch, error.message, check.clock.nowMs())
    throw error
  }
}

/**
 * Sets or clears the record's error. To avoid a Raft write per check, the old text is kept if the new one differs only
 * in numbers, such as a port.
 */
export function withProblem(watch: ImageWatch, problem: string, nowMs: number, isExpected = false): ImageWatch {
  if (problem === '') return { ...watch, problem, problemSinceMs: 0, isExpected: false }
  if (watch.problem === '' || watch.isExpected !== isExpected)
    return { ...watch, problem, problemSinceMs: nowMs, isExpected }
  const wordsOf = (text: string): string => text.replace(/[\da-f]*\d[\da-f]*/g, '')
  return wordsOf(watch.problem) === wordsOf(problem) ? watch : { ...watch, problem }
}

async function findCandidatesInRange(known: ImageWatch, range: string, check: UpdateCheckContext): Promise<ImageWatch> {
  const { image } = check.policy
  const all = await lookUp('tags', image.repository, check)
  const inRange = (release: string): boolean => isInRange(release, range)
  const sameForm = tagsFrom(image.tag, all, inRange)
  const outdated: string[] = []
  const isCurrent = (tag: string): boolean => !outdated.some(old => majorVersionOf(old) === majorVersionOf(tag))
  const isOutdated = async (tag: string): Promise<boolean> => {
    if (majorVersionOf(tag) === majorVersionOf(image.tag) || !isCurrent(tag)) return !isCurrent(tag)
    if (known.outdated.includes(tag) || (await isMuchOlderThanRunning(tag, known, all, check))) outdated.push(tag)
    return !isCurrent(tag)
  }
  let highest: string | undefined
  for (const tag of sameForm) if (highest === undefined && !(await isOutdated(tag))) highest = tag
  if (highest === undefined)
    throw new CheckError(
      `The registry has no tag in the range ${range} that has the form of ${image.tag}, and is not older.`,
    )
  // Lower versions count only if they were the highest once, and still wait for their minimum age.
  const tags = sameForm.filter(
    tag => tag === highest || tag === image.tag || (isCurrent(tag) && known.offered.some(each => each.tag === tag)),
  )
  const resolved = await Promise.all(tags.map(async tag => resolveTag(tag, check)))
  let other = higherOfOtherForm(highest, all.filter(isCurrent), inRange)
  while (other !== undefined && (await isOutdated(other.tag)))
    other = higherOfOtherForm(highest, all.filter(isCurrent), inRange)
  const watch = await withCandidates({ ...known, outdated }, resolved, check)
  if (other === undefined || watch.offered.length > 0 || watch.problem !== '') return watch
  const problem = `The registry has ${other.tag}, but only tags of the form of ${image.tag} are followed.`
  const { problem: before, problemSinceMs, isExpected } = known
  // Variants such as -alpine are often published a little later than the first tag of a version.
  return withProblem(
    { ...watch, problem: before, problemSinceMs, isExpected },
    problem,
    check.clock.nowMs(),
    !other.isSimilar,
  )
}

function majorVersionOf(tag: string): number | undefined {
  return versionOfTag(tag)?.numbers[0]
}

/**
 * Whether a tag's image was built long before the running image. The date in the image is trusted, because a forged
 * date can only prevent an update.
 */
async function isMuchOlderThanRunning(
  tag: string,
  { running }: ImageWatch,
  all: readonly string[],
  check: UpdateCheckContext,
): Promise<boolean> {
  const { repository, tag: current } = check.policy.image
  const createdMs = async (name: string, known = ''): Promise<number> => {
    const digest = known || (await resolveTag(name, check)).digest
    return Date.parse((await lookUp('created', `${repository}@${digest}`, check))[0] ?? '')
  }
  // The registry may have deleted the running image, and its tag too.
  const currentMs = await createdMs(current, running?.digest).catch(async () =>
    all.includes(current) ? createdMs(current) : NaN,
  )
  const otherMs = await createdMs(tag)
  return otherMs > EARLIEST_REAL_DATE_MS && otherMs < currentMs - OUTDATED_BUILD_GAP_MS
}

async function resolveTag(tag: string, check: UpdateCheckContext): Promise<SeenImage> {
  const [digest = ''] = await lookUp('digest', `${check.policy.image.repository}:${tag}`, check)
  return make('SeenImage', { tag, digest, sinceMs: check.clock.nowMs() })
}

async function lookUp(topic: RegistryTopic, reference: string, check: UpdateCheckContext): Promise<readonly string[]> {
  const { values, error } = await check.query(topic, reference)
  if (error !== '') throw new CheckError(safeError(error))
  return values
}

async function withCandidates(
  known: ImageWatch,
  resolved: readonly SeenImage[],
  check: UpdateCheckContext,
): Promise<ImageWatch> {
  const [{ policy }, nowMs] = [check, check.clock.nowMs()]
  const current = known.running?.digest ? known.running : resolved.find(({ tag }) => tag === policy.image.tag)
  const running = current ?? make('SeenImage', known.running ?? {})
  const moved = resolved.filter(({ digest }) => digest !== running.digest)
  const others = await Promise.all(moved.map(async image => withPlatformDigests(image, known, check)))
  // Ignore errors: the registry may have deleted the running image.
  const present = others.length === 0 ? running : await withPlatformDigests(running, known, check).catch(() => running)
  const { isSame, missingArchitectures } = imageComparator(present, check.architectures)
  const unseen = others.filter(each => ![present, ...known.skipped].some(old => isSame(each, old)))
  const offered = unseen
    .filter(each => missingArchitectures(each) === '')
    .map(each => {
      const before = known.offered.find(old => old.tag === each.tag && isSame(each, old))
      return { ...each, sinceMs: before?.sinceMs ?? nowMs }
    })
  const watch = {
    ...known,
    running,
    offered: offered.length > CANDIDATES_MAX ? [...offered.slice(0, 1), ...offered.slice(1 - CANDIDATES_MAX)] : offered,
    behindSinceMs: offered.length === 0 ? 0 : known.behindSinceMs || nowMs,
    // A publisher may move the tag back to an image that a deployment has merely replaced.
    skipped: known.skipped.filter(old => old.wasRolledBack || others.some(each => isSame(each, old))),
  }
  const partial = unseen.find(each => missingArchitectures(each) !== '')
  const problem =
    partial && `The image ${shortReference(watch, partial)} is not built for ${missingArchitectures(partial)}.`
  return withProblem(watch, problem ?? '', nowMs, true)
}

/** Adds an image's per-architecture digests. Prefers stored ones, because fetching a manifest counts as a pull. */
async function withPlatformDigests(
  image: SeenImage,
  { offered, skipped }: ImageWatch,
  check: UpdateCheckContext,
): Promise<SeenImage> {
  const known = [image, ...offered, ...skipped].find(each => each.digest === image.digest && each.manifests.length > 0)
  if (image.digest === '') return image
  const reference = `${check.policy.image.repository}@${image.digest}`
  return { ...image, manifests: known?.manifests ?? (await lookUp('manifests', reference, check)) }
}

/**
 * Compares images only by the architectures that this cluster runs. An index's digest also changes whenever another
 * architecture is added, which for Docker's official images goes on for days.
 */
function imageComparator(present: SeenImage, nodeArchitectures: readonly string[]) {
  const entriesOf = ({ manifests }: SeenImage, architectures: readonly string[]): readonly string[] =>
    manifests.filter(entry => architectures.includes(entry.replace(/=.*/, '')))
  const used = nodeArchitectures.filter(architecture => entriesOf(present, [architecture]).length > 0)
  const contentOf = (image: SeenImage): string => entriesOf(image, used.length > 0 ? used : nodeArchitectures).join()
  return {
    isSame: (a: SeenImage, b: SeenImage): boolean =>
      a.digest === b.digest || (contentOf(a) !== '' && contentOf(a) === contentOf(b)),
    /** The architectures that an image lacks, for a message. */
    missingArchitectures: (image: SeenImage): string =>
      used.length === 0 && contentOf(image) === ''
        ? nodeArchitectures.join(' or ')
        : used.filter(architecture => entriesOf(image, [architecture]).length === 0).join(' and '),
  }
}
