import { familiarKey } from '../../../src/api/engine/image-reference.ts'
import { hasCode } from '../../../src/base/errors.ts'
import type { MarkKind } from './image-marks.ts'
import type { ImageStore, StoredImage } from './image-store.ts'

export interface ImageCleanerDeps {
  readonly store: ImageStore
  /** Whether a container, running or not, or a build uses the image. */
  readonly isInUse: (imageId: string) => boolean
  readonly onDeleted: (imageId: string) => void
}

export interface CleanupCriteria {
  /** Which images to remove: those that were pulled for tasks, or the build cache. */
  readonly kind: Exclude<MarkKind, 'built'>
  /** Images that were used at or after this time are kept. */
  readonly unusedSinceMs: number
  /** Names or ids of images that stay. */
  readonly needed: readonly string[]
}

export interface CleanedImage {
  /** The image's familiar name, or its short id if it has none. */
  readonly name: string
  /** The size of the layers that were removed with the image. */
  readonly bytes: number
}

/** Frees disk space by removing images that can be pulled or built again. */
export class ImageCleaner {
  readonly #deps: ImageCleanerDeps

  constructor(deps: ImageCleanerDeps) {
    this.#deps = deps
  }

  /** Removes images lazily, one per iteration, least recently used first. */
  async *clean(criteria: CleanupCriteria): AsyncIterable<CleanedImage> {
    const { store } = this.#deps
    const needed = new Set(criteria.needed.flatMap(ref => this.#idsOf(ref)))
    const usedMs = ({ id }: StoredImage): number => store.marks.get(id)?.usedMs ?? Infinity
    const isRemovable = (image: StoredImage): boolean => !needed.has(image.id) && this.#isUnused(image, criteria)
    const marked = store.all().filter(({ id }) => store.marks.get(id)?.kind === criteria.kind)
    for (const first of marked.sort((a, b) => usedMs(a) - usedMs(b))) {
      const cutoffMs = usedMs(first)
      // Also retry the image's chain of parent images, which were skipped earlier because it still depended on them.
      for (const image of store.familyOf(first)) {
        const cleaned = usedMs(image) <= cutoffMs ? await this.#remove(image, isRemovable) : undefined
        if (cleaned === undefined) break
        yield cleaned
      }
    }
  }

  #isUnused({ id }: StoredImage, { kind, unusedSinceMs }: CleanupCriteria): boolean {
    const { store, isInUse } = this.#deps
    const mark = store.marks.get(id)
    if (mark?.kind !== kind || mark.usedMs >= unusedSinceMs) return false
    if (kind === 'cache' && store.namesOf(id).length > 0) return false
    return !isInUse(id) && store.childrenOf(id).length === 0
  }

  async #remove(image: StoredImage, isRemovable: (image: StoredImage) => boolean): Promise<CleanedImage | undefined> {
    const { store, onDeleted } = this.#deps
    if (!isRemovable(image)) return undefined
    const [key] = [...store.namesOf(image.id), ...store.digestsOf(image.id)]
    const layers = await Promise.all(image.diffIds.map(diffId => store.layers.get(diffId)))
    const dropped = await store.removeIf(image.id, () => isRemovable(image))
    if (dropped === undefined) return undefined
    onDeleted(image.id)
    return {
      name: key === undefined ? image.id.slice(7, 19) : familiarKey(key).replace(/(@sha256:.{12}).*/, '$1'),
      bytes: dropped.reduce((sum, diffId) => sum + (layers.find(each => each?.diffId === diffId)?.sizeBytes ?? 0), 0),
    }
  }

  #idsOf(ref: string): readonly string[] {
    const { store } = this.#deps
    try {
      return [store.find(ref)?.id ?? []].flat()
    } catch (error) {
      if (!hasCode(error, 'ambiguous-reference')) throw error
      return store.all().flatMap(({ id }) => (id.startsWith(`sha256:${ref.replace('sha256:', '')}`) ? id : []))
    }
  }
}
