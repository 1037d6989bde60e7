import type { KernelMounts } from '../../kernel/kernel.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { KEPT_ATTRIBUTE } from '../../engine/files/pack-tree.ts'

export type Attributes = ReadonlyMap<string, Buffer>

/**
 * The extended attributes that COPY preserves: all but the host's security labels and overlayfs markers. File
 * capabilities are kept.
 */
export function carriedAttributes(mounts: Pick<KernelMounts, 'attributes'>, path: string): Attributes {
  const all = mounts.attributes(pathOf(path))
  if (all.size === 0) return all
  return new Map([...all].filter(([name]) => name === KEPT_ATTRIBUTE || !/^(security|trusted\.overlay)\./.test(name)))
}
