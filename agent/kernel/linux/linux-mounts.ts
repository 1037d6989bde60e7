import { closeSync, lstatSync, openSync, readFileSync, readlinkSync, realpathSync } from 'node:fs'
import { open, statfs } from 'node:fs/promises'
import { ShoalError } from '../../../src/base/errors.ts'
import type {
  DiskFigures,
  HostMount,
  KernelMounts,
  MountPropagation,
  MountRestriction,
  OverlayMount,
} from '../kernel.ts'
import type { IdMapping } from '../id-mapping.ts'
import { splitMountOptions, unescapeMountPath, withoutPasswords } from '../mount-options.ts'
import { errnoError, errnoName, errnoText, type Libc } from './libc.ts'
import { withOverlayOptions } from './overlay-options.ts'
import type { CallResult, TimedMounts } from './timed-mounts.ts'
import type { UserNamespaces } from './user-namespaces.ts'

const MS_BIND = 0x1000
const MS_REC = 0x4000
const MS_SHARED = 0x100000
const MS_REMOUNT = 0x20
const MNT_DETACH = 2
const AT_FDCWD = -100
const AT_EMPTY_PATH = 0x1000
const OPEN_TREE_CLONE = 1
const O_CLOEXEC = 0o2000000
const MOVE_MOUNT_F_EMPTY_PATH = 4
/** struct mount_attr: what to set, what to clear, propagation, descriptor of a user namespace. */
const MOUNT_ATTRIBUTES_BYTES = 32
const MOUNT_ATTR_IDMAP = 0x00100000n
/** An owner on disk that no image has. */
const OUR_ROOT_ON_DISK = 4_294_967_293
const SERVER_TYPES = 'nfs4?|cifs|smb3|ceph|9p|virtiofs|lustre|afs|autofs|fuse(?:blk)?'
const SERVER_TYPE = new RegExp(`^(?:${SERVER_TYPES})(?:\\.|$)`)
/** A line of /proc/self/mounts. systemd has an automount below /proc on every host. */
const WITH_SERVER = new RegExp(`^\\S+ (?!/proc/)\\S+ (?:${SERVER_TYPES})[. ]`, 'm')
/** struct statvfs of 64-bit glibc, generously; f_flag stands behind nine longs. */
const STATVFS_BYTES = 256
const STATVFS_FLAG = 72
/** Flags of statvfs(3). */
const RESTRICTIONS: readonly (readonly [name: MountRestriction, bit: number])[] = [
  ['ro', 1],
  ['nosuid', 2],
  ['nodev', 4],
  ['noexec', 8],
]
const ESCAPED_IN_MOUNTINFO = /[\s\\#]/
/** Maximum size: file capabilities take 24 bytes, overlay attributes one. */
const ATTRIBUTE_MAX = 256
/** The kernel's limit on a value, and on the list of names. */
const ATTRIBUTES_MAX = 65_536
/** mount(8) options that are flags. All others are passed to the file system as data. */
const FLAGS: Readonly<Record<string, number>> = {
  ro: 0x1,
  nosuid: 0x2,
  nodev: 0x4,
  noexec: 0x8,
  sync: 0x10,
  remount: 0x20,
  mand: 0x40,
  dirsync: 0x80,
  noatime: 0x400,
  nodiratime: 0x800,
  bind: MS_BIND,
  rbind: MS_BIND | MS_REC,
  relatime: 0x200000,
  strictatime: 0x1000000,
  lazytime: 0x2000000,
  rw: 0,
  defaults: 0,
  exec: 0,
  suid: 0,
  dev: 0,
  async: 0,
}

/** mount(2) and its relatives in this process's mount namespace. */
export class LinuxMounts implements KernelMounts {
  /** Read into here: most files have no attribute, and thousands are asked. */
  readonly #attribute = Buffer.alloc(ATTRIBUTE_MAX)
  #attributes: Buffer | undefined
  readonly #libc: Libc
  readonly #userNamespaces: UserNamespaces
  readonly #timed: TimedMounts

  constructor(libc: Libc, userNamespaces: UserNamespaces, timed: TimedMounts) {
    this.#timed = timed
    this.#libc = libc
    this.#userNamespaces = userNamespaces
  }

  overlay(mount: OverlayMount): void {
    try {
      withOverlayOptions(mount, this, data => {
        this.#mount('overlay', mount.target, 'overlay', 0, data)
      })
    } catch (error) {
      if (mount.isVolatile !== true) throw error
      // Linux knows the option since 5.10.
      this.overlay({ ...mount, isVolatile: false })
    }
  }

  bind(source: string, target: string): void {
    this.#mount(source, target, null, MS_BIND | MS_REC, null)
  }

  share(target: string): void {
    this.#mount('none', target, null, MS_SHARED | MS_REC, null)
  }

  async bindMapped(source: string, target: string, ids: IdMapping): Promise<void> {
    await this.#userNamespaces.make({ ids: withOurRoot(ids) }, pid => {
      const userns = openSync(`/proc/${pid}/ns/user`, 'r')
      const tree = this.#libc.openTree(AT_FDCWD, source, OPEN_TREE_CLONE | O_CLOEXEC)
      const fail = (what: string): ShoalError =>
        errnoError(
          'failed-precondition',
          'mount-failed',
          `cannot show ${source} with other owners (${what}): it takes Linux 5.19 and ext4, xfs or btrfs`,
          this.#libc.errno(),
        )
      try {
        if (tree < 0) throw fail('open_tree')
        const attributes = Buffer.alloc(MOUNT_ATTRIBUTES_BYTES)
        attributes.writeBigUInt64LE(MOUNT_ATTR_IDMAP, 0)
        attributes.writeBigUInt64LE(BigInt(userns), 24)
        if (this.#libc.mountSetattr(tree, '', AT_EMPTY_PATH, attributes, attributes.length) !== 0)
          throw fail('mount_setattr')
        if (this.#libc.moveMount(tree, '', AT_FDCWD, target, MOVE_MOUNT_F_EMPTY_PATH) !== 0) throw fail('move_mount')
      } finally {
        if (tree >= 0) closeSync(tree)
        closeSync(userns)
      }
    })
  }

  async mount(source: string, target: string, type: string, options: string, timeoutMs?: number): Promise<void> {
    const words = splitMountOptions(options)
    const flags = words.reduce((sum, word) => sum | (FLAGS[word] ?? 0), 0)
    const data = words.filter(word => !(word in FLAGS)).join(',')
    const fsType = type === 'none' || type === '' ? null : type
    const mount = async (withFlags: number): Promise<void> => {
      const errno = await (timeoutMs === undefined
        ? this.#libc.mountAsync(source, target, fsType, withFlags, data === '' ? null : data)
        : this.#timed.mount([source, fsType ?? '', data], target, withFlags, timeoutMs))
      if (errno === 0) return
      const details = [
        `mount ${source}:${target}`,
        ...(withFlags === 0 ? [] : [`flags: 0x${withFlags.toString(16)}`]),
        ...(data === '' ? [] : [`data: ${withoutPasswords(data)}`]),
      ]
      throw callFailed(details.join(', '), errno, timeoutMs)
    }
    await mount(flags)
    const restrictions = flags & ~(MS_BIND | MS_REC)
    if ((flags & MS_BIND) === 0 || restrictions === 0) return
    // A bind mount applies other flags only when it is remounted.
    await mount(restrictions | MS_BIND | MS_REMOUNT).catch(async (error: unknown) => {
      await this.unmount(target, timeoutMs)
      throw error
    })
  }

  async probe(target: string, timeoutMs: number): Promise<void> {
    const errno = await this.#timed.statfs(target, timeoutMs)
    if (errno !== 0) throw callFailed(`statfs ${target}`, errno, timeoutMs)
  }

  async unmount(target: string, timeoutMs?: number): Promise<void> {
    const call =
      timeoutMs === undefined ? this.#libc.umount2Async(target, MNT_DETACH) : this.#timed.unmount(target, timeoutMs)
    if ((await call) === 0) return
    if (this.under(target).includes(target))
      throw new ShoalError('internal', 'unmount-failed', `cannot unmount ${target}`)
  }

  async measure(path: string, timeoutMs?: number): Promise<DiskFigures> {
    const result = await (timeoutMs === undefined ? statfs(path) : this.#timed.measure(path, timeoutMs))
    if (typeof result !== 'object') throw callFailed(`statfs ${path}`, result, timeoutMs)
    return result
  }

  list(): readonly HostMount[] {
    const lines = readFileSync('/proc/self/mountinfo', 'utf8').trimEnd().split('\n')
    return lines.map(line => {
      const fields = line.split(' ')
      const [, , device = '', , point = '', options] = fields
      const [type = '', , superOptions] = fields.slice(fields.indexOf('-') + 1)
      const isReadOnly = [options, superOptions].some(list => list?.split(',')[0] === 'ro')
      return { mountPoint: unescapeMountPath(point), device, type, isReadOnly, hasServer: SERVER_TYPE.test(type) }
    })
  }

  readLink(path: string): string | undefined {
    try {
      return lstatSync(path).isSymbolicLink() ? readlinkSync(path) : undefined
    } catch {
      return undefined
    }
  }

  hasServers(): boolean {
    return WITH_SERVER.test(readFileSync('/proc/self/mounts', 'latin1'))
  }

  restrictions(path: string): readonly MountRestriction[] {
    const result = Buffer.alloc(STATVFS_BYTES)
    if (this.#libc.statvfs(path, result) !== 0) return []
    const flags = result.readUInt32LE(STATVFS_FLAG)
    return RESTRICTIONS.filter(([, bit]) => (flags & bit) !== 0).map(([name]) => name)
  }

  propagation(path: string): MountPropagation | undefined {
    let real: string
    try {
      real = realpathSync(path)
    } catch {
      return undefined
    }
    // Of stacked mounts the last one is visible.
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
      .split('\n')
      .map(line => line.split(' '))
      .filter(fields => fields.length > 6)
      .map(fields => ({ point: unescapeMountPath(fields[4] ?? ''), marks: fields.slice(6, fields.indexOf('-')) }))
      .filter(({ point }) => point === '/' || real === point || real.startsWith(`${point}/`))
    const best = mounts.reduce<(typeof mounts)[number] | undefined>(
      (found, mount) => (found === undefined || mount.point.length >= found.point.length ? mount : found),
      undefined,
    )
    if (best === undefined) return undefined
    return {
      mountPoint: best.point,
      isShared: best.marks.some(mark => mark.startsWith('shared:')),
      isSlave: best.marks.some(mark => mark.startsWith('master:')),
    }
  }

  under(prefix: string): readonly string[] {
    const mounts = readFileSync('/proc/self/mountinfo', 'utf8')
    // Mostly nothing is mounted there, and hundreds of containers make thousands of long lines.
    if (!ESCAPED_IN_MOUNTINFO.test(prefix) && !mounts.includes(` ${prefix}`)) return []
    return mounts
      .split('\n')
      .map(line => unescapeMountPath(line.split(' ')[4] ?? ''))
      .filter(point => point === prefix || point.startsWith(`${prefix}/`))
      .sort((a, b) => b.length - a.length)
  }

  async sync(path: string): Promise<void> {
    const directory = await open(path, 'r')
    try {
      const errno = await this.#libc.syncfsAsync(directory.fd)
      if (errno !== 0)
        throw errnoError(
          'internal',
          'sync-failed',
          `the file system of ${path} could not write what it was given, see the kernel's log`,
          errno,
        )
    } finally {
      await directory.close()
    }
  }

  attribute(path: string, name: string): Buffer | undefined {
    const size = this.#libc.getxattr(path, name, this.#attribute, ATTRIBUTE_MAX)
    return size < 0 ? undefined : Buffer.from(this.#attribute.subarray(0, size))
  }

  attributes(path: string | Buffer): ReadonlyMap<string, Buffer> {
    const file = Buffer.concat([Buffer.from(path), Buffer.alloc(1)])
    const found = new Map<string, Buffer>()
    // Few files have any, and the kernel allocates as much as it is offered.
    if (this.#libc.llistxattr(file, this.#attribute, 0) <= 0) return found
    const room = (this.#attributes ??= Buffer.alloc(ATTRIBUTES_MAX))
    const names = room.toString('utf8', 0, Math.max(0, this.#libc.llistxattr(file, room, room.length)))
    for (const name of names.split('\0').slice(0, -1).sort()) {
      const size = this.#libc.lgetxattr(file, name, room, room.length)
      if (size >= 0) found.set(name, Buffer.from(room.subarray(0, size)))
    }
    return found
  }

  setAttribute(path: string, name: string, value: Buffer): void {
    if (this.#libc.setxattr(path, name, value, value.length, 0) !== 0)
      throw errnoError('internal', 'attribute-failed', `cannot set ${name} of ${path}`, this.#libc.errno())
  }

  makeNode(path: string, mode: number, device: { readonly major: number; readonly minor: number }): void {
    const number = ((device.minor & 0xfff00) << 12) | ((device.major & 0xfff) << 8) | (device.minor & 0xff)
    if (this.#libc.mknod(path, mode, number >>> 0) !== 0)
      throw errnoError('permission-denied', 'mknod-failed', `cannot make the device node ${path}`, this.#libc.errno())
  }

  #mount(source: string | null, target: string, type: string | null, flags: number, data: string | null): void {
    if (this.#libc.mount(source, target, type, flags, data) === 0) return
    throw new ShoalError(
      'internal',
      'mount-failed',
      `cannot mount ${type ?? source} at ${target}: ${errnoName(this.#libc.errno())}`,
    )
  }
}

function callFailed(call: string, result: CallResult, timeoutMs = 0): ShoalError {
  const [code, text] =
    result === 'timeout'
      ? ['TIMEOUT', `no answer within ${timeoutMs / 1000} s`]
      : [errnoName(result), errnoText(result)]
  return new ShoalError('internal', 'mount-failed', `${call}: ${text}`, { cause: { code } })
}

/** Maps the host's root too, because the daemon creates files in the mount before it gives them to their owner. */
function withOurRoot({ uids, gids }: IdMapping): IdMapping {
  const ours = { container: OUR_ROOT_ON_DISK, host: 0, size: 1 }
  return { uids: [...uids, ours], gids: [...gids, ours] }
}
