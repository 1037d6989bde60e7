import type { BuildMaterial } from '../../../src/api/engine/build-request.ts'
import { familiarRepository, parseReference } from '../../../src/api/engine/image-reference.ts'
import { platformText, type Platform } from '../../engine/image/platform.ts'
import { checkOptions, notSupported, switchOf, type OptionTable } from '../buildkit/control/option-table.ts'

export const PREDICATE_TYPE = 'https://slsa.dev/provenance/v1'
const BUILD_TYPE = 'https://github.com/moby/buildkit/blob/master/docs/attestations/slsa-definitions.md'
/** Left out of the minimal form, since they may be confidential. */
const DETAIL_OPTIONS = /^(build-arg|label):/
/**
 * Options that are never recorded: they say nothing about the result, and `cache-imports` may contain access tokens.
 */
const OMITTED_OPTIONS = /^(attest:|frontend\.caps$|cache-imports$)/
const ATTESTATION = /^(?:attest:|build-arg:BUILDKIT_ATTEST_)(.*)/

const PARAMETERS: OptionTable = {
  type: ['provenance'],
  disabled: 'switch',
  mode: ['min', 'max', 'full', 'disabled'],
  version: ['v1'],
  'builder-id': 'text',
  'inline-only': 'switch',
  reproducible: 'switch',
  filename: 'text',
  'capture-usage': 'refused',
  'complete-materials': 'refused',
}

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
  readonly isReproducible: boolean
  /**
   * Attach the provenance only to pushed images and to image indexes, and never write it as a file. Clients request
   * this by default.
   */
  readonly isInlineOnly: boolean
  /** The statement's file name in a `local` or `tar` output. */
  readonly filename: string
}

export interface Provenance extends Pick<ProvenanceRequest, 'isInlineOnly' | 'filename'> {
  /** An in-toto statement about images or files. */
  statementOf(platform: Platform, subjects: readonly { readonly name: string; readonly digest: string }[]): unknown
}

/** Reads `--provenance` and refuses other attestations. @throws `not-supported` (not-implemented), `bad-parameter` */
export function readProvenance(options: Readonly<Record<string, string>>): ProvenanceRequest | undefined {
  let request: ProvenanceRequest | undefined
  for (const [name, text] of Object.entries(options)) {
    const type = ATTESTATION.exec(name)?.[1]?.toLowerCase()
    if (type === undefined) continue
    const fields = text.split(',').filter(field => field !== '')
    const given = Object.fromEntries(fields.map(field => field.split(/=(.*)/s)).map(([k = '', v = '']) => [k, v]))
    if (switchOf(given['disabled']) === true || given['mode'] === 'disabled') continue
    if (type !== 'provenance') throw notSupported(type === 'sbom' ? '--sbom' : `--attest type=${type}`)
    // As a build argument, the value may be a plain boolean such as "1".
    if (switchOf(text) === false) continue
    if (switchOf(text) === undefined) checkOptions(given, PARAMETERS, '--provenance')
    request = {
      isDetailed: given['mode'] === 'max' || given['mode'] === 'full',
      builderId: given['builder-id'] ?? '',
      isReproducible: switchOf(given['reproducible']) ?? false,
      isInlineOnly: switchOf(given['inline-only']) ?? false,
      filename: /[^/]*$/.exec(given['filename'] ?? '')?.[0].replace(/^\.\.?$/, '') || 'provenance.json',
    }
  }
  return request
}

export function provenanceOf(facts: BuildFacts, request: ProvenanceRequest): Provenance {
  return {
    ...request,
    statementOf: ({ os, architecture }, subjects) => {
      const materials = facts.materials.filter(({ platform }) =>
        `${platform}/`.startsWith(`${platformText({ os, architecture })}/`),
      )
      return {
        _type: 'https://in-toto.io/Statement/v0.1',
        predicateType: PREDICATE_TYPE,
        subject: subjects.map(({ name, digest }) => ({ name, digest: digestSet(digest) })),
        predicate: predicateOf({ ...facts, materials }, request),
      }
    },
  }
}

/** The SLSA provenance v1 predicate, with the parameters that BuildKit's build type defines. */
function predicateOf(facts: BuildFacts, { isDetailed, builderId, isReproducible }: ProvenanceRequest): unknown {
  const { options, ref, materials, startedMs, endedMs, builderPlatform } = facts
  const args = Object.entries(options).filter(
    ([name]) => !OMITTED_OPTIONS.test(name) && (isDetailed || !DETAIL_OPTIONS.test(name)),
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
        uri: `${packageUrl(name)}?platform=${encodeURIComponent(platform)}`,
        ...(digest === undefined ? {} : { digest: digestSet(digest) }),
      })),
    },
    runDetails: {
      builder: { id: builderId },
      metadata: {
        invocationId: ref,
        startedOn: new Date(startedMs).toISOString(),
        finishedOn: new Date(endedMs).toISOString(),
        buildkit_metadata: {},
        // Local files have no digest, so with them the list of dependencies is incomplete.
        buildkit_completeness: { request: isDetailed, resolvedDependencies: locals.length === 0 },
        ...(isReproducible ? { buildkit_reproducible: true } : {}),
      },
    },
  }
}

/** "docker.io/library/busybox:1" -> "pkg:docker/busybox@1" */
export function packageUrl(name: string): string {
  const { repository, tag, digest } = parseReference(name)
  return `pkg:docker/${familiarRepository(repository)}@${tag ?? digest ?? 'latest'}`
}

function digestSet(digest: string): Readonly<Record<string, string>> {
  const [algorithm = '', hex = ''] = digest.split(':')
  return { [algorithm]: hex }
}
