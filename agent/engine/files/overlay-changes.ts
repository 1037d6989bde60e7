import type { Stats } from 'node:fs'
import { lstat } from 'node:fs/promises'
import type { KernelMounts } from '../../kernel/kernel.ts'
import type { ConfinedRoot, PinnedFile } from './confined-root.ts'
import { namesIn, pathOf } from './file-name.ts'

export type ChangeKind = 'modified' | 'added' | 'deleted'
export interface Change {
  readonly path: string
  readonly kind: ChangeKind
}

const OPAQUE = 'trusted.overlay.opaque'
/** A link to /proc/mounts. */
const MTAB = '/etc/mtab'
/**
 * Mount points that the runtime creates in every container. Not changes of the container, so diffs and images omit
 * them.
 */
export const MOUNT_POINTS: readonly string[] = [
  '/.dockerenv',
  '/dev',
  '/dev/console',
  '/dev/pts',
  '/dev/shm',
  '/dev/mqueue',
  '/proc',
  '/sys',
  '/etc/hosts',
  '/etc/hostname',
  '/etc/resolv.conf',
  MTAB,
]

/** Whether this is a whiteout: a device 0:0 that hides a file of the lower layers. */
export function isWhiteout(file: PinnedFile): boolean {
  return file.stat.isCharacterDevice() && file.stat.rdev === 0
}

/** Whether a directory hides the contents of lower layers. */
export function isOpaque(directory: PinnedFile, mounts: Pick<KernelMounts, 'attribute'>): boolean {
  return directory.stat.isDirectory() && mounts.attribute(directory.path, OPAQUE)?.toString() === 'y'
}

/** Whether a file is a mount point of the runtime. The caller checks that a directory is empty. */
export function isMountPointName(file: PinnedFile): boolean {
  return (
    MOUNT_POINTS.includes(file.name) &&
    (file.stat.isDirectory() ||
      (file.stat.isFile() && file.stat.size === 0) ||
      file.stat.isCharacterDevice() ||
      (file.stat.isSymbolicLink() && file.name === MTAB))
  )
}

/**
 * The changes of an overlay's upper directory to the layers below (bottom first), sorted by name, directories before
 * their contents. Never follows links in the layers.
 */
export async function overlayChanges(
  upper: ConfinedRoot,
  layers: readonly string[],
  mounts: Pick<KernelMounts, 'attribute'>,
  onEntry: () => void = () => undefined,
): Promise<readonly Change[]> {
  await using root = await upper.find('/', { follow: true })
  return await changesIn(root, [...layers].reverse(), { upper, mounts, onEntry })
}

interface Context {
  readonly upper: ConfinedRoot
  readonly mounts: Pick<KernelMounts, 'attribute'>
  /** What it throws ends the walk. */
  readonly onEntry: () => void
}

async function changesIn(
  directory: PinnedFile,
  lower: readonly string[],
  context: Context,
): Promise<readonly Change[]> {
  const changes: Change[] = []
  const names = await namesIn(directory.path)
  // Counted first, so that a walk that is too large ends before it has looked at them.
  names.forEach(context.onEntry)
  for (const name of names) {
    await using file = await context.upper.listedChild(directory, name)
    if (file === undefined) continue
    const below = await lookDown(lower, name)
    if (isWhiteout(file)) {
      if (below.stat !== undefined) changes.push({ path: file.name, kind: 'deleted' })
      continue
    }
    const inside = file.stat.isDirectory()
      ? await changesIn(file, isOpaque(file, context.mounts) ? [] : below.directories, context)
      : []
    if (inside.length === 0 && isMountPointName(file)) continue
    if (
      file.stat.isDirectory() &&
      inside.length === 0 &&
      below.stat?.isDirectory() === true &&
      isSame(file.stat, below.stat) &&
      !isOpaque(file, context.mounts)
    )
      continue
    changes.push({ path: file.name, kind: below.stat === undefined ? 'added' : 'modified' }, ...inside)
  }
  return changes
}

/** Finds an entry in the layers, with the directories that merge into it, topmost first. */
async function lookDown(
  lower: readonly string[],
  name: string,
): Promise<{ readonly stat: Stats | undefined; readonly directories: readonly string[] }> {
  let found: Stats | undefined
  const directories: string[] = []
  for (const directory of lower) {
    const stat = await lstat(pathOf(`${directory}/${name}`)).catch(() => undefined)
    if (stat === undefined) continue
    if (stat.isCharacterDevice() && stat.rdev === 0) break
    found ??= stat
    if (!stat.isDirectory()) break
    directories.push(`${directory}/${name}`)
  }
  return { stat: found, directories }
}

function isSame(a: Stats, b: Stats): boolean {
  return a.mode === b.mode && a.uid === b.uid && a.gid === b.gid
}
