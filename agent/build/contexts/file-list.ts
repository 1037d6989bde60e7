import { comparePaths, statOf, type ListedFile } from './listed-file.ts'
import { RecordFile } from './record-file.ts'

const DIGEST_BYTES = 32
/** Each record starts with the SHA-256, and a flag that is set if the contents did not have the listed size. */
const HEAD_BYTES = DIGEST_BYTES + 1
const BLANK_HEAD = Buffer.alloc(HEAD_BYTES)
/** Spacing of the sparse in-memory index that find() searches. */
const MARK_BYTES = 8 * 1024

export interface KnownFile extends ListedFile {
  /** The record's byte offset in the list. */
  readonly at: number
  readonly record: Buffer
}

/** The files in a copy of a client's folder, in the client's order, with the SHA-256 of their contents. */
export class FileList implements Disposable {
  hasFilesToRefetch = false
  readonly #file: RecordFile
  #marks: readonly { readonly path: string; readonly at: number }[] | undefined

  constructor(file: RecordFile) {
    this.#file = file
  }

  [Symbol.dispose](): void {
    this.#file[Symbol.dispose]()
  }

  saveAs(path: string): void {
    this.#file.saveAs(path)
  }

  /** @returns the record's offset, for setContents() */
  add({ message }: ListedFile): number {
    const at = this.#file.end
    this.#file.append(BLANK_HEAD, message)
    return at
  }

  addUnchanged({ record }: KnownFile): void {
    this.#file.append(record)
  }

  /** @param needsRefetch the contents do not match the entry, so the next build requests them again */
  setContents(at: number, digest: Uint8Array, needsRefetch: boolean): void {
    this.hasFilesToRefetch ||= needsRefetch
    this.#file.overwrite(at, needsRefetch ? Buffer.concat([digest, Buffer.of(1)]) : digest)
  }

  *files(from = 0): Generator<KnownFile, undefined> {
    let at = from
    for (const record of this.#file.records(from)) {
      const message = record.subarray(HEAD_BYTES)
      yield { stat: statOf(message), message, at, record }
      at += RecordFile.bytesOf(record)
    }
  }

  /** Finds a file by path. The first call builds the index, so nothing may be added afterwards. */
  find(path: string): KnownFile | undefined {
    const marks = (this.#marks ??= this.#buildSparseIndex())
    let [low, high] = [0, marks.length]
    while (high - low > 1) {
      const middle = (low + high) >> 1
      if (comparePaths(marks[middle]?.path ?? '', path) <= 0) low = middle
      else high = middle
    }
    for (const file of this.files(marks[low]?.at)) {
      const order = comparePaths(file.stat.path, path)
      if (order >= 0) return order === 0 ? file : undefined
    }
    return undefined
  }

  #buildSparseIndex(): readonly { readonly path: string; readonly at: number }[] {
    const marks = [{ path: '', at: 0 }]
    let [at, next] = [0, MARK_BYTES]
    for (const record of this.#file.records()) {
      if (at >= next) {
        marks.push({ path: statOf(record.subarray(HEAD_BYTES)).path, at })
        next = at + MARK_BYTES
      }
      at += RecordFile.bytesOf(record)
    }
    return marks
  }
}

export function digestOf({ record }: KnownFile): Buffer {
  return record.subarray(0, DIGEST_BYTES)
}

export function needsRefetch({ record }: KnownFile): boolean {
  return record[DIGEST_BYTES] === 1
}
