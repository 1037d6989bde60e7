import { posix } from 'node:path'
import type { FilePacket, SentFile } from '../../../../src/api/buildkit/filesync.ts'
import { FILE_SYNC_RPC } from '../../../../src/api/buildkit/methods.ts'
import type { KnownList, Shards } from '../../../../src/api/engine/client-folders.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuildClient } from './client-session.ts'
import { isRegularMode } from './go-file-mode.ts'

/** Types of packets. */
export const PACKET = { stat: 0, request: 1, data: 2, end: 3, error: 4 } as const
/** Contents of files that are asked for ahead of their turn. A larger file is asked for alone. */
const AHEAD_BYTES = 8 * 1024 * 1024
const FILES_MAX = 1_000_000

export interface FilesRequest {
  /** Name of a folder that the client offers: "context" or "dockerfile". */
  readonly folder: string
  readonly includes?: readonly string[]
  readonly excludes?: readonly string[]
  /** Only these and what their links lead to, as COPY writes them, with wildcards; undefined for the whole folder. */
  readonly paths?: readonly string[] | undefined
}

export interface ReceivedFile {
  readonly stat: SentFile
  /** Has to be read before the next file is asked for. Empty for anything but regular files. */
  readonly contents: AsyncIterable<Uint8Array>
}

const NOTHING_KNOWN: KnownList = { isNext: () => false, has: () => false }

/** Includes would add to those of a shard, and exceptions may make the client read excluded directories. */
export function canShard({ includes = [], excludes = [], paths }: FilesRequest): boolean {
  return (
    includes.length + followedPaths(paths).length === 0 &&
    !excludes.some(pattern => pattern.trimStart().startsWith('!'))
  )
}

/**
 * Files of a client's folder that are not known: a directory stands before what is in it. The client lists all files
 * at once and sends the contents of those that are asked for. Shards are listed side by side, and read in turn.
 */
export async function* receiveFiles(
  client: BuildClient,
  { folder, includes = [], excludes = [], paths }: FilesRequest,
  signal: AbortSignal,
  known: KnownList = NOTHING_KNOWN,
  shards: Shards = [],
): AsyncGenerator<ReceivedFile, void, undefined> {
  if (paths?.length === 0) return
  const total = { listed: 0 }
  const start = (included: readonly string[], excluded: readonly string[], repeated: ReadonlySet<string>) => {
    const transfer = new Transfer(known, repeated, total)
    const metadata = {
      'dir-name': folder,
      ...headers('include-patterns', included),
      ...headers('exclude-patterns', excluded),
      ...headers('followpaths', followedPaths(paths)),
    }
    const reading = transfer.read(client.batches(FILE_SYNC_RPC.diffCopy, transfer.requests(), { metadata, signal }))
    reading.catch(() => undefined)
    return { transfer, reading }
  }
  const all = [
    start(includes, [...excludes, ...shards.flat()], new Set()),
    ...shards.map(paths => start(paths, excludes, directoriesAbove(paths))),
  ]
  try {
    for (const { transfer } of all) {
      yield* transfer.files()
      transfer.finish()
    }
    for (const { reading } of all) await reading
  } finally {
    for (const { transfer } of all) transfer.finish()
  }
}

/** Below the folder, sorted and each once. None if one of them is the folder itself. */
function followedPaths(paths: readonly string[] = []): readonly string[] {
  const clean = new Set(paths.map(path => posix.resolve('/', path).slice(1)))
  return clean.has('') ? [] : [...clean].sort()
}

