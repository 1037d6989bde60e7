import type { StoredImage } from '../../engine/image/image-store.ts'
import { platformText, type Platform } from '../../engine/image/platform.ts'
import { MEDIA, type Descriptor } from '../../engine/registry/manifest.ts'
import { digestOf } from '../../engine/registry/digest.ts'

const STATEMENT = 'application/vnd.in-toto+json'
const PREDICATE_TYPE = 'https://slsa.dev/provenance/v1'
const UNKNOWN = { architecture: 'unknown', os: 'unknown' }

/** What a build has made: an image for each platform. */
export interface BuiltImages {
  /** In the order of --platform. */
  readonly all: readonly StoredImage[]
  /** The one that names in this host's store get: that of its own platform, else the first. */
  readonly own: StoredImage
  /** How the images were built, as a predicate of SLSA provenance; undefined when the client wants none. */
  readonly provenance: ((platform: string) => unknown) | undefined
}

interface Document {
  readonly bytes: Buffer
  readonly mediaType: string
}
interface Attestation {
  readonly blobs: readonly Buffer[]
  readonly manifest: Document
  readonly entry: unknown
}

/** Whether registries and layouts get an index: a single image without attestations is there as itself. */
export function needsIndex({ all, provenance }: BuiltImages): boolean {
  return all.length > 1 || provenance !== undefined
}

export function platformOf({ file }: StoredImage, own: string): Platform {
  const { architecture = own, variant } = file
  return { os: 'linux', architecture, ...(variant === undefined ? {} : { variant }) }
}

/**
 * The index of images and their attestations, in the form of BuildKit's.
 * @param names of the result, "docker.io/library/site:latest"
 * @returns the index as the last manifest
 */
export function completeIndex(
  images: readonly Descriptor[],
  names: readonly string[],
  provenance: BuiltImages['provenance'],
): { readonly blobs: readonly Buffer[]; readonly manifests: readonly Document[] } {
  const attestations = provenance === undefined ? [] : images.map(image => attest(image, names, provenance))
  const index = {
    schemaVersion: 2,
    mediaType: MEDIA.ociIndex,
    manifests: [...images, ...attestations.map(({ entry }) => entry)],
  }
  return {
    blobs: attestations.flatMap(({ blobs }) => blobs),
    manifests: [...attestations.map(({ manifest }) => manifest), document(index, MEDIA.ociIndex)],
  }
}

function attest(
  image: Descriptor,
  names: readonly string[],
  provenance: NonNullable<BuiltImages['provenance']>,
): Attestation {
  const platform = image.platform === undefined ? '' : platformText(image.platform)
  const [algorithm = '', hex = ''] = image.digest.split(':')
  const digest = { [algorithm]: hex }
  const subjects = names.map(name => ({ name: `${packageUrl(name)}?platform=${encodeURIComponent(platform)}`, digest }))
  const statement = json({
    _type: 'https://in-toto.io/Statement/v0.1',
    predicateType: PREDICATE_TYPE,
    subject: subjects.length === 0 ? [{ name: '_', digest }] : subjects,
    predicate: provenance(platform),
  })
  const config = json({ ...UNKNOWN, config: {}, rootfs: { type: 'layers', diff_ids: [digestOf(statement)] } })
  const manifest = document(
    {
      schemaVersion: 2,
      mediaType: MEDIA.ociManifest,
      config: { mediaType: MEDIA.ociConfig, digest: digestOf(config), size: config.length },
      layers: [
        {
          mediaType: STATEMENT,
          digest: digestOf(statement),
          size: statement.length,
          annotations: { 'in-toto.io/predicate-type': PREDICATE_TYPE },
        },
      ],
    },
    MEDIA.ociManifest,
  )
  const entry = {
    mediaType: MEDIA.ociManifest,
    digest: digestOf(manifest.bytes),
    size: manifest.bytes.length,
    annotations: {
      'vnd.docker.reference.digest': image.digest,
      'vnd.docker.reference.type': 'attestation-manifest',
    },
    platform: UNKNOWN,
  }
  return { blobs: [statement, config], manifest, entry }
}

/** "docker.io/library/busybox:1" -> "pkg:docker/busybox@1" */
export function packageUrl(name: string): string {
  const colon = name.lastIndexOf(':')
  return `pkg:docker/${name.slice(0, colon).replace(/^docker\.io\/(library\/)?/, '')}@${name.slice(colon + 1)}`
}

function document(value: unknown, mediaType: string): Document {
  return { bytes: json(value), mediaType }
}

function json(value: unknown): Buffer {
  return Buffer.from(JSON.stringify(value, null, 2))
}
