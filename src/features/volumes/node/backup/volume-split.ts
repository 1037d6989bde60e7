/**
 * Splits a volume into folders that are changing, which a snapshot copies, and the rest, which restic reads in place.
 *
 * The result is one instant if nothing on the live side changes from the stamp until restic has ended, since the freeze
 * of the copied side falls into that time. `isIntact()` proves that afterwards:
 *
 * - Each write, link, rename or new attribute sets a file's ctime, and each new or lost entry its folder's. The stamp
 *   flushes the disk, so that this includes writes through mmap.
 * - The scan reads a folder's ctime after its entries. So an unchanged folder has shown all that restic saw in it.
 * - The root is the same folder throughout. So is each entry of an unchanged folder, and an unchanged folder that is an
 *   entry of such a one. The sides meet only there, so no rename can have given restic or the scan another folder.
 * - A hard link between the sides would be lost, so a volume with hard links on both is copied.
 */
import { stat } from 'node:fs/promises'
import type { VolumeHost } from '../volume-host.ts'
import { DIGEST_LENGTH, scanVolumeFiles, splitAtNul, SURVEY_RECORD_KINDS as KINDS } from '../transfer/survey.ts'
import type { VolumePart } from '../transfer/tree-puller.ts'

/** What has changed in the longest of these times that leaves enough unchanged is expected to change again. */
const LOOKBACKS_MS = [24 * 3_600_000, 3_600_000, 300_000, 30_000, 0]
/** If more of the files have changed in that time, a shorter one is tried. */
const CHANGED_SHARE_MAX = 0.1
/** Maximum number of changed folders, and of layers, each of which is a mount and some arguments of rsync. */
const FOLDERS_MAX = 2_000
const PATH_BYTES_MAX = 200
const ROOT = './'

type Side = 'copy' | 'live'

export interface SplitOptions {
  readonly host: Pick<VolumeHost, 'kernel' | 'monitorPath'>
  readonly folder: string
  /** The result of `TransferSource.stamp()`. */
  readonly stampMs: number
}

/** Paths are those of a scan: latin1, beginning with "./", and for a folder ending with a slash. */
export class VolumeSplit implements VolumePart {
  readonly #options: SplitOptions
  readonly #rootInode: bigint
  /** The root, and the folders that are on another side than their parent. */
  readonly #layers: ReadonlyMap<string, Side>
  readonly #sidesWithHardLinks = new Set<Side>()
  #hasLiveChange = false

  private constructor(options: SplitOptions, rootInode: bigint, layers: ReadonlyMap<string, Side>) {
    this.#options = options
    this.#rootInode = rootInode
    this.#layers = layers
  }

  /** @returns undefined if the whole volume must be copied */
  static async find(options: SplitOptions, files: number, signal: AbortSignal): Promise<VolumeSplit | undefined> {
    const { ino } = await stat(options.folder, { bigint: true })
    for (const lookbackMs of LOOKBACKS_MS) {
      const changed = await changedFolders(options, options.stampMs - lookbackMs, files * CHANGED_SHARE_MAX, signal)
      const layers = changed && (await layersAround(options, changed, signal))
      if (layers !== undefined) return new VolumeSplit(options, ino, layers)
    }
    return undefined
  }