function directoriesAbove(paths: readonly string[]): ReadonlySet<string> {
  return new Set(paths.flatMap(path => [...path.matchAll(/\//g)].map(({ index }) => path.slice(0, index))))
}

/** Headers are ASCII: other patterns are escaped, and marked as such. */
function headers(name: string, patterns: readonly string[]): Readonly<Record<string, string | readonly string[]>> {
  if (patterns.length === 0) return {}
  if (patterns.every(pattern => /^[\x20-\x7e]*$/.test(pattern))) return { [name]: patterns }
  return { [name]: patterns.map(pattern => encodeURIComponent(pattern)), [`${name}-encoded`]: '1' }
}

interface Content {
  readonly pieces: Uint8Array[]
  isWhole: boolean
}

/** One transfer: packets come in any order, files go out in theirs. */
class Transfer {
  /** Files that are not known, with their numbers in the client's list. */
  readonly #files: { readonly id: number; readonly stat: SentFile }[] = []
  #listed = 0
  readonly #contents = new Map<number, Content>()
  readonly #out: FilePacket[] = []
  #isListed = false
  #isOver = false
  #failure: { readonly reason: unknown } | undefined
  /** Place of the next file whose contents may be asked for, and the bytes that were and have not been taken. */
  #next = 0
  #aheadBytes = 0
  /** Contents that have arrived and have not been read. */
  #heldBytes = 0
  #wake: (() => void)[] = []

  /** Set when the files are asked for. Lists of later shards wait in the connection until then. */
  #hasTurn = false

  readonly #known: KnownList
  readonly #repeated: ReadonlySet<string>
  readonly #total: { listed: number }

  /** @param repeated directories that an earlier shard has listed @param total counts the files of all shards */
  constructor(known: KnownList, repeated: ReadonlySet<string>, total: { listed: number }) {
    this.#known = known
    this.#repeated = repeated
    this.#total = total
  }

  async read(batches: AsyncIterable<readonly Uint8Array[]>): Promise<void> {
    try {
      for await (const messages of batches) {
        while (!this.#hasTurn && !this.#isOver) await this.#change()
        if (this.#hasTurn) for (const message of messages) this.#take(message)
        this.#changed()
        // More than was asked for ahead is of the present file, whose reader is behind.
        while (this.#heldBytes > 2 * AHEAD_BYTES && !this.#isOver) await this.#change()
      }
      if (!this.#isOver)
        throw new ShoalError('unavailable', 'build-client-left', 'the client ended the transfer of files')
    } catch (reason) {
      this.#failure ??= { reason }
      throw reason
    } finally {
      this.#changed()
    }
  }

  async *requests(): AsyncIterable<FilePacket> {
    for (;;) {
      const packet = this.#out.shift()
      if (packet !== undefined) yield packet
      else if (this.#isOver || this.#failure !== undefined) return
      else await this.#change()
    }
  }

  finish(): void {
    if (this.#isOver) return
    this.#out.push(make('FilePacket', { type: PACKET.end }))
    this.#isOver = true
    this.#changed()
  }

  async *files(): AsyncIterable<ReceivedFile> {
    this.#hasTurn = true
    this.#changed()
    for (let at = 0; ; at++) {
      while (this.#files[at] === undefined && !this.#isListed) await this.#change()
      const file = this.#files[at]
      if (file === undefined) return
      const { id, stat } = file
      this.#askAhead(at)
      yield { stat, contents: this.#contentsOf(id, stat) }
    }
  }

  async *#contentsOf(id: number, stat: SentFile): AsyncIterable<Uint8Array> {
    const content = this.#contents.get(id)
    if (content === undefined) return
    for (;;) {
      for (const piece of content.pieces.splice(0)) {
        yield piece
        this.#heldBytes -= piece.length
      }
      this.#changed()
      // They may all have come while the reader worked on the last ones.
      if (content.pieces.length > 0) continue
      if (content.isWhole) break
      await this.#change()
    }
    this.#contents.delete(id)
    this.#aheadBytes -= stat.size
  }

  #askAhead(current: number): void {
    for (; this.#next < this.#files.length; this.#next++) {
      const file = this.#files[this.#next]
      if (file === undefined || !isRegularMode(file.stat.mode) || file.stat.linkName !== '') continue
      const { id, stat } = file
      if (this.#next > current && this.#aheadBytes + stat.size > AHEAD_BYTES) return
      this.#contents.set(id, { pieces: [], isWhole: false })
      this.#aheadBytes += stat.size
      this.#out.push(make('FilePacket', { type: PACKET.request, id }))
    }
    this.#changed()
  }

  #take(message: Uint8Array): void {
    if (!this.#isListed && this.#known.isNext(message)) {
      this.#count()
      return
    }
    const { type, stat, id, data } = FILE_SYNC_RPC.diffCopy.decodeResponse(message)
    if (type === PACKET.error)
      throw new ShoalError(
        'invalid-argument',
        'build-files-failed',
        `error from sender: ${Buffer.from(data).toString()}`,
      )
    if (type === PACKET.stat) {
      if (stat === undefined) this.#isListed = true
      else {
        const number = this.#count()
        if (!this.#repeated.has(stat.path) && !this.#known.has(stat, message)) this.#files.push({ id: number, stat })
      }
    }
    if (type === PACKET.data) {
      const content = this.#contents.get(id)
      if (data.length === 0 && content !== undefined) content.isWhole = true
      else if (content !== undefined) {
        content.pieces.push(data)
        this.#heldBytes += data.length
      }
    }
  }

  /** @returns the number of a listed file */
  #count(): number {
    if (this.#total.listed++ === FILES_MAX)
      throw new ShoalError(
        'invalid-argument',
        'context-too-large',
        `the build context has more than ${FILES_MAX} files; leave some out with .dockerignore`,
      )
    return this.#listed++
  }

  #changed(): void {
    for (const wake of this.#wake.splice(0)) wake()
  }

  async #change(): Promise<void> {
    this.#check()
    await new Promise<void>(resolve => this.#wake.push(resolve))
    this.#check()
  }

  #check(): void {
    if (this.#failure !== undefined) throw this.#failure.reason
  }
}
