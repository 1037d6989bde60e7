import type { BuildMaterial } from '../../../src/api/engine/build-request.ts'
import { parseReference, referenceKey } from '../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import { packageUrl } from './image-index.ts'

const OPTION = 'attest:provenance'
const BUILD_TYPE = 'https://github.com/moby/buildkit/blob/master/docs/attestations/slsa-definitions.md'
/** Left out of the minimal form, since they may be confidential. */
const DETAILS = /^(build-arg|label):/

export interface BuildFacts {
  readonly ref: string
  /** What the client asked of the frontend. */
  readonly options: Readonly<Record<string, string>>
  readonly materials: readonly BuildMaterial[]
  readonly startedMs: number
  readonly endedMs: number
  /** "linux/amd64" */
  readonly builderPlatform: string
}

export interface ProvenanceRequest {
  /** mode=max */
  readonly isDetailed: boolean
  readonly builderId: string
}

/** Reads `--provenance`. @throws `not-supported` (not-implemented), naming the parameter */
export function readProvenance(options: Readonly<Record<string, string>>): ProvenanceRequest | undefined {
  const text = options[OPTION]
  if (text === undefined) return undefined
  const given = new Map(
    text
      .split(',')
      .filter(field => field !== '')
      .map(field => [field.split('=', 1)[0] ?? '', field.slice(field.indexOf('=') + 1)] as const),
  )
  const { mode = 'min', version = 'v1' } = Object.fromEntries(given)
  if (given.get('disabled') === 'true' || mode === 'disabled') return undefined
  for (const [name, value, known] of [
    ['mode', mode, ['min', 'max']],
    ['version', version, ['v1']],
  ] as const)
    if (!(known as readonly string[]).includes(value))
      throw new ShoalError(
        'not-implemented',
        'not-supported',
        `--provenance ${name}=${value} is not supported by shoal`,
      )
  return { isDetailed: mode === 'max', builderId: given.get('builder-id') ?? '' }
}

/** The predicate of SLSA provenance v1, with BuildKit's definitions of what a client may choose. */
export function provenanceOf(facts: BuildFacts, { isDetailed, builderId }: ProvenanceRequest): unknown {
  const { options, ref, materials, startedMs, endedMs, builderPlatform } = facts
  const args = Object.entries(options).filter(
    ([name]) => !name.startsWith('attest:') && name !== 'frontend.caps' && (isDetailed || !DETAILS.test(name)),
  )
  const { context = '', filename = 'Dockerfile' } = options
  const locals = context === '' ? [{ name: 'context' }, { name: 'dockerfile' }] : []
  return {
    buildDefinition: {
      buildType: BUILD_TYPE,
      externalParameters: {
        configSource: { ...(context === '' ? {} : { uri: context }), path: filename },
        request: { frontend: 'dockerfile.v0', args: Object.fromEntries(args), locals },
      },
      internalParameters: { builderPlatform },
      resolvedDependencies: materials.map(({ name, platform, digest }) => ({
        uri: `${packageUrl(referenceKey(parseReference(name)))}?platform=${encodeURIComponent(platform)}`,
        ...(digest === undefined ? {} : { digest: { sha256: digest.replace('sha256:', '') } }),
      })),
    },
    runDetails: {
      builder: { id: builderId },
      metadata: {
        invocationId: ref,
        startedOn: new Date(startedMs).toISOString(),
        finishedOn: new Date(endedMs).toISOString(),
        buildkit_metadata: {},
        // Local files are no dependencies that a digest could name.
        buildkit_completeness: { request: isDetailed, resolvedDependencies: locals.length === 0 },
      },
    },
  }
}
