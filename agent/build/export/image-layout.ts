import { ShoalError } from '../../../src/base/errors.ts'
import { platformText } from '../../engine/image/platform.ts'
import { MEDIA } from '../../engine/registry/manifest.ts'
import { manifestOf } from '../../engine/registry/push-image.ts'
import { annotationsAt, checkAnnotations } from './annotations.ts'
import type { BuiltImage, BuiltImages } from './built-images.ts'
import { documentOf, jsonDocument, type Descriptor, type Document, type PackedLayer } from './layer-blobs.ts'
import type { ImageFormat } from './output.ts'
import { packageUrl, PREDICATE_TYPE, type Provenance } from './provenance.ts'

const STATEMENT = 'application/vnd.in-toto+json'
const ARTIFACT = 'application/vnd.docker.attestation.manifest.v1+json'
const UNKNOWN_PLATFORM = { architecture: 'unknown', os: 'unknown' }

/** Everything that a registry or archive stores for a build's result, except the layers. */
export interface ImageLayout {
  /** The top-level manifest or index, which the tags point to. */
  readonly top: Document
  /** The manifests that the index lists. */
  readonly manifests: readonly Document[]
  /** Configurations and attestations. */
  readonly blobs: readonly Document[]
}

interface LayoutPlan {
  readonly hasIndex: boolean
  readonly hasOciTypes: boolean
  readonly provenance: Provenance | undefined
}

/**
 * Decides whether the output has an index, OCI media types and provenance. A single image without attestations needs no
 * index.
 * @throws `bad-parameter` (invalid-argument)
 */
export function planLayout(images: BuiltImages, format: ImageFormat): LayoutPlan {
  const isAttested = images.provenance?.isInlineOnly === false || images.isByPlatform || format.hasInlineAttestations
  const provenance = isAttested ? images.provenance : undefined
  const hasIndex = images.isByPlatform || provenance !== undefined
  const { annotations, compression, hasOciTypes } = format
  const platforms = images.all.map(({ platform }) => platform)
  checkAnnotations(annotations, platforms, hasIndex)
  if (hasOciTypes === false && provenance !== undefined)
    throw new ShoalError(
      'invalid-argument',
      'bad-parameter',
      'cannot export attestations with "oci-mediatypes=false"; add --provenance=false',
    )
  const needsOciTypes = hasIndex || annotations.length > 0 || compression.type === 'zstd'
  return { hasIndex, provenance, hasOciTypes: hasOciTypes ?? needsOciTypes }
}

/** Builds the manifests and the index as BuildKit does. @throws as planLayout() */
export function layOut(
  images: BuiltImages,
  format: ImageFormat,
  layers: ReadonlyMap<string, PackedLayer>,
): ImageLayout {
  const { hasIndex, hasOciTypes, provenance } = planLayout(images, format)
  const perPlatform = images.all.map(image => {
    const { config, manifest } = imageDocuments(image, layers, {
      hasOciTypes,
      ...annotationsAt(format.annotations, 'manifest', image.platform),
    })
    const { platform } = image
    const more = annotationsAt(format.annotations, 'manifest-descriptor', platform)
    return { blobs: [config], manifest: { ...manifest, descriptor: { ...manifest.descriptor, ...more, platform } } }
  })
  const [first] = perPlatform
  if (!hasIndex && first !== undefined) return { top: first.manifest, manifests: [], blobs: first.blobs }
  const attested =
    provenance === undefined ? [] : perPlatform.map(each => attest(each.manifest.descriptor, format, provenance))
  const manifests = [...perPlatform, ...attested].map(({ manifest }) => manifest)
  const mediaType = hasOciTypes ? MEDIA.ociIndex : MEDIA.dockerList
  const entries = manifests.map(({ descriptor }) => descriptor)
  const index = jsonDocument(
    { schemaVersion: 2, mediaType, manifests: entries, ...annotationsAt(format.annotations, 'index') },
    mediaType,
  )
  return {
    top: { ...index, descriptor: { ...index.descriptor, ...annotationsAt(format.annotations, 'index-descriptor') } },
    manifests,
    blobs: [...perPlatform, ...attested].flatMap(({ blobs }) => blobs),
  }
}

export function imageDocuments(
  image: Pick<BuiltImage, 'config' | 'diffIds'>,
  layers: ReadonlyMap<string, PackedLayer>,
  { hasOciTypes, annotations }: { readonly hasOciTypes: boolean } & Pick<Descriptor, 'annotations'>,
): { readonly config: Document; readonly manifest: Document } {
  const config = documentOf(image.config, hasOciTypes ? MEDIA.ociConfig : MEDIA.dockerConfig)
  const mediaType = hasOciTypes ? MEDIA.ociManifest : MEDIA.dockerManifest
  const described = image.diffIds.map(diffId => {
    const { digest, sizeBytes, compression } = layers.get(diffId) as PackedLayer
    const type = (hasOciTypes ? MEDIA.ociLayer : MEDIA.dockerLayer).replace(/(.)gzip$/, (_, sign: string) =>
      compression === 'uncompressed' ? '' : `${sign}${compression}`,
    )
    return { mediaType: type, digest, size: sizeBytes }
  })
  return { config, manifest: documentOf(manifestOf(mediaType, config.descriptor, described, annotations), mediaType) }
}

function attest(
  { mediaType, digest, size, ...image }: Descriptor & Pick<BuiltImage, 'platform'>,
  { names, hasArtifacts }: ImageFormat,
  provenance: Provenance,
): { readonly blobs: readonly Document[]; readonly manifest: Document } {
  const query = `?platform=${encodeURIComponent(platformText(image.platform))}`
  const subjects = (names.length === 0 ? ['_'] : names.map(name => `${packageUrl(name)}${query}`)).map(name => ({
    name,
    digest,
  }))
  const statement = jsonDocument(provenance.statementOf(image.platform, subjects), STATEMENT)
  const rootfs = { type: 'layers', diff_ids: [statement.descriptor.digest] }
  // `hasArtifacts` (oci-artifact=true): the attestation is written as an OCI artifact instead of an image.
  const config = hasArtifacts
    ? jsonDocument({}, 'application/vnd.oci.empty.v1+json')
    : jsonDocument({ ...UNKNOWN_PLATFORM, config: {}, rootfs }, MEDIA.ociConfig)
  const manifest = jsonDocument(
    {
      schemaVersion: 2,
      mediaType: MEDIA.ociManifest,
      config: config.descriptor,
      layers: [{ ...statement.descriptor, annotations: { 'in-toto.io/predicate-type': PREDICATE_TYPE } }],
      ...(hasArtifacts ? { artifactType: ARTIFACT, subject: { mediaType, digest, size } } : {}),
    },
    MEDIA.ociManifest,
  )
  const annotations = { 'vnd.docker.reference.digest': digest, 'vnd.docker.reference.type': 'attestation-manifest' }
  const descriptor = { ...manifest.descriptor, annotations, platform: UNKNOWN_PLATFORM }
  return { blobs: [statement, config], manifest: { ...manifest, descriptor } }
}
