/** The host's mount points at one moment: those that are mounted, and those that /etc/fstab names. */
import { readFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { followLinks } from '../../kernel/follow-links.ts'
import type { HostMount, KernelMounts } from '../../kernel/kernel.ts'
import { unescapeMountPath } from '../../kernel/mount-options.ts'

/** File systems that keep nothing over a reboot, or that belong to a program. */
const NO_DISK = /^(swap|tmpfs|ramfs|devtmpfs|devpts|proc|sysfs|cgroup2?|hugetlbfs|nsfs|overlay|squashfs|autofs)$/

export class MountTable {
  readonly #kernel: Pick<KernelMounts, 'readLink'>
  readonly #mounts: ReadonlyMap<string, HostMount>
  readonly #servers: readonly HostMount[]
  readonly #listed: ReadonlySet<string>

  /** @param fstab the text of /etc/fstab */
  constructor(kernel: Pick<KernelMounts, 'list' | 'readLink'>, fstab: string) {
    this.#kernel = kernel
    // Of stacked mounts the last one is visible.
    this.#mounts = new Map(kernel.list().map(mount => [mount.mountPoint, mount]))
    this.#servers = [...this.#mounts.values()].filter(({ hasServer }) => hasServer)
    this.#listed = new Set(bootMountPoints(fstab).map(point => this.#resolve(point)))
  }

  /** An automount counts only once its file system is mounted on top of it. */
  isMounted(point: string): boolean {
    return this.#mounts.has(point) && !this.isAutomount(point)
  }

  isAutomount(point: string): boolean {
    return this.#mounts.get(point)?.type === 'autofs'
  }

  /** Whether what is mounted there outlasts a reboot. A FUSE program may be a container, and wait for this one. */
  hasDisk(point: string): boolean {
    const type = this.#mounts.get(point)?.type
    return type !== undefined && !NO_DISK.test(type) && !/^fuse(\.|$)/.test(type)
  }

  isInFstab(point: string): boolean {
    return this.#listed.has(point)
  }

  /** The mount points directly in a folder. */
  pointsIn(folder: string): readonly string[] {
    const real = this.#resolve(folder)
    return [...this.#mounts.keys()].filter(point => dirname(point) === real)
  }

  /** The real folders that lead to a path, outermost first, with the path and without "/". */
  foldersTo(path: string): readonly string[] {
    const names = this.#resolve(path).split('/').filter(Boolean)
    return names.map((_, at) => `/${names.slice(0, at + 1).join('/')}`)
  }

  /** Also follows a link whose target is on a missing disk. */
  #resolve(path: string): string {
    return followLinks(path, this.#servers, link => this.#kernel.readLink(link))
  }
}

/** The text of an fstab file; empty if the host has none. */
export function readFstab(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

/** The mount points of the disks that a boot mounts. With x-systemd.automount, `noauto` has no effect. */
function bootMountPoints(fstab: string): readonly string[] {
  return fstab.split('\n').flatMap(line => {
    const [source = '', point = '', type = '', optionList = ''] = line.trim().split(/\s+/)
    const options = optionList.split(',')
    const isManual = options.includes('noauto') && !options.includes('x-systemd.automount')
    const isDisk = !source.startsWith('#') && point.startsWith('/') && !NO_DISK.test(type)
    return isDisk && !isManual ? [unescapeMountPath(point)] : []
  })
}
