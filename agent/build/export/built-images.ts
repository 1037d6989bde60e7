import { sha256Digest } from '../../../src/system/sha256.ts'
import { parseImageConfig } from '../../engine/image/image-config.ts'
import type { StoredImage } from '../../engine/image/image-store.ts'
import type { Platform } from '../../engine/image/platform.ts'
import type { Provenance } from './provenance.ts'

/** A result of a build, or what an output makes of it: the store has its layers, but maybe not the image. */
export interface BuiltImage extends Pick<StoredImage, 'id' | 'file' | 'diffIds' | 'origin'> {
  readonly config: Buffer
  readonly platform: Platform
  /** How much of it is the image that it was built on. */
  readonly base: { readonly layers: number; readonly history: number }
}

/** What a build has made: an image for each platform. */
export interface BuiltImages {
  readonly all: readonly BuiltImage[]
  /** Results are told apart by their platforms, also if there is only one. */
  readonly isByPlatform: boolean
  /** Undefined when the client wants none. */
  readonly provenance: Provenance | undefined
}

/** The same image with other members in its configuration. */
export function withMembers(image: BuiltImage, members: Readonly<Record<string, unknown>>): BuiltImage {
  const config = Buffer.from(JSON.stringify({ ...(JSON.parse(image.config.toString()) as object), ...members }))
  const file = parseImageConfig(config)
  return { ...image, config, file, id: sha256Digest(config), diffIds: file.rootfs?.diff_ids ?? [] }
}

/** The image that names in this host's store get: that of its own platform, else the first. */
export function ownImage({ all }: BuiltImages, architecture: string): BuiltImage {
  return all.find(({ platform }) => platform.architecture === architecture) ?? (all[0] as BuiltImage)
}
