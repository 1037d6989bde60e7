import { parseReference, splitRepository } from '../../../../src/api/engine/image-reference.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuilderParts } from '../../../engine/builder-parts.ts'
import { platformText, type Platform } from '../../../engine/image/platform.ts'
import { parseManifest } from '../../../engine/registry/manifest.ts'
import { platformManifest } from '../../../engine/registry/platform-manifest.ts'
import type { BuildClient } from '../session/client-session.ts'
import { credentialsFor } from '../session/credentials.ts'

const CONFIG_BYTES_MAX = 8 * 1024 * 1024

/** What a policy may want to know of an image. */
export interface ResolvedImage {
  readonly isLocal: boolean
  /** The digest of the manifest or index; undefined for an image that was never in a registry. */
  readonly digest: string | undefined
  readonly configDigest: string
  readonly config: Uint8Array
}

/** The image that a build would use, without its layers. @param pulls the build asks registries for newer images */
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
