import { sha256Digest } from '../../../src/system/sha256.ts'
import { parseImageConfig } from '../../engine/image/image-config.ts'
import type { StoredImage } from '../../engine/image/image-store.ts'
import type { Platform } from '../../engine/image/platform.ts'
import type { Provenance } from './provenance.ts'

/** A build's image, possibly rewritten for an output. The store has its layers, but maybe not the image itself. */
export interface BuiltImage extends Pick<StoredImage, 'id' | 'file' | 'diffIds' | 'origin'> {
  readonly config: Buffer
  readonly platform: Platform
  /** How many layers and history entries come from the base image. */
  readonly base: { readonly layers: number; readonly history: number }
}

/** What a build has made: an image for each platform. */
export interface BuiltImages {
  readonly all: readonly BuiltImage[]
  /** Whether the result is split by platform, even if there is only one. */
  readonly isByPlatform: boolean
  /** Undefined when the client wants none. */
  readonly provenance: Provenance | undefined
}

/** A copy of the image with these top-level fields of its configuration replaced. */
export function withConfigFields(image: BuiltImage, fields: Readonly<Record<string, unknown>>): BuiltImage {
  const config = Buffer.from(JSON.stringify({ ...(JSON.parse(image.config.toString()) as object), ...fields }))
  const file = parseImageConfig(config)
  return { ...image, config, file, id: sha256Digest(config), diffIds: file.rootfs?.diff_ids ?? [] }
}

/** The image to tag in this host's store: the one for the host's architecture, or else the first. */
export function imageForHost({ all }: BuiltImages, architecture: string): BuiltImage {
  return all.find(({ platform }) => platform.architecture === architecture) ?? (all[0] as BuiltImage)
}
