import ignore from '@balena/dockerignore'
import type { BuildRequest } from '../../../../src/api/engine/build-request.ts'
import { checkSyntax, directiveOf } from '../../../dockerfile/directives.ts'
import { lintDockerfile, type BaseImage, type LintContext } from '../../../dockerfile/lint/lint-dockerfile.ts'
import type { ImageStore } from '../../../engine/image/image-store.ts'
import { parsePlatform } from '../../../engine/image/platform.ts'
import { readMountFields } from '../../run/mount-fields.ts'
import { StepError } from '../../stages/step-error.ts'
import { targetPlatform } from '../../stages/stage-planner.ts'
import type { ProgressStep } from '../control/build-progress.ts'

/** Each warning carries the whole Dockerfile, for `docker --debug build`, until the copies total this size. */
const SOURCES_BYTES_MAX = 1024 * 1024

/** Where the linter looks up base images. */
export interface HostImages {
  readonly store: Pick<ImageStore, 'find'>
  /** "amd64" */
  readonly architecture: string
}

export interface LoadedDockerfile {
  readonly text: string
  /** Patterns of the .dockerignore. */
  readonly excludes: readonly string[]
  /** The progress step that loaded the Dockerfile. */
  readonly step: ProgressStep
}

/**
 * Lints the stages that the build needs, and reports the findings as warnings, which clients print after the build.
 * @throws `bad-dockerfile` for a wrong FROM in any stage and for findings with `# check=error=true`, `not-supported` if
 * `# syntax=` names another frontend
 */
export function checkDockerfile(definition: LoadedDockerfile, request: BuildRequest, images: HostImages): void {
  const { text, step } = definition
  checkSyntax(directiveOf('syntax', text))
  const { findings, error, refusal } = lintDockerfile(text, {
    ...lintContext(definition, request, images),
    allStages: false,
  })
  const filename = request.dockerfile === '' ? 'Dockerfile' : request.dockerfile
  const info = { filename, data: Buffer.from(text), language: 'Dockerfile' }
  step.warn(
    findings.map(({ ruleName, detail, description, url, location: { ranges } }, index) => ({
      level: 1,
      short: Buffer.from(`${ruleName}: ${detail} (line ${ranges[0]?.start.line ?? 0})`),
      detail: [Buffer.from(description)],
      url,
      ...(index * info.data.length < SOURCES_BYTES_MAX ? { info } : {}),
      ranges: ranges.map(({ start, end }) => ({
        start: { ...start, character: 0 },
        end: { ...end, character: 0 },
      })),
    })),
  )
  // `refusal` is the error that fails the build right away. It excludes mistakes within stages, which the builder finds
  // itself once it has their base images.
  if (refusal === undefined) return
  const line = refusal.message === error?.message ? error.location.ranges[0]?.start.line : undefined
  throw line === undefined ? refusal : new StepError(refusal, line)
}

export function lintContext(
  { excludes }: LoadedDockerfile,
  { buildArgs, platform, target }: BuildRequest,
  { store, architecture }: HostImages,
): Omit<LintContext, 'allStages'> {
  const buildPlatform = `linux/${architecture}`
  return {
    buildArgs,
    buildPlatform,
    targetPlatform: targetPlatform(platform, architecture) || buildPlatform,
    stage: target,
    readPlatform: text => parsePlatform(text, { os: 'linux', architecture }),
    checkMount: readMountFields,
    isIgnored: ignoredBy(excludes),
    baseImage: name => imageOf(name, store, architecture),
  }
}

/** A negated pattern ("!") can re-include a file of an ignored directory, so with one, no path counts as ignored. */
function ignoredBy(excludes: readonly string[]): (path: string) => boolean {
  if (excludes.length === 0 || excludes.some(pattern => pattern.startsWith('!'))) return () => false
  const filter = ignore.default({ ignorecase: false }).add([...excludes])
  const ignoresEverything = excludes.some(pattern => ['*', '**', '**/*'].includes(pattern))
  return path => (path === '.' ? ignoresEverything : filter.ignores(path))
}

function imageOf(name: string, store: Pick<ImageStore, 'find'>, hostArchitecture: string): BaseImage | undefined {
  const image = store.find(name)
  if (image === undefined) return undefined
  const { config = {}, architecture = hostArchitecture, variant } = image.file
  return { config, platform: ['linux', architecture, ...(variant === undefined ? [] : [variant])].join('/') }
}
