import { readFileSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { parseReference, referenceKey } from '../../../api/engine/image-reference.ts'
import { isAddress } from '../../../cli/build/context-kinds.ts'
import { defaultDockerfile } from '../../../cli/build/request/inputs.ts'
import type { StackBuild } from '../../../cli/stack/convert-builds.ts'

const FROM_IMAGE_PATTERN = /^[ \t]*FROM[ \t]+(?:--\S+[ \t]+)*(\S+)|(?:--|[=,])from=([^\s,]+)/gim
const ARG_INSTRUCTION = /^[ \t]*ARG[ \t]+(\w+)=["']?([^\s"']*)/gim
const IMAGE_CONTEXT = /=docker-image:\/\/(.*)$/

/** A build, with the earlier ones that must be stored before it starts. */
export interface OrderedBuild {
  readonly build: StackBuild
  readonly after: readonly StackBuild[]
}

/**
 * Sorts builds so that each follows the builds of its base images. Builds with the same context also run one at a time,
 * so that the builder keeps one copy of it. If several services build the same image, the first is used.
 */
export function orderBuilds(builds: readonly StackBuild[]): readonly OrderedBuild[] {
  const byName = new Map(builds.toReversed().map(build => [imageKey(build.image) ?? build.image, build]))
  const ordered = new Map<StackBuild, readonly StackBuild[]>()
  const seen = new Set<StackBuild>()
  const add = (build: StackBuild): void => {
    if (seen.has(build)) return
    seen.add(build)
    const bases = referencedImages(build).flatMap(name => byName.get(imageKey(name) ?? '') ?? [])
    bases.forEach(add)
    const after = [...ordered.keys()].filter(other => bases.includes(other) || other.context === build.context)
    ordered.set(build, after)
  }
  ;[...byName.values()].sort((a, b) => builds.indexOf(a) - builds.indexOf(b)).forEach(add)
  return [...ordered].map(([build, after]) => ({ build, after }))
}

/** The other builds that differ from this one only in their image's name, and so have the same result. */
export function sameBuilds(build: StackBuild, all: readonly StackBuild[]): readonly StackBuild[] {
  const same = all.filter(other => other !== build && isDeepStrictEqual({ ...other, image: build.image }, build))
  // In FROM, a build's own name means another image than it does for other builds.
  const bases = referencedImages(build).map(imageKey)
  return [build, ...same].some(({ image }) => bases.includes(imageKey(image))) ? [] : same
}

/** Normalizes an image name for comparison. Undefined if it is not a valid reference. */
export function imageKey(name: string): string | undefined {
  try {
    return referenceKey(parseReference(name))
  } catch {
    return undefined
  }
}

/** Finds possible image references in a build's Dockerfile and named contexts. A false positive only costs time. */
export function referencedImages(build: StackBuild): readonly string[] {
  const text = readDockerfile(build)
    .replace(/^\uFEFF/, '')
    .replace(/\\[ \t]*\r?\n/g, ' ')
  const values = new Map(
    [...text.matchAll(ARG_INSTRUCTION)].toReversed().map(([, name = '', value = '']) => [name, value]),
  )
  for (const [, name = '', value = ''] of (build.flags['build-arg'] ?? []).map(each => /^(\w+)=(.*)/.exec(each) ?? []))
    values.set(name, value)
  const expand = (word: string): string =>
    word.replace(/\$(?:(\w+)|\{(\w+)(?::?-([^}]*))?\})/g, (_, bare?: string, name?: string, other?: string) => {
      return values.get(bare ?? name ?? '') || (other ?? '')
    })
  return [
    ...[...text.matchAll(FROM_IMAGE_PATTERN)].map(([, base, source]) => expand(base ?? source ?? '')),
    ...(build.flags['build-context'] ?? []).flatMap(each => IMAGE_CONTEXT.exec(each)?.[1] ?? []),
  ]
}

function readDockerfile({ dockerfile, context, flags }: StackBuild): string {
  if (dockerfile !== undefined || isAddress(context)) return dockerfile ?? ''
  try {
    return readFileSync(flags.file ?? defaultDockerfile(context), 'utf8')
  } catch {
    // The build itself will report the unreadable file.
    return ''
  }
}
