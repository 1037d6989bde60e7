import { constants } from 'node:fs'
import { lstat, open, realpath } from 'node:fs/promises'
import type { Kernel, KernelProcesses } from '../../../../../agent/kernel/kernel.ts'
import { abortable } from '../../../../base/async/abort.ts'
import { resticFailedError } from '../../../../daemon/restic/restic-errors.ts'
import type { ResticDeps } from '../../../../daemon/restic/restic.ts'
import { watchForStall } from '../../../../daemon/restic/stall-watch.ts'
import { SNAPSHOT_STALL_MS, snapshotStalledError } from './snapshot-watch.ts'

/** Maximum size of the list of sparse files. Files that do not fit in the list are restored without holes. */
const LIST_BYTES_MAX = 8 * 2 ** 20
const BLOCK_BYTES = 512
/** Minimum unallocated bytes for a file to count as sparse. Small files may be stored in the inode, without blocks. */
const HOLE_BYTES_MIN = 4096
const CAPABILITY_XATTR = 'security.capability'
const NS_PER_SECOND = 1_000_000_000n

export type SparseFileKernel = {
  readonly processes: Pick<KernelProcesses, 'run'>
  readonly mounts: Pick<Kernel['mounts'], 'attribute' | 'setAttribute'>
}

/** Returns the apparent size of the volumes' files, and the list of sparse files. @param volumes folders by name */
export async function scanSparseFiles(
  { processes, clock }: Pick<ResticDeps, 'processes' | 'clock'>,
  volumes: ReadonlyMap<string, string>,
  signal: AbortSignal,
): Promise<{ readonly bytes: number; readonly volumeBytes: Record<string, number>; readonly sparseList: Buffer }> {
  let bytes = 0
  const volumeBytes: Record<string, number> = {}
  // File names are bytes, which latin1 keeps.
  let list = ''
  const printed = { bytes: 0, cpuTicks: 0 }
  const stall = new AbortController()
  using _watch = watchForStall(
    clock,
    SNAPSHOT_STALL_MS,
    () => ({ ...printed }),
    idleMs => stall.abort(snapshotStalledError(idleMs)),
  )
  for (const [name, folder] of volumes) {
    const before = bytes
    let rest = ''
    const onStdout = (chunk: Uint8Array): void => {
      printed.bytes += chunk.length
      const entries = (rest + Buffer.from(chunk).toString('latin1')).split('\0')
      rest = entries.pop() ?? ''
      for (const entry of entries) {
        const [size = 0, blocks = 0, links = 1] = entry.split(' ', 3).map(Number)
        bytes += size / Math.max(1, links)
        if (size - blocks * BLOCK_BYTES >= HOLE_BYTES_MIN && list.length < LIST_BYTES_MAX)
          list += `${name}${entry.slice(entry.indexOf('/'))}\0`
      }
    }
    // Errors from find are ignored, since restic reports unreadable files itself.
    const argv = ['find', folder, '-xdev', '-type', 'f', '-printf', '%s %b %n /%P\\0']
    const options = { onStdout, onStderr: () => undefined, signal: AbortSignal.any([signal, stall.signal]) }
    await abortable(processes.run(argv, options), stall.signal)
    volumeBytes[name] = Math.round(bytes - before)
  }
  return { bytes: Math.round(bytes), volumeBytes, sparseList: Buffer.from(list, 'latin1') }
}

/** Turns the zeros of the listed files into holes again, which restic before 0.15 cannot do. */
export async function punchHoles(
  kernel: SparseFileKernel,
  volumes: ReadonlyMap<string, string>,
  sparseList: Buffer,
  signal: AbortSignal,
): Promise<void> {
  const entries = sparseList.toString('latin1').split('\0')
  for (const [name, folder] of volumes) {
    const root = await realpath(folder, 'buffer')
    for (const entry of entries.filter(each => each.startsWith(`${name}/`))) {
      const path = Buffer.concat([root, Buffer.from(entry.slice(name.length), 'latin1')])
      // In a live volume the file may have vanished since it was listed, or become a link that leads elsewhere.
      const real = await realpath(path, 'buffer').catch(() => undefined)
      if (real?.equals(path) === true && (await lstat(path)).isFile()) await punchFile(kernel, path, signal)
    }
  }
}

async function punchFile({ processes, mounts }: SparseFileKernel, path: Buffer, signal: AbortSignal): Promise<void> {
  const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW)
  try {
    const own = `/proc/self/fd/${file.fd}`
    // Save the mtime and file capabilities: punching a hole counts as a write, which resets both.
    const { mtimeNs } = await file.stat({ bigint: true })
    const capability = mounts.attribute(own, CAPABILITY_XATTR)
    const size = mtimeNs < 0n ? -mtimeNs : mtimeNs
    const time = `@${mtimeNs < 0n ? '-' : ''}${size / NS_PER_SECOND}.${String(size % NS_PER_SECOND).padStart(9, '0')}`
    for (const argv of [
      ['fallocate', '--dig-holes'],
      ['touch', '-m', '-d', time],
    ]) {
      const { code, stderr } = await processes.run([...argv, '/proc/self/fd/3'], { fd: file.fd, signal })
      if (code !== 0 && !stderr.includes('supported'))
        throw resticFailedError(`cannot make ${path.toString()} sparse: ${stderr.toString().trim()}`)
    }
    if (capability !== undefined) mounts.setAttribute(own, CAPABILITY_XATTR, capability)
  } finally {
    await file.close()
  }
}
