import { sha256Hex } from '../../../src/system/sha256.ts'

/** A file system of a build: layers, and the cache key of what made them. */
export interface Tree {
  readonly key: string
  /** Ids, bottom first. */
  readonly layers: readonly string[]
}

/** The empty file system, FROM scratch. */
export const EMPTY_TREE: Tree = { key: '', layers: [] }

/** The file system of an image. */
export function treeOfImage({ diffIds }: { readonly diffIds: readonly string[] }): Tree {
  return diffIds.length === 0 ? EMPTY_TREE : { key: keyOf('image', diffIds), layers: diffIds }
}

/** Cache key of a step: a digest of everything that its result depends on. */
export function keyOf(...facts: readonly unknown[]): string {
  return sha256Hex(JSON.stringify(facts))
}
