const VERSION_TAG = /^(v?)(\d{1,15}(?:\.\d{1,15}){0,3})(?:_(\d{1,15})(?=-|$))?([-_].*)?$/
/** A prerelease suffix. `-dev` and `-nightly` are not included: they count as image variants, like `-alpine`. */
const PRERELEASE = /[-_](alpha|beta|pre|preview|rc)(?:[.-]?(\d{1,15}))?(?=[-_.]|$)/i
const UNSTABLE = /\b(dev|edge|nightly|snapshot|canary|unstable)/i
/** A build counter at the end of a tag. Other trailing numbers name a variant, as in `-pg16` and `-jdk21`. */
const COUNTER = /(?<=-(?:r|ls)?)\d{1,15}$/
const STAGES = ['alpha', 'beta', 'pre', 'preview', 'rc']

export interface TagVersion {
  /** Equal for tags that one can upgrade between: prefix, count of numbers, and suffix without a prerelease. */
  readonly form: string
  /** major.minor.patch, padded with zeros: "1.4.0" for "v1.4-alpine". */
  readonly release: string
  /** All parts of the dotted version: [1, 4, 2] for "v1.4.2-alpine". */
  readonly numbers: readonly number[]
  readonly isPrerelease: boolean
  /** Orders tags with the same numbers: the stage of a prerelease, its number, and counters of builds. */
  readonly builds: readonly number[]
}

type Versioned = TagVersion & { readonly tag: string }

export function versionOfTag(tag: string): TagVersion | undefined {
  const [, prefix, dotted, build, suffix = ''] = VERSION_TAG.exec(tag) ?? []
  if (dotted === undefined) return undefined
  const numbers = dotted.split('.').map(Number)
  const [, stage, candidate] = PRERELEASE.exec(suffix) ?? []
  const variant = suffix.replace(PRERELEASE, '')
  const rank = stage === undefined ? STAGES.length : STAGES.indexOf(stage.toLowerCase())
  return {
    form: `${prefix}${numbers.length} ${build === undefined ? '' : '_#'}${variant.replace(COUNTER, '#')}`,
    release: [...numbers, 0, 0].slice(0, 3).join('.'),
    numbers,
    isPrerelease: stage !== undefined,
    builds: [rank, ...[candidate, build, COUNTER.exec(variant)?.[0]].map(text => Number(text ?? 0))],
  }
}

/** The tags of the same form that are not older than `currentTag`, newest first. */
export function tagsFrom(
  currentTag: string,
  tags: readonly string[],
  isInRange: (release: string) => boolean,
): string[] {
  const current = versionOfTag(currentTag)
  if (current === undefined) return []
  const found = candidates(current, tags, isInRange).filter(
    each => each.form === current.form && compare(each, current) >= 0,
  )
  return found.map(({ tag }) => tag)
}

/**
 * Finds a release in the range that is above `currentTag`, but is never deployed because it has another `form`. The
 * highest with a similar form is preferred, then the highest stable one.
 * @returns the tag, and `isSimilar` if the forms differ only in numbers, such as a commit id or a base image version
 */
export function higherOfOtherForm(
  currentTag: string,
  tags: readonly string[],
  isInRange: (release: string) => boolean,
): { readonly tag: string; readonly isSimilar: boolean } | undefined {
  const current = versionOfTag(currentTag)
  if (current === undefined) return undefined
  const shapeOf = ({ form }: TagVersion): string => form.replace(/(?<= .*)([\da-f]{7,}|[\d.#]+)/g, '#')
  // 1.4.7 does not count as higher than 1.4, a floating tag that already includes it.
  const higher = candidates(current, tags, isInRange).filter(
    each => each.form !== current.form && !each.isPrerelease && compareNumbers(current.numbers, each.numbers) < 0,
  )
  const similar = higher.find(each => shapeOf(each) === shapeOf(current))
  const { tag } = similar ?? higher.find(({ form }) => !UNSTABLE.test(form)) ?? {}
  return tag === undefined ? undefined : { tag, isSimilar: similar !== undefined }
}

/** Whether both tags are versions, and the first is the higher one. */
export function isNewerTag(tag: string, other: string): boolean {
  const [version, otherVersion] = [versionOfTag(tag), versionOfTag(other)]
  return version !== undefined && otherVersion !== undefined && compare(version, otherVersion) > 0
}

/** Upgrade candidates, newest first. Prereleases count only if they have the same version numbers as `current`. */
function candidates(
  current: TagVersion,
  tags: readonly string[],
  isInRange: (release: string) => boolean,
): Versioned[] {
  const digits = ({ numbers }: TagVersion): number => String(numbers[0]).length
  const found = tags.flatMap(tag => {
    const version = versionOfTag(tag)
    if (version === undefined || (version.isPrerelease && compareNumbers(version.numbers, current.numbers) !== 0))
      return []
    // Skip tags with far more digits: a repository with tags 17 and 18 may also have dates and build numbers.
    return digits(version) <= digits(current) + 1 && isInRange(version.release) ? { ...version, tag } : []
  })
  return found.sort((a, b) => compare(b, a))
}

function compare(a: TagVersion, b: TagVersion): number {
  return compareNumbers(a.numbers, b.numbers) || compareNumbers(a.builds, b.builds)
}

/** Compares as many numbers as `a` has. */
function compareNumbers(a: readonly number[], b: readonly number[]): number {
  return a.map((number, at) => number - (b[at] ?? 0)).find(each => each !== 0) ?? 0
}
