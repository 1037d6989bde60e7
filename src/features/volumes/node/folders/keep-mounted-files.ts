/**
 * Lets a copy into a volume replace a file that a container mounts singly. Such a mount holds the file's inode, so the
 * container would otherwise keep the old content, and write to a file that no longer has a name.
 */
import { createReadStream } from 'node:fs'
import { link, lstat, mkdir, rename, writeFile } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { removeTree } from '../../../../../agent/disk/remove-tree.ts'
import { ConfinedRoot } from '../../../../../agent/engine/files/confined-root.ts'
import { isPlainLocalVolume } from '../local-data.ts'
import { openParent, setAccess } from './apply-changes.ts'
import { openPath } from './find-files.ts'
import type { FolderHost } from './while-frozen.ts'

/** Runs `copy`, and then moves the new content of each mounted file into its old inode. */
export async function keepingMountedFiles(host: FolderHost, name: string, copy: () => Promise<void>): Promise<void> {
  const paths = await mountedSubpaths(host, name)
  if (paths.length === 0) return copy()
  const { Mountpoint: data = '' } = await host.engine.volumes.inspect(name)
  const links = join(dirname(data), 'mounted')
  await host.updateLocks.run(name, async () => {
    await removeTree(links)
    await mkdir(links, 0o700)
    await using root = await ConfinedRoot.open(data, { writable: true })
    const kept = new Map<string, string>()
    for (const [at, path] of paths.entries())
      if (await linkFile(root, path, join(links, String(at)))) kept.set(path, join(links, String(at)))
    try {
      await copy()
    } finally {
      for (const [path, old] of kept) await putBack(root, path, old)
      await removeTree(links)
      await host.kernel.mounts.sync(data)
    }
  })
}

async function mountedSubpaths({ engine }: FolderHost, name: string): Promise<readonly string[]> {
  const record = engine.volumeIndex.find(name)
  if (record === undefined || !isPlainLocalVolume(record)) return []
  const running = await engine.containers.list({ filters: { volume: [name], status: ['running', 'paused'] } })
  const found = await Promise.allSettled(running.map(async ({ Id = '' }) => engine.containers.inspect(Id)))
  const mounts = found.flatMap(each => (each.status === 'fulfilled' && each.value.HostConfig?.Mounts) || [])
  return [...new Set(mounts.flatMap(({ Source, VolumeOptions }) => (Source === name && VolumeOptions?.Subpath) || []))]
}

/** @returns false unless the path is a file on the disk of `target` */
async function linkFile(root: ConfinedRoot, path: string, target: string): Promise<boolean> {
  try {
    await using parent = await openParent(root, path)
    await link(parent.entry, target)
    return (await lstat(target)).isFile()
  } catch {
    return false
  }
}

async function putBack(root: ConfinedRoot, path: string, old: string): Promise<void> {
  await using file = await openPath(root, path)
  if (file?.stat.isFile() !== true || file.stat.ino === (await lstat(old)).ino) return
  await writeFile(old, createReadStream(file.path))
  await setAccess(old, { Uid: file.stat.uid, Gid: file.stat.gid, Mode: file.stat.mode })
  await using parent = await openParent(root, path)
  await rename(old, parent.entry)
}