  /** The root and the folders that cover it, outer ones first. Each path is UTF-8, and empty or begins with a slash. */
  get layers(): readonly { readonly path: string; readonly isCopy: boolean }[] {
    return [...this.#layers]
      .sort(([a], [b]) => a.length - b.length)
      .map(([path, side]) => ({ path: textOf(path).slice(1, -1), isCopy: side === 'copy' }))
  }

  get needsCopy(): boolean {
    return [...this.#layers.values()].includes('copy')
  }

  /** Of the live side, the copy gets only empty folders: those to be covered, and those that lead to a copied one. */
  get filters(): readonly string[] {
    const folders = new Set<string>()
    for (const layer of this.#layers.keys())
      for (let path = layer; path !== ''; path = parentOf(path)) folders.add(path)
    return [
      ...[...folders].filter(path => path !== ROOT).map(path => `+ ${textOf(path).slice(1)}`),
      ...[...folders].filter(path => this.#sideOf(path) === 'live').map(path => `- ${textOf(path).slice(1)}*`),
    ]
  }

  /** Also notes what breaks the split. The record must be of a scan for changes since the stamp, or a later time. */
  includes(record: string): boolean {
    const side = this.#sideOf(pathIn(record))
    if (record[0] === KINDS.hardLinked) this.#sidesWithHardLinks.add(side)
    if (side === 'live' && isChange(record)) this.#hasLiveChange = true
    return side === 'copy'
  }

  /** Whether the live side is as it was at the stamp. */
  async isIntact(signal: AbortSignal): Promise<boolean> {
    const { folder, stampMs } = this.#options
    const unseen = new Set(this.#layers.keys())
    const kinds = KINDS.changed + KINDS.folder + KINDS.hardLinked
    for await (const records of scan(this.#options, kinds, stampMs, signal)) {
      for (const record of records) {
        this.includes(record)
        unseen.delete(pathIn(record))
      }
      if (this.#hasLiveChange || this.#sidesWithHardLinks.size > 1) return false
    }
    return unseen.size === 0 && (await stat(folder, { bigint: true })).ino === this.#rootInode
  }

  #sideOf(path: string): Side {
    return sideIn(this.#layers, path)
  }
}

/** The folders with a changed entry or file; undefined if there are too many changes. */
async function changedFolders(
  options: SplitOptions,
  sinceMs: number,
  changesMax: number,
  signal: AbortSignal,
): Promise<ReadonlySet<string> | undefined> {
  const folders = new Set<string>()
  let changes = 0
  for await (const records of scan(options, KINDS.changed + KINDS.folder, sinceMs, signal))
    for (const record of records.filter(isChange)) {
      let folder = folderOf(pathIn(record))
      while (!isPlain(folder)) folder = parentOf(folder)
      if (folders.add(detached(folder)).size > FOLDERS_MAX || ++changes > changesMax) return undefined
    }
  return folders
}

/** @returns undefined if nothing would be read in place, or the split is too intricate */
async function layersAround(
  options: SplitOptions,
  changed: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<ReadonlyMap<string, Side> | undefined> {
  const layers = new Map<string, Side>([[ROOT, changed.has(ROOT) ? 'copy' : 'live']])
  if (changed.size === 0) return layers
  // A copied folder in a copied folder may be renamed unnoticed, so nothing below it is read in place.
  const isCopied = (path: string): boolean => {
    const sides = { parent: false, own: false }
    for (let end = path.indexOf('/') + 1; end > 0; end = path.indexOf('/', end) + 1) {
      if (sides.parent && sides.own) break
      sides.parent = sides.own
      sides.own = changed.has(path.slice(0, end)) || (sides.parent && !isPlain(path.slice(0, end)))
    }
    return sides.own
  }
  const sidesWithHardLinks = new Set<boolean>()
  for await (const records of scan(options, KINDS.folder + KINDS.hardLinked, options.stampMs, signal))
    for (const record of records) {
      const path = folderOf(pathIn(record))
      if (record[0] === KINDS.hardLinked) sidesWithHardLinks.add(isCopied(path))
      else if (path !== ROOT && isCopied(path) !== isCopied(parentOf(path)))
        layers.set(detached(path), isCopied(path) ? 'copy' : 'live')
      if (layers.size > FOLDERS_MAX || sidesWithHardLinks.size > 1) return undefined
    }
  return [...layers.values()].includes('live') ? layers : undefined
}

function scan(
  { host, folder }: SplitOptions,
  kinds: string,
  sinceMs: number,
  signal: AbortSignal,
): AsyncIterable<readonly string[]> {
  return splitAtNul(scanVolumeFiles(host, folder, { kinds, earlierMs: sinceMs, sinceMs }, signal))
}

function sideIn(layers: ReadonlyMap<string, Side>, path: string): Side {
  for (let folder = folderOf(path); folder !== ''; folder = parentOf(folder)) {
    const side = layers.get(folder)
    if (side !== undefined) return side
  }
  return 'copy'
}

function isChange(record: string): boolean {
  return record[0] === KINDS.changed || record[0] === KINDS.changedFolder
}

function pathIn(record: string): string {
  return record.slice(record[0] === KINDS.folder || record[0] === KINDS.changedFolder ? 1 + DIGEST_LENGTH : 1)
}

function folderOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/') + 1)
}

/** Empty for the root. */
function parentOf(folder: string): string {
  return folderOf(folder.slice(0, -1))
}

/** Whether the path can be an argument of a program, and a pattern of rsync. */
function isPlain(path: string): boolean {
  return path.length <= PATH_BYTES_MAX && !/[^ -\xff]|[*?[\\]/.test(path) && !textOf(path).includes('\uFFFD')
}

function textOf(path: string): string {
  return Buffer.from(path, 'latin1').toString()
}

/** A slice of a string would keep its whole chunk of the scan in memory. */
function detached(path: string): string {
  return Buffer.from(path, 'latin1').toString('latin1')
}
