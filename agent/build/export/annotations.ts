import { ShoalError } from '../../../src/base/errors.ts'
import { parsePlatform, platformText, type Platform } from '../../engine/image/platform.ts'

const LEVELS = ['manifest', 'manifest-descriptor', 'index', 'index-descriptor'] as const
export type AnnotationLevel = (typeof LEVELS)[number]

/** One `--annotation` value. */
export interface Annotation {
  readonly level: AnnotationLevel
  /** "linux/arm64"; undefined for all. */
  readonly platform: string | undefined
  readonly key: string
  readonly value: string
}

/** Reads "annotation.KEY" and "annotation-LEVEL[PLATFORM].KEY". @throws `bad-parameter`, `invalid-platform` */
export function readAnnotations(attrs: Readonly<Record<string, string>>): readonly Annotation[] {
  return Object.entries(attrs)
    .filter(([name]) => name.startsWith('annotation'))
    .map(([name, value]) => {
      const [, given = 'manifest', platform, key] = /^annotation(?:-([a-z-]+))?(?:\[(.+?)\])?\.(\S+)$/.exec(name) ?? []
      const level = LEVELS.find(each => each === given)
      if (key === undefined || level === undefined)
        throw new ShoalError(
          'invalid-argument',
          'bad-parameter',
          `invalid annotation ${JSON.stringify(name)}: its level must be one of ${LEVELS.join(', ')}`,
        )
      const own = { os: 'linux', architecture: '' }
      return { level, key, value, platform: platform && platformText(parsePlatform(platform, own)) }
    })
}

/** The `annotations` field of a document or descriptor, sorted by key. Platform-specific ones take precedence. */
export function annotationsAt(
  all: readonly Annotation[],
  level: AnnotationLevel,
  platform?: Platform,
): { readonly annotations?: Readonly<Record<string, string>> } {
  const here = all.filter(each => each.level === level)
  const general = here.filter(each => each.platform === undefined)
  const own = here.filter(
    each => each.platform !== undefined && (platform === undefined || isForPlatform(each, platform)),
  )
  const entries = [...new Map([...general, ...own].map(({ key, value }) => [key, value]))]
  return entries.length === 0 ? {} : { annotations: Object.fromEntries(entries.sort(([a], [b]) => (a < b ? -1 : 1))) }
}

/** @throws `bad-parameter` (invalid-argument) for an annotation of a platform or index that the output lacks */
export function checkAnnotations(all: readonly Annotation[], platforms: readonly Platform[], hasIndex: boolean): void {
  const bad = (message: string): ShoalError => new ShoalError('invalid-argument', 'bad-parameter', message)
  for (const each of all) {
    if (each.platform !== undefined && !platforms.some(platform => isForPlatform(each, platform)))
      throw bad(`invalid annotation: no platform ${each.platform} found in source`)
    if (!hasIndex && each.level.startsWith('index'))
      throw bad('index annotations not supported for single platform export')
  }
}

function isForPlatform(annotation: Annotation, platform: Platform): boolean {
  return annotation.platform === platformText(parsePlatform(platformText(platform), platform))
}
