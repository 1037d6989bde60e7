import { make } from '../../../../src/api/codec/codec.ts'
import type { RemoteAddress, SourcePolicy } from '../../../../src/api/engine/build-request.ts'
import { parseReference, splitRepository } from '../../../../src/api/engine/image-reference.ts'
import type { LlbSource } from '../../../../src/api/generated/buildkit/llb.ts'
import { POLICY_VERIFIER_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type { PolicyQuestion, SourceImageFacts, SourceRules } from '../../../../src/api/generated/buildkit/policy.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import { parsePlatform, platformText, type Platform } from '../../../engine/image/platform.ts'
import { CONFIG_BYTES_MAX } from '../../../engine/registry/describe-image.ts'
import { parseManifest } from '../../../engine/registry/manifest.ts'
import { platformManifest } from '../../../engine/registry/platform-manifest.ts'
import { notSupported } from '../control/option-table.ts'
import type { BuildClient } from '../session/client-session.ts'
import { credentialsFor } from '../session/credentials.ts'
import { checkConversion, convertedAddress, sourceOfAddress } from './source-address.ts'
import { ACTION, badPolicy, denied, isSame, readSourceRules } from './source-rules.ts'

const IMAGE_SCHEME = 'docker-image://'
/** Limit of round trips (metadata requests and conversions) with the client's verifier for one source. */
const ROUNDS_MAX = 10

export interface PolicyDeps {
  readonly rules: readonly SourceRules[]
  /** The client that is asked after the rules have been applied, such as buildx with a Dockerfile.rego. */
  readonly verifier: Pick<BuildClient, 'unary'> | undefined
  readonly resolve: (name: string, platform: Platform) => Promise<ResolvedImage>
  /** "amd64" */
  readonly architecture: string
}

/**
 * A build's source policy: allows, denies or converts (rewrites) each image, URL or folder that the build reads, as the
 * client specifies. Decisions are cached for each source.
 */
export class BuildPolicy implements SourcePolicy {
  readonly #deps: PolicyDeps
  readonly #signal: AbortSignal
  readonly #applyRules: (source: LlbSource) => LlbSource
  readonly #decided = new Map<string, Promise<LlbSource>>()
  readonly #resolved = new Map<string, Promise<ResolvedImage>>()

  /** @throws `bad-parameter` (invalid-argument) */
  constructor(deps: PolicyDeps, signal: AbortSignal) {
    this.#deps = deps
    this.#signal = signal
    this.#applyRules = readSourceRules(deps.rules)
  }

  /** Checks an image by name, and again with its resolved digest, so that the build pulls exactly what was approved. */
  async image(name: string, platformName: string): Promise<string> {
    const platform = parsePlatform(platformName || 'linux', { os: 'linux', architecture: this.#deps.architecture })
    const named = await this.#decideImage(name, platform)
    if (named.includes('@')) return named
    const { isLocal, digest } = await this.#resolve(named, platform)
    if (digest === undefined) return named
    const pinned = await this.#decideImage(`${fullName(named)}@${digest}`, platform)
    return isLocal && pinned === `${fullName(named)}@${digest}` ? named : pinned
  }

  /** Checks a URL or git address. @returns the address to fetch, which the policy may have rewritten */
  async address(given: RemoteAddress): Promise<RemoteAddress> {
    const source = sourceOfAddress(given)
    const decided = await this.#decide(source)
    return isSame(source, decided) ? given : convertedAddress(source, decided)
  }

  /** Checks a source that may be allowed or denied, but not converted. @throws `source-denied`, `not-supported` */
  async check(source: LlbSource): Promise<void> {
    checkConversion(source, await this.#decide(source), undefined)
  }

  async #decideImage(name: string, platform: Platform): Promise<string> {
    const source = { identifier: `${IMAGE_SCHEME}${fullName(name)}`, attrs: {} }
    const decided = await this.#decide(source, platform)
    checkConversion(source, decided, /^docker-image:\/\//)
    return isSame(source, decided) ? name : decided.identifier.slice(IMAGE_SCHEME.length)
  }

  #decide(source: LlbSource, platform?: Platform): Promise<LlbSource> {
    return once(this.#decided, JSON.stringify([source, platform]), () => this.#ask(source, platform))
  }

  async #ask(given: LlbSource, platform: Platform | undefined): Promise<LlbSource> {
    const { verifier } = this.#deps
    let source = this.#applyRules(given)
    if (verifier === undefined) return source
    let image: SourceImageFacts | undefined
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const request = make('CheckPolicyRequest', { platform, source: { source, image } })
      const answer = await verifier.unary(POLICY_VERIFIER_RPC.checkPolicy, request, { signal: this.#signal })
      const { decision, question } = answer
      if (question !== undefined) image = await this.#imageMetadataFor(question, source, platform)
      else if (decision === undefined) throw badPolicy('the client has sent no decision')
      else if (decision.action === ACTION.allow) return source
      else if (decision.action === ACTION.convert && decision.update !== undefined)
        [source, image] = [this.#applyRules(decision.update), undefined]
      else
        throw denied(source, ['not allowed by policy: action DENY', ...decision.reasons.map(r => r.message)].join('; '))
    }
    throw badPolicy(`too many requests about ${given.identifier}`)
  }

  async #imageMetadataFor(
    question: PolicyQuestion,
    { identifier }: LlbSource,
    platform?: Platform,
  ): Promise<SourceImageFacts> {
    if (platform === undefined || !identifier.startsWith(IMAGE_SCHEME))
      throw notSupported(`a policy that reads checksums, commits or signatures of ${identifier}`)
    if (question.image?.attestationChain === true || (question.image?.attestations.length ?? 0) > 0)
      throw notSupported(`a policy that reads provenance or signatures of ${identifier}`)
    const { digest, configDigest, config } = await this.#resolve(identifier.slice(IMAGE_SCHEME.length), platform)
    return { digest: digest ?? configDigest, config }
  }

  #resolve(name: string, platform: Platform): Promise<ResolvedImage> {
    return once(this.#resolved, `${fullName(name)} ${platformText(platform)}`, () => this.#deps.resolve(name, platform))
  }
}

/** "busybox" -> "docker.io/library/busybox:latest" */
function fullName(name: string): string {
  const { repository, digest, tag = digest === undefined ? 'latest' : undefined } = parseReference(name)
  return `${repository}${tag === undefined ? '' : `:${tag}`}${digest === undefined ? '' : `@${digest}`}`
}

function once<T>(known: Map<string, Promise<T>>, key: string, work: () => Promise<T>): Promise<T> {
  const result = known.get(key) ?? work()
  known.set(key, result)
  return result
}

interface ResolvedImage {
  readonly isLocal: boolean
  /** The digest of the manifest or index; undefined for an image that was never in a registry. */
  readonly digest: string | undefined
  readonly configDigest: string
  readonly config: Uint8Array
}

/**
 * Looks up the digest and config of the image that a build would use, without pulling its layers.
 * @param pulls ask the registry even if the image exists locally
 */
export async function resolveImage(
  { name, platform, pulls }: { readonly name: string; readonly platform: Platform; readonly pulls: boolean },
  { store, registry, architecture }: Pick<BuilderParts, 'store' | 'registry' | 'architecture'>,
  client: BuildClient,
  signal: AbortSignal,
): Promise<ResolvedImage> {
  const reference = parseReference(name)
  const local = pulls ? undefined : store.find(name)
  if (local !== undefined && (local.file.architecture ?? architecture) === platform.architecture) {
    const known = store.digestsOf(local.id).find(key => key.startsWith(`${reference.repository}@`))
    const digest = reference.digest ?? known?.replace(/^.*@/, '')
    return { isLocal: true, digest, configDigest: local.id, config: await store.configBytes(local.id) }
  }
  const auth = await credentialsFor(client, splitRepository(reference.repository).domain, signal)
  return registry.reading(reference, auth, signal, async repository => {
    const top = await repository.manifest(reference.digest ?? reference.tag ?? 'latest', signal)
    const manifest = await platformManifest(parseManifest(top.bytes, top.mediaType), platform, repository, signal)
    if (manifest === undefined)
      throw new ShoalError('not-found', 'no-matching-manifest', `${name} has no image for ${platformText(platform)}`)
    const config = await repository.smallBlob(manifest.config.digest, CONFIG_BYTES_MAX, signal)
    return { isLocal: false, digest: top.digest, configDigest: manifest.config.digest, config }
  })
}
