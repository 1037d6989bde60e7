import { parseReference, type ImageReference } from '../../src/api/engine/image-reference.ts'
import type { PushedImage } from '../../src/api/generated/objects.ts'
import type { StoreView } from './object-store.ts'

/** The versions with the reference's digest, which several tags and owners may have; else the newest of its tag. */
export function versionsOf(view: StoreView, reference: string): readonly PushedImage[] {
  const parsed = tryParse(reference)
  return parsed === undefined
    ? []
    : (view.cluster()?.imageCatalog?.images ?? []).filter(image => matchesReference(image, parsed))
}

export function matchesReference(image: PushedImage, { repository, tag = 'latest', digest }: ImageReference): boolean {
  if (image.repository !== repository) return false
  return digest === undefined ? image.tag === tag && !image.superseded : image.digest === digest
}

/** Undefined for an image id, which a service may have instead of a name. */
export function tryParse(reference: string): ImageReference | undefined {
  try {
    return parseReference(reference)
  } catch {
    return undefined
  }
}
