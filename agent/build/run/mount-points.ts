import { lstat, readdir, rm, rmdir } from 'node:fs/promises'
import { join } from 'node:path'
import { MOUNT_POINTS } from '../../engine/files/overlay-changes.ts'

/**
 * Removes the mount points that the runtime created from a step's changes: empty files and folders at these paths,
 * unless the image has them.
 * @param upper an overlay's upper directory, not mounted
 * @param layers directories below it, bottom first
 */
export async function removeMountPoints(
  upper: string,
  layers: readonly string[],
  targets: readonly string[],
): Promise<void> {
  const withAncestors = targets.flatMap(target => {
    const parts = target.slice(1).split('/')
    return parts.map((_part, at) => `/${parts.slice(0, at + 1).join('/')}`)
  })
  for (const path of [...new Set([...MOUNT_POINTS, ...withAncestors])].sort().reverse()) {
    const hostPath = join(upper, path)
    if (await isThroughLink(upper, path)) continue
    const stat = await lstat(hostPath).catch(() => undefined)
    if (
      stat === undefined ||
      (stat.isCharacterDevice() && stat.rdev === 0) ||
      (await isInImage(layers, path, stat.isDirectory()))
    )
      continue
    if (stat.isDirectory()) {
      if ((await readdir(hostPath)).length === 0) await rmdir(hostPath)
    } else if (
      stat.isCharacterDevice() ||
      (stat.isFile() && stat.size === 0) ||
      (stat.isSymbolicLink() && path === '/etc/mtab')
    )
      await rm(hostPath)
  }
}

async function isThroughLink(upper: string, path: string): Promise<boolean> {
  const parts = path.slice(1).split('/').slice(0, -1)
  for (const [at] of parts.entries()) {
    const stat = await lstat(join(upper, ...parts.slice(0, at + 1))).catch(() => undefined)
    if (stat !== undefined && !stat.isDirectory()) return true
  }
  return false
}

/**
 * Whether the image has this path. Overlay copies a directory up when an entry in it changes, but never a file that is
 * only mounted over.
 */
async function isInImage(layers: readonly string[], path: string, isDirectory: boolean): Promise<boolean> {
  if (MOUNT_POINTS.includes(path) && !isDirectory) return false
  for (const layer of layers)
    if ((await lstat(join(layer, path)).catch(() => undefined))?.isDirectory() === isDirectory) return true
  return false
}
