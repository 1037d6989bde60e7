import { sha256Hex } from '../../../src/system/sha256.ts'

/** Part of every cache key. Increment it when an instruction's result changes, to invalidate older caches. */
const RULES_VERSION = 2

/** A file system of a build. */
export interface Tree {
  /** Covers the steps that made the tree and their layers, so a rerun with a different result changes it. */
  readonly key: string
  /** Layer ids, bottom first. */
  readonly layers: readonly string[]
}

/** The empty file system, FROM scratch. */
export const EMPTY_TREE: Tree = { key: '', layers: [] }

export function treeOfImage({ diffIds }: { readonly diffIds: readonly string[] }): Tree {
  return diffIds.length === 0 ? EMPTY_TREE : { key: keyOf('image', diffIds), layers: diffIds }
}

/** The file system after a step. @param layer null when the step changed no file */
export function treeAfter(below: Tree, stepKey: string, layer: string | null): Tree {
  return { key: keyOf(below.key, stepKey, layer), layers: layer === null ? below.layers : [...below.layers, layer] }
}

/**
 * Scopes a cache key to a deployer's stack, so that no other stack can reuse the result: a step may have read a secret.
 * Without a stack, the key is unchanged.
 */
export function keyInStack(stack: string | undefined, key: string): string {
  return stack === undefined ? key : keyOf('stack', stack, key)
}

/** Cache key: a digest of everything that a result depends on. */
export function keyOf(...facts: readonly unknown[]): string {
  return sha256Hex(JSON.stringify([RULES_VERSION, ...facts]))
}
