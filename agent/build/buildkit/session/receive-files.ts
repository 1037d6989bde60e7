import { posix } from 'node:path'
import type { FilePacket } from '../../../../src/api/generated/buildkit/filesync.ts'
import { FILE_SYNC_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import type {
  FileContents,
  FileSelection,
  FileTransfer,
  FolderSender,
} from '../../../../src/api/engine/client-folders.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { ShoalError } from '../../../../src/base/errors.ts'
import type { BuildClient } from './client-session.ts'

export const PACKET = { stat: 0, request: 1, data: 2, end: 3, error: 4 } as const
/** The first byte of a stat packet. Its type field is zero, so protobuf omits it. */
const STAT_TAG = 0x12
/** Backpressure: receiving pauses while more than this much of a streamed file is unread. */
const UNREAD_BYTES_MAX = 4 * 1024 * 1024

export interface FilesRequest {
  /** Name of a folder that the client offers: "context" or "dockerfile". */
  readonly folder: string
  /**
   * BuildKit's shared key, which identifies this folder across builds. Set if the session's own shared key identifies a
   * different folder.
   */
  readonly key?: string | undefined
  readonly includes?: readonly string[]
  readonly excludes?: readonly string[]
  /** Only these paths and their symlink targets, written as in COPY, with wildcards; undefined for the whole folder. */
  readonly paths?: readonly string[] | undefined
}

export function selectionOf({ includes = [], excludes = [], paths = [] }: Partial<FilesRequest>): FileSelection {
  const clean = new Set(paths.map(path => posix.resolve('/', path).slice(1)))
  return { includes, excludes, paths: clean.has('') ? [] : [...clean].sort() }
}

/**
 * Returns a function that asks the client to send a folder: first its listing, then the contents of requested files.
 */
export function folderSender(client: BuildClient, folder: string, signal: AbortSignal): FolderSender {
  return ({ includes, excludes, paths }, onListed) => {
    const metadata = {
      ...headers('dir-name', [folder]),
      ...headers('include-patterns', includes),
      ...headers('exclude-patterns', excludes),
      ...headers('followpaths', paths),
    }
    return new Transfer(onListed, (requests, cancelled) =>
      client.batches(FILE_SYNC_RPC.diffCopy, requests, { metadata, signal: AbortSignal.any([signal, cancelled]) }),
    )
  }
}

/** Headers are ASCII, without blanks at their ends: other values are escaped, and marked as such. */
function headers(name: string, values: readonly string[]): Readonly<Record<string, string | readonly string[]>> {
  if (values.length === 0) return {}
  if (values.every(value => /^[\x20-\x7e]*$/.test(value) && value === value.trim())) return { [name]: values }
  return { [name]: values.map(value => encodeURIComponent(value)), [`${name}-encoded`]: '1' }
}

type Call = (
  requests: AsyncIterable<readonly FilePacket[]>,
  cancelled: AbortSignal,
) => AsyncIterable<Iterable<Uint8Array>>

/** The contents of one requested file. Packets of different files arrive interleaved. */
class Download implements FileContents {
  readonly id: number
  readonly pieces: Uint8Array[] = []
  unreadBytes = 0
  /** How many more bytes are accepted. Any excess is dropped. */
  leftBytes: number
  isWhole = false
  readonly #transfer: Transfer

  constructor(transfer: Transfer, id: number, bytesMax: number) {
    this.id = id
    this.#transfer = transfer
    this.leftBytes = bytesMax
  }

  add(data: Uint8Array): void {
    const piece = data.length > this.leftBytes ? data.subarray(0, this.leftBytes) : data
    if (piece.length > 0) this.pieces.push(piece)
    this.unreadBytes += piece.length
    this.leftBytes -= piece.length
  }

  async next(): Promise<readonly Uint8Array[] | undefined> {
    this.#transfer.streamed = this
    await this.#transfer.until(() => this.pieces.length > 0 || this.isWhole)
    this.unreadBytes = 0
    this.#transfer.wakeWaiters()
    return this.pieces.length === 0 ? undefined : this.pieces.splice(0)
  }

  async whole(): Promise<Uint8Array> {
    if (!this.isWhole) await this.#transfer.until(() => this.isWhole)
    return (this.pieces.length === 1 ? this.pieces[0] : undefined) ?? Buffer.concat(this.pieces)
  }
}

class Transfer implements FileTransfer {
  readonly listed: Promise<void>
  /** The file that is read piece by piece. */
  streamed: Download | undefined
  readonly #onListed: (message: Uint8Array) => void
  /**
   * Pending downloads, in request order. Not a Map: its outgrown tables would retain entries until the next full GC.
   */
  readonly #downloads: Download[] = []
  readonly #out: FilePacket[] = []
  readonly #cancel = new AbortController()
  readonly #wake: (() => void)[] = []
  #isListed = false
  #isOver = false
  #failure: { readonly reason: unknown } | undefined

  constructor(onListed: (message: Uint8Array) => void, call: Call) {
    this.#onListed = onListed
    this.#read(call(this.#requests(), this.#cancel.signal)).catch((reason: unknown) => {
      this.#failure = { reason }
      this.wakeWaiters()
    })
    this.listed = this.until(() => this.#isListed)
    // Avoid an unhandled rejection: with several transfers, only the first failure is awaited.
    this.listed.catch(() => undefined)
  }

  requestContents(id: number, bytesMax: number): FileContents {
    const download = new Download(this, id, bytesMax)
    this.#downloads.push(download)
    this.#out.push(make('FilePacket', { type: PACKET.request, id }))
    this.wakeWaiters()
    return download
  }

  [Symbol.dispose](): void {
    // A client reads the end packet only after it has finished sending, so abort if anything is outstanding.
    if (!this.#isListed || this.#downloads.length > 0) this.#cancel.abort()
    else if (!this.#isOver) this.#out.push(make('FilePacket', { type: PACKET.end }))
    this.#isOver = true
    this.wakeWaiters()
  }

  async #read(batches: AsyncIterable<Iterable<Uint8Array>>): Promise<void> {
    for await (const messages of batches) {
      if (this.#isOver) continue
      for (const message of messages) this.#handlePacket(message)
      if (this.#isListed) this.wakeWaiters()
      await this.until(() => this.#isOver || (this.streamed?.unreadBytes ?? 0) <= UNREAD_BYTES_MAX)
    }
    throw new ShoalError('unavailable', 'build-client-left', 'the client ended the transfer of files')
  }

  #handlePacket(message: Uint8Array): void {
    if (!this.#isListed && message[0] === STAT_TAG) return this.#onListed(message)
    const { type, stat, id, data } = FILE_SYNC_RPC.diffCopy.decodeResponse(message)
    if (type === PACKET.error)
      throw new ShoalError(
        'invalid-argument',
        'build-files-failed',
        `error from sender: ${Buffer.from(data).toString()}`,
      )
    if (type === PACKET.stat && !this.#isListed) {
      if (stat === undefined) this.#isListed = true
      else this.#onListed(message)
    }
    const download = type === PACKET.data ? this.#downloads.find(each => each.id === id) : undefined
    if (download === undefined) return
    if (data.length === 0) {
      download.isWhole = true
      this.#downloads.splice(this.#downloads.indexOf(download), 1)
    } else download.add(data)
  }

  async *#requests(): AsyncIterable<readonly FilePacket[]> {
    const hasEnded = (): boolean => this.#isOver || this.#failure !== undefined
    while (this.#out.length > 0 || !hasEnded()) {
      await this.until(() => this.#out.length > 0 || hasEnded())
      if (this.#out.length > 0) yield this.#out.splice(0)
    }
  }

  wakeWaiters(): void {
    while (this.#wake.length > 0) this.#wake.pop()?.()
  }

  async until(isMet: () => boolean): Promise<void> {
    while (!isMet()) {
      if (this.#failure !== undefined) throw this.#failure.reason
      await new Promise<void>(resolve => this.#wake.push(resolve))
    }
  }
}
