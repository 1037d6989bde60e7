import { join } from 'node:path'
import { checkContextBytes } from '../build-context.ts'
import { typeOfMode } from '../buildkit/session/go-file-mode.ts'
import { FileList, needsRefetch, type KnownFile } from './file-list.ts'
import {
  attributesOf,
  badList,
  comparePaths,
  hasContents,
  isBelow,
  isDirectory,
  isHardLink,
  isSameFile,
  statOf,
  type ListedFile,
} from './listed-file.ts'
import type { OfferedFile } from './listing.ts'
import type { Pace } from './pace.ts'
import { RecordFile } from './record-file.ts'

/** Layout of the header of a write record: the fields of a Fetch, and the file's offset in the new list. */
const HEAD = { part: 0, id: 1, size: 5, at: 11, bytes: 17 } as const
const NUMBER_BYTES = 6

/** A file that has to be written. */
export interface ChangedFile extends ListedFile {
  /** The file's offset in the new list. */
  readonly at: number
}

/** File contents to request from the client. `part` says which of the parallel transfers listed the file. */
export interface Fetch extends Pick<OfferedFile, 'part' | 'id'> {
  readonly size: number
}

interface Ancestor {
  readonly file: OfferedFile
  isWritten: boolean
}

/**
 * Diffs a client's sorted listing of its build context against the file list of the daemon's cached copy, and records
 * on disk how to update the copy: first removals, then writes.
 */
export class ListChanges implements Disposable {
  /** The copy's file list after the update. */
  readonly after: FileList
  /** Sum of the sizes of the files. */
  bytes = 0
  entries = 0
  hasAddedOrRemovedPaths = false
  hasHardLinks = false

  readonly #writes: RecordFile
  readonly #removals: RecordFile
  readonly #head = Buffer.alloc(HEAD.bytes)
  readonly #ancestors: Ancestor[] = []
  readonly #before: Iterator<KnownFile, undefined>
  #nextOldFile: KnownFile | undefined
  #lastPath = ''
  /**
   * The last removed path. Old entries below it are skipped: they are removed with it, and it may be replaced by a
   * symlink.
   */
  #lastRemoved: string | undefined
  #hasNewContents = false

  /** @param directory where the temporary record files go */
  constructor(before: FileList, directory: string) {
    this.#before = before.files()
    this.#nextOldFile = this.#before.next().value
    this.after = new FileList(new RecordFile(join(directory, 'next-entries')))
    this.#writes = new RecordFile(join(directory, 'writes'))
    this.#removals = new RecordFile(join(directory, 'removals'))
  }

