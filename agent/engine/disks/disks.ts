import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { diskNotMounted, type MissingDisk } from '../../../src/api/engine/missing-disk.ts'
import type { Clock } from '../../../src/base/clock.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { MountTable, readFstab } from './mount-table.ts'

const AUTOMOUNT_TIMEOUT_MS = 10_000
/** How long a missing disk is reported after it was last asked for. Longer than the pauses between restarts. */
const AWAITED_MS = 150_000
/** The system's own mount points, without which no daemon starts. */
const OF_SYSTEM = /^\/(proc|sys|dev|run|boot)(\/|$)|^\/(usr|var|tmp)$/
const RECORD_TEXT = 'Shoal has used the disk at this mount point, and waits for it while it is not mounted:\n'

export interface DisksOptions {
  readonly mounts: Pick<KernelMounts, 'list' | 'readLink' | 'probe'>
  /** The file whose existence says that a disk at this mount point was used; undefined for one that is not recorded. */
  readonly recordOf: (mountPoint: string) => string | undefined
  /** Default: /etc/fstab. */
  readonly fstab?: string | undefined
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Tells the empty mount point of a disk from an ordinary folder. There are two signs that a disk belongs at a folder: a
 * line in /etc/fstab, and a record that one was used there. With both, the disk is missing whatever the folder holds,
 * which may be an outdated copy. One sign alone may itself be outdated, so it counts only while the folder has no file.
 *
 * Only mount points are compared, never devices: their numbers change, and a replaced disk is meant to be used.
 */
export class Disks {
  readonly #options: DisksOptions
  readonly #awaited = new Map<string, { readonly disk: MissingDisk; readonly askedAtMs: number }>()
  #table: MountTable

  constructor(options: DisksOptions) {
    this.#options = options
    this.#table = this.readTable()
  }

  /** The missing disks that something has asked for lately. */
  get awaited(): readonly MissingDisk[] {
    return [...this.#awaited.values()].map(({ disk }) => disk)
  }

  readTable(): MountTable {
    const { mounts, fstab = '/etc/fstab' } = this.#options
    return (this.#table = new MountTable(mounts, readFstab(fstab)))
  }

  /** @throws ShoalError `disk-missing` (unavailable) */
  async require(path: string): Promise<void> {
    this.readTable()
    const disk = await this.findMissing(path)
    if (disk !== undefined) throw diskMissingError(disk)
  }

  /** The missing disk of a path, by the last readTable(). Records the disks of the path that are mounted. */
  async findMissing(path: string): Promise<MissingDisk | undefined> {
    const { clock, logger } = this.#options
    for (const point of this.#table.foldersTo(path)) {
      const isNew = !this.#awaited.has(point)
      const disk = await this.#check(point, { triggers: isNew })
      if (disk === undefined) continue
      if (isNew) logger.warn('waiting for a disk that is not mounted', { mountPoint: point, path })
      this.#awaited.set(point, { disk, askedAtMs: clock.monotonicMs() })
      return disk
    }
    return undefined
  }

  /** Looks again at the awaited disks. Called every few seconds. */
  async recheck(): Promise<void> {
    if (this.#awaited.size > 0) this.readTable()
    for (const [point, { askedAtMs }] of this.#awaited)
      if (this.#options.clock.monotonicMs() - askedAtMs > AWAITED_MS) this.#awaited.delete(point)
      else await this.#check(point, { triggers: true })
  }

  /** Drops the record of a mount point whose folder was removed. */
  forget(path: string): void {
    const record = this.#options.recordOf(this.#table.foldersTo(path).at(-1) ?? '/')
    if (record !== undefined) this.#change(record, () => rmSync(record, { force: true }))
  }

  /** @param options.triggers asks an automount for its disk, which takes long while that is missing */
  async #check(point: string, { triggers }: { readonly triggers: boolean }): Promise<MissingDisk | undefined> {
    const { mounts, recordOf, logger } = this.#options
    const record = OF_SYSTEM.test(point) ? undefined : recordOf(point)
    const isRecorded = record !== undefined && existsSync(record)
    const isInFstab = this.#table.isInFstab(point)
    if (triggers && (isRecorded || isInFstab) && this.#table.isAutomount(point)) {
      await mounts.probe(point, AUTOMOUNT_TIMEOUT_MS).catch(() => undefined)
      this.readTable()
    }
    const table = this.#table
    if (!table.isMounted(point) && (isRecorded || isInFstab)) {
      if ((isRecorded && isInFstab) || table.isAutomount(point) || !hasFiles(point))
        return { mountPoint: point, isInFstab, record: isRecorded ? record : '' }
      // The data was moved off the disk.
      if (isRecorded) this.#change(record, () => rmSync(record, { force: true }))
    }
    if (record !== undefined && !isRecorded && table.hasDisk(point))
      this.#change(record, () => writeRecord(record, point))
    if (this.#awaited.delete(point)) logger.info('no longer waiting for a disk', { mountPoint: point })
    return undefined
  }

  /** A full or read-only disk must not keep anything from starting. */
  #change(record: string, change: () => void): void {
    try {
      change()
    } catch (err) {
      this.#options.logger.debug('cannot change the record of a disk', { record, err })
    }
  }
}

export function diskMissingError(disk: MissingDisk): ShoalError {
  return new ShoalError('unavailable', 'disk-missing', diskNotMounted(disk))
}

function writeRecord(record: string, point: string): void {
  mkdirSync(dirname(record), { recursive: true, mode: 0o700 })
  writeFileSync(record, `${RECORD_TEXT}${point}\n`)
}

/** Empty folders do not count, since a start on the mount point leaves some behind. */
function hasFiles(path: string): boolean {
  try {
    const entries = readdirSync(path, { withFileTypes: true })
    return entries.some(entry => !entry.isDirectory()) || entries.some(({ name }) => hasFiles(join(path, name)))
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'ENOENT'
  }
}
