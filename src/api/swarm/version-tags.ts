/** A counter of builds may end a tag. Other numbers there name a variant, as in `-pg16` and `-jdk21`. */
const VERSION_TAG = /^(v?)(\d{1,15}(?:\.\d{1,15}){0,3})([-_].*?)??(?:(-(?:r|rc|ls)?)(\d{1,15}))?$/

/** A tag as a version. */
export interface TagVersion {
  /** The same for tags that can follow each other: prefix, count of numbers, and suffix. */
  readonly form: string
  /** The first three numbers. */
  readonly release: string
  readonly numbers: readonly number[]
}

export function versionOfTag(tag: string): TagVersion | undefined {
  const [, prefix, dotted, variant = '', counted = '', counter] = VERSION_TAG.exec(tag) ?? []
  if (dotted === undefined) return undefined
  const numbers = dotted.split('.').map(Number)
  return {
    form: `${prefix}${numbers.length} ${variant}${counted}`,
    release: [...numbers, 0, 0].slice(0, 3).join('.'),
    numbers: counter === undefined ? numbers : [...numbers, Number(counter)],
  }
}

/** The tags of the same form that are not older than `own`, newest first. */
export function tagsFrom(own: string, tags: readonly string[], isInRange: (release: string) => boolean): string[] {
  const start = versionOfTag(own)
  if (start === undefined) return []
  const digits = ({ numbers }: TagVersion): number => String(numbers[0]).length
  const found = tags.flatMap(tag => {
    const version = versionOfTag(tag)
    if (version?.form !== start.form || compare(version, start) < 0) return []
    // Repositories with 17 and 18 also have dates and numbers of builds.
    return digits(version) <= digits(start) + 1 && isInRange(version.release) ? { tag, version } : []
  })
  return found.sort((a, b) => compare(b.version, a.version)).map(({ tag }) => tag)
}

function compare(a: TagVersion, b: TagVersion): number {
  return a.numbers.map((number, at) => number - (b.numbers[at] ?? 0)).find(difference => difference !== 0) ?? 0
}