  [Symbol.dispose](): void {
    for (const file of [this.after, this.#writes, this.#removals]) file[Symbol.dispose]()
  }

  get isEmpty(): boolean {
    return this.#writes.end + this.#removals.end === 0
  }

  /** @throws `build-files-failed` if the listing is not a valid walk of a folder, `context-too-large` */
  async compare(files: Iterable<OfferedFile>, pace: Pace): Promise<void> {
    for (const file of files) {
      if (typeOfMode(file.stat.mode) === undefined) continue
      while (this.#nextOldFile !== undefined && comparePaths(this.#nextOldFile.stat.path, file.stat.path) < 0) {
        this.#remove(this.#nextOldFile)
        this.#nextOldFile = this.#before.next().value
        if (pace.isTurnOver()) await pace.nextTurn()
      }
      this.#validateAndCount(file)
      this.#diffFile(file)
      if (pace.isTurnOver()) await pace.nextTurn()
    }
    for (; this.#nextOldFile !== undefined; this.#nextOldFile = this.#before.next().value) {
      this.#remove(this.#nextOldFile)
      if (pace.isTurnOver()) await pace.nextTurn()
    }
  }

  /** The paths to remove. Their parents are real directories, not symlinks, as long as nothing has been written. */
  *removals(): Iterable<string> {
    for (const path of this.#removals.records()) yield path.toString()
  }

  /** The files to write. A directory precedes its new contents; one that only needs its mtime back may be anywhere. */
  *writes(): Generator<ChangedFile, undefined> {
    for (const record of this.#writes.records()) {
      const message = record.subarray(HEAD.bytes)
      yield { stat: statOf(message), message, at: record.readUIntLE(HEAD.at, NUMBER_BYTES) }
    }
  }

  /** The contents to request: one Fetch for each non-empty file of writes(), in the same order. */
  *fetches(): Generator<Fetch, undefined> {
    for (const record of this.#writes.records()) {
      const size = record.readUIntLE(HEAD.size, NUMBER_BYTES)
      if (size > 0) yield { part: record.readUInt8(HEAD.part), id: record.readUInt32LE(HEAD.id), size }
    }
  }

  /** Validates a file's path and its order in the listing, and counts it. */
  #validateAndCount({ stat }: OfferedFile): void {
    const { path } = stat
    if (comparePaths(this.#lastPath, path) >= 0) throw badList(`"${path}" is out of order`)
    this.#lastPath = path
    while (!isBelow(path, this.#ancestors.at(-1)?.file.stat.path ?? '')) this.#ancestors.pop()
    const parentPath = this.#ancestors.at(-1)?.file.stat.path
    const name = parentPath === undefined ? path : path.slice(parentPath.length + 1)
    if (/^\.{0,2}$|[/\0]/.test(name)) throw badList(`"${path}" is in no listed directory`)
    if (stat.size < 0) throw badList(`"${path}" has a negative size`)
    this.entries++
    if (hasContents(stat)) checkContextBytes((this.bytes += stat.size))
    else this.hasHardLinks ||= isHardLink(stat)
  }

  #diffFile(file: OfferedFile): void {
    const { stat } = file
    let known = this.#nextOldFile?.stat.path === stat.path ? this.#nextOldFile : undefined
    if (known !== undefined) this.#nextOldFile = this.#before.next().value
    if (known !== undefined && this.#isRemoved(known)) known = undefined
    // Once any file has been rewritten, recreate the hard links that follow: they could still point to its old inode.
    const isStale = isHardLink(stat) && this.#hasNewContents
    const isKept = known !== undefined && isSameFile(known, file) && !needsRefetch(known) && !isStale
    if (known !== undefined && isKept) this.after.addUnchanged(known)
    else {
      if (known === undefined) this.hasAddedOrRemovedPaths = true
      else if (isInTheWay(known, file)) this.#remove(known)
      this.#hasNewContents ||= hasContents(stat)
      this.#restoreParentMtime(stat.path)
      this.#write(file, this.after.add(file))
    }
    if (isDirectory(stat)) this.#ancestors.push({ file, isWritten: !isKept })
  }

  #isRemoved({ stat }: KnownFile): boolean {
    return this.#lastRemoved !== undefined && isBelow(stat.path, this.#lastRemoved)
  }

  #remove(known: KnownFile): void {
    if (this.#isRemoved(known)) return
    this.#lastRemoved = known.stat.path
    this.hasAddedOrRemovedPaths = true
    this.#removals.append(Buffer.from(known.stat.path))
    this.#restoreParentMtime(known.stat.path)
  }

  /** Rewrites the parent directory: a change inside updates its mtime here, though the client's may be unchanged. */
  #restoreParentMtime(path: string): void {
    const ancestor = this.#ancestors.findLast(({ file }) => isBelow(path, file.stat.path))
    if (ancestor === undefined || ancestor.isWritten) return
    ancestor.isWritten = true
    this.#write(ancestor.file, 0)
  }

  #write({ stat, message, part, id }: OfferedFile, at: number): void {
    this.#head.writeUInt8(part, HEAD.part)
    this.#head.writeUInt32LE(id, HEAD.id)
    this.#head.writeUIntLE(hasContents(stat) ? stat.size : 0, HEAD.size, NUMBER_BYTES)
    this.#head.writeUIntLE(at, HEAD.at, NUMBER_BYTES)
    this.#writes.append(this.#head, message)
  }
}

/** Whether the old entry must be removed first. A write replaces a file, but keeps a directory and its attributes. */
function isInTheWay({ stat: known }: KnownFile, { stat }: OfferedFile): boolean {
  if (!isDirectory(known) || !isDirectory(stat)) return isDirectory(known) || isDirectory(stat)
  const attributes = attributesOf(stat)
  return [...attributesOf(known).keys()].some(name => !attributes.has(name))
}
