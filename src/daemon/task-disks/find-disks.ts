/** Finds the file systems behind host paths, without a system call that could wait for a file server. */
import type { HostMount } from '../../../agent/kernel/kernel.ts'

/** File systems in memory, and views of other file systems. Their figures say nothing about a disk. */
const VIRTUAL_TYPES = /^(?:tmpfs|ramfs|devtmpfs|hugetlbfs|autofs|proc|sysfs|rpc_pipefs|fuse\.lxcfs)$/
/** The kernel's own trees. Some of their file systems look full, such as efivarfs. /dev/shm is a tmpfs. */
const KERNEL_FOLDERS = /^\/(?:proc|sys|dev)(?:\/|$)/

/** The mount that holds a path without links. */
export function mountOf(path: string, mounts: readonly HostMount[]): HostMount | undefined {
  // The sort is stable, so of stacked mounts the last one wins.
  return mounts
    .filter(({ mountPoint }) => isWithin(path, mountPoint))
    .sort((a, b) => a.mountPoint.length - b.mountPoint.length)
    .at(-1)
}

/** The disks that a writable mount of this path gives access to: the one that holds it, and those mounted below it. */
export function disksOf(path: string, mounts: readonly HostMount[]): readonly HostMount[] {
  // Monitoring agents mount the whole host or a socket, and store nothing there.
  if (path === '/' || path.endsWith('.sock')) return []
  const below = mounts.filter(({ mountPoint }) => isWithin(mountPoint, path)).map(({ mountPoint }) => mountPoint)
  return [path, ...below]
    .flatMap(each => mountOf(each, mounts) ?? [])
    .filter(
      ({ type, mountPoint, isReadOnly }) =>
        !(isReadOnly || VIRTUAL_TYPES.test(type) || KERNEL_FOLDERS.test(mountPoint)),
    )
    .map(mount => firstMountOf(mount, mounts))
}

/** The mount by which the operator knows a file system. Later ones are bind mounts, such as those of volumes. */
function firstMountOf(mount: HostMount, mounts: readonly HostMount[]): HostMount {
  return mounts.find(each => each.device === mount.device && mountOf(each.mountPoint, mounts) === each) ?? mount
}

function isWithin(path: string, folder: string): boolean {
  return folder === '/' || path === folder || path.startsWith(`${folder}/`)
}
