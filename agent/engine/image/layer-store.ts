import { createReadStream, existsSync } from 'node:fs'
import { link, mkdir, open, readdir, rename, rm, stat, type FileHandle } from 'node:fs/promises'
import { join } from 'node:path'
import { lendsBody } from '../../../src/base/descriptors.ts'
import { hasCode, isDiskFull, messageOf, ShoalError } from '../../../src/base/errors.ts'
import { createHexId } from '../../../src/base/ids.ts'
import type { Random } from '../../../src/base/random.ts'
import { createSha256 } from '../../../src/system/sha256.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { diskFull, makeDirectory, readJson, removeUnfinished, writeAll, writeDurably } from '../../disk/durable-file.ts'
import { removeSmall } from '../../disk/remove-tree.ts'
import { decompress, findDecompressor, isCompressed, MAGIC_BYTES } from '../files/decompress.ts'
import { FileTrees, SMALL_ARCHIVE_BYTES } from '../files/file-trees.ts'
import type { GrowingFile } from '../files/growing-file.ts'
import type { Graft } from '../files/pack-arguments.ts'
import { peekStream } from '../files/peek-stream.ts'
import { TreePrograms, type FollowedTar } from '../files/tree-programs.ts'
import { Mutex } from '../../../src/base/async/mutex.ts'
import { malformedImage } from './malformed-image.ts'

/**
 * An unpacked layer. A save or push must have the tar that came, byte by byte: it is kept as received if it was
 * compressed, else without the contents of files, which the directory has (agent/trees/parts.c).
 */
export interface Layer {
  readonly diffId: string
  readonly sizeBytes: number
  /** Length of the uncompressed tar, where it is known. */
  readonly tarBytes?: number
  /** The compressed blob as registries store it. */
  readonly blob?: LayerBlob
}
export interface LayerBlob {
  readonly digest: string
  readonly sizeBytes: number
  /** Repositories ("domain/path") that contain the blob, newest last. */
  readonly repositories: readonly string[]
}

/**
 * Length of the digest prefix that names a layer's directory. Short, because the options of an overlay mount must fit
 * into one page.
 */
const DIRECTORY_NAME_LENGTH = 32
/** Limit on remembered repositories, from which a push can mount the blob. */
const REPOSITORIES_MAX = 8
/**
 * Limit on files in a layer, more than any known image has. Without it, an image could exhaust the file system's
 * inodes.
 */
export const LAYER_ENTRIES_MAX = 1_000_000
/** Layers that unpack to more than this must respect the compression ratio below, which real files do not exceed. */
export const LAYER_UNPACKED_BYTES_FREE = 8 * 1024 ** 3
export const LAYER_RATIO_MAX = 100
export const DEFAULT_LAYER_LIMITS: LayerLimits = {
  entriesMax: LAYER_ENTRIES_MAX,
  unpackedBytesFree: LAYER_UNPACKED_BYTES_FREE,
  ratioMax: LAYER_RATIO_MAX,
}
const READ_BYTES = 1 << 18

export interface LayerLimits {
  readonly entriesMax: number
  readonly unpackedBytesFree: number
  readonly ratioMax: number
}

/** An unpacked layer that is not in the store yet. Dispose drops it, unless it was kept. */
export interface UnpackedLayer extends AsyncDisposable {
  readonly diffId: string
  readonly tarBytes: number
  readonly fileBytes: number
  readonly work: string
}

export interface LayerStoreOptions {
  readonly limits?: LayerLimits
  readonly trees?: FileTrees
}

/** Layers by the digest of their uncompressed tar. Their directories are immutable. */
export class LayerStore {
  readonly #root: string
  readonly #kernel: Kernel
  readonly #random: Random
  /** Serializes adding layers, since the same one may arrive twice at once. */
  readonly #keeping = new Mutex()
  readonly #discarding = new Mutex()

  readonly #limits: LayerLimits
  /** For all that is done with the files of layers. */
  readonly trees: FileTrees

  constructor(
    root: string,
    kernel: Kernel,
    random: Random,
    {
      limits = DEFAULT_LAYER_LIMITS,
      trees = new FileTrees(kernel.mounts, new TreePrograms('shoal-monitor', kernel.processes)),
    }: LayerStoreOptions = {},
  ) {
    this.trees = trees
    this.#limits = limits
    this.#root = root
    this.#kernel = kernel
    this.#random = random
  }

  /** Creates the folders and removes unfinished layers of a crash. */
  async open(): Promise<void> {
    await mkdir(this.#root, { recursive: true, mode: 0o700 })
    await mkdir(join(this.#root, 'blobs'), { recursive: true, mode: 0o700 })
    await this.#removeTree(this.#temporary)
    await mkdir(this.#temporary, { recursive: true, mode: 0o700 })
    await removeUnfinished(this.#root)
    for (const folder of [this.#root, join(this.#root, 'blobs')]) {
      for (const name of await readdir(folder)) {
        const isOurs = /^[0-9a-f]{32}([0-9a-f]{32}(\.parts)?)?$/.test(name)
        if (isOurs && !existsSync(join(this.#root, `${name.slice(0, DIRECTORY_NAME_LENGTH)}.json`)))
          await this.#removeTree(join(folder, name))
      }
    }
  }

  /** Syncs all added layers to disk. */
  async sync(): Promise<void> {
    await this.#kernel.mounts.sync(this.#root)
  }

  get #temporary(): string {
    return join(this.#root, 'tmp')
  }

  /** Creates an empty directory that is removed at the next start. */
  async temporaryDirectory(): Promise<string> {
    const path = join(this.#temporary, createHexId(this.#random).slice(0, 16))
    await makeDirectory(path, 0o700)
    return path
  }

  /**
   * Removes a temporary directory, a large one in the background. Waits for the removal of the one before, so that
   * they do not pile up.
   */
  async discard(path: string): Promise<void> {
    if (removeSmall(path)) return
    await new Promise<void>(started => {
      this.#discarding
        .run(() => {
          started()
          return this.#removeTree(path)
        })
        // Leftovers are removed at the next start.
        .catch(() => undefined)
    })
  }

  directory(diffId: string): string {
    return join(this.#root, hexOf(diffId).slice(0, DIRECTORY_NAME_LENGTH))
  }
  blobPath(diffId: string): string {
    return join(this.#root, 'blobs', hexOf(diffId))
  }
  #partsPath(diffId: string): string {
    return `${this.blobPath(diffId)}.parts`
  }
  /** Undefined when the layer is missing or damaged. Adding it again repairs it. */
  async get(diffId: string): Promise<Layer | undefined> {
    const directory = this.directory(diffId)
    const layer = await readJson<Layer>(`${directory}.json`).catch((error: unknown) => {
      if (!hasCode(error, 'record-damaged')) throw error
      return undefined
    })
    return layer?.diffId === diffId && typeof layer.sizeBytes === 'number' && existsSync(directory) ? layer : undefined
  }

  /**
   * Unpacks a layer from its tar (plain, gzip, xz, bzip2 or zstd). A failure leaves nothing behind.
   * @throws `malformed-image` (invalid-argument)
   */
  async add(tar: AsyncIterable<Uint8Array>): Promise<Layer> {
    await using unpacked = await this.unpack(tar)
    return await this.keep(unpacked)
  }

  /** Adds a layer with the files of a directory and those of a graft. No name in them is a whiteout. */
  async addGrafted(directory: string, graft: Graft): Promise<Layer> {
    await using unpacked = await this.#unpack(() => this.trees.packGrafted(directory, graft), { isFiles: true })
    return await this.keep(unpacked)
  }

  /** The first half of add(), for a layer that may turn out not to be needed. */
  async unpack(tar: AsyncIterable<Uint8Array>, signal?: AbortSignal): Promise<UnpackedLayer> {
    if (this.trees.isPacked(tar)) return this.#unpack(() => tar, { signal })
    const { head, source } = await peekStream(tar, lendsBody(tar) ? SMALL_ARCHIVE_BYTES : MAGIC_BYTES)
    if (!isCompressed(head)) return this.#unpack(() => source, { signal })
    const packed = { bytes: 0 }
    return this.#unpack(
      work => bounded(this.decompressed(keeping(source, join(work, 'blob'), packed)), packed, this.#limits),
      { signal, isKept: true },
    )
  }

  /**
   * As unpack(), of a file that is still being written, and remains the caller's.
   * @param options `isKept`: also an uncompressed file is kept as it is. `onRead` reports the bytes unpacked so far
   */
  async unpackGrowing(
    file: GrowingFile,
    options: { readonly isKept: boolean; readonly onRead: (bytes: number) => void; readonly signal: AbortSignal },
  ): Promise<UnpackedLayer> {
    const { onRead } = options
    await file.reach(MAGIC_BYTES, options.signal)
    const handle = await file.open()
    // Ends the wait for more bytes after the unpacker has refused the first ones.
    const ended = new AbortController()
    const signal = AbortSignal.any([options.signal, ended.signal])
    try {
      const head = await headOf(handle)
      const isKept = options.isKept || isCompressed(head)
      const tool = isCompressed(head) ? findDecompressor(head, this.#kernel.processes) : ''
      const { unpackedBytesFree: bytesFree, ratioMax } = this.#limits
      const packed = {
        get bytes() {
          return file.length
        },
      }
      return await this.#unpack(
        () =>
          tool === undefined
            ? bounded(this.decompressed(file.chunks(handle, onRead, signal)), packed, this.#limits)
            : { fd: handle.fd, lengths: file.lengths(signal), tool, bytesFree, ratioMax, onRead },
        { signal, isKept, finish: async work => (isKept ? link(file.path ?? '', join(work, 'blob')) : undefined) },
      )
    } finally {
      ended.abort()
      await handle.close()
    }
  }

  /** The second half of add(). @throws `malformed-image` when the digest is not the expected one */
  async keep(unpacked: UnpackedLayer, expected = unpacked.diffId, blob?: LayerBlob): Promise<Layer> {
    const { diffId, work } = unpacked
    if (diffId !== expected) throw malformedImage(`a layer has digest ${diffId}, not ${expected}`)
    return this.#keeping.run(async () => (await this.get(diffId)) ?? this.#keep(unpacked, join(work, 'contents'), blob))
  }

  /**
   * Unpacks a downloaded blob. The file remains the caller's. `onRead` reports the bytes unpacked so far.
   * @throws `malformed-image`, also when the digest differs
   */
  async addFile(
    path: string,
    expected: string,
    options: {
      readonly blob?: LayerBlob
      readonly onRead?: (bytes: number, total: number) => void
      readonly signal?: AbortSignal
    } = {},
  ): Promise<Layer> {
    const { size } = await stat(path)
    const isKept = options.blob !== undefined || isCompressed(await readHead(path))
    const file = createReadStream(path, { highWaterMark: READ_BYTES })
    const read = async function* (): AsyncIterable<Uint8Array> {
      for await (const chunk of file as AsyncIterable<Uint8Array>) {
        options.onRead?.(file.bytesRead, size)
        yield chunk
      }
    }
    const { signal } = options
    await using unpacked = await this.#unpack(
      async work => {
        if (isKept) await link(path, join(work, 'blob'))
        return bounded(this.decompressed(read()), { bytes: size }, this.#limits)
      },
      { signal, isKept },
    )
    return await this.keep(unpacked, expected, options.blob)
  }

  /**
   * Adds a layer by moving a directory of this file system that is already in layer format; `tar` has its contents. If
   * the layer exists, the directory stays.
   * @returns the layer
   */
  async adopt(contents: string, tar: AsyncIterable<Uint8Array>): Promise<Layer> {
    await using unpacked = await this.#unpack(() => tar, { contents })
    return await this.#keeping.run(async () => (await this.get(unpacked.diffId)) ?? this.#keep(unpacked, contents))
  }

  /** Records that a repository contains this blob. */
  async noteBlob(diffId: string, blob: Omit<LayerBlob, 'repositories'>, repository: string): Promise<void> {
    await this.#keeping.run(async () => {
      const layer = await this.get(diffId)
      if (layer === undefined) return
      const known =
        layer.blob?.digest === blob.digest ? layer.blob.repositories.filter(each => each !== repository) : []
      await this.#write(
        { ...layer, blob: { ...blob, repositories: [...known, repository].slice(-REPOSITORIES_MAX) } },
        true,
      )
    })
  }

  /** Digests of all complete layers. */
  async all(): Promise<readonly string[]> {
    const names = (await readdir(this.#root)).filter(name => /^[0-9a-f]{32}\.json$/.test(name))
    const found = await Promise.all(
      names.map(
        async name =>
          (
            await readJson<Layer>(join(this.#root, name)).catch((error: unknown) => {
              if (!hasCode(error, 'record-damaged')) throw error
              return undefined
            })
          )?.diffId,
      ),
    )
    return found.filter(
      (diffId): diffId is string => typeof diffId === 'string' && /^sha256:[0-9a-f]{64}$/.test(diffId),
    )
  }

  async remove(diffId: string): Promise<void> {
    await rm(`${this.directory(diffId)}.json`, { force: true })
    await this.#removeTree(this.directory(diffId))
    await rm(this.blobPath(diffId), { force: true })
    await rm(this.#partsPath(diffId), { force: true })
  }

  /** Compression of the stored tar. */
  async compression(diffId: string): Promise<'gzip' | 'other' | 'none'> {
    if (!existsSync(this.blobPath(diffId))) return 'none'
    const head = await readHead(this.blobPath(diffId))
    if (!isCompressed(head)) return 'none'
    return head.toString('hex').startsWith('1f8b') ? 'gzip' : 'other'
  }

  /** Yields the layer's uncompressed tar. @throws `layer-damaged` at the end when the digest does not match */
  async *tar(diffId: string): AsyncIterable<Uint8Array> {
    const hash = createSha256()
    const damaged = (found: string, cause?: unknown): ShoalError =>
      new ShoalError(
        'internal',
        'layer-damaged',
        `the layer ${diffId} is damaged on disk, in ${this.directory(diffId)} or ${this.blobPath(diffId)}: ${found}; ` +
          'remove the image and pull or load it again',
        { cause },
      )
    try {
      for await (const chunk of this.#stored(diffId)) {
        hash.update(chunk)
        yield chunk
      }
    } catch (error) {
      throw hasCode(error, 'tool-failed') ? damaged(messageOf(error), error) : error
    }
    const digest = `sha256:${hash.digest('hex')}`
    if (digest !== diffId) throw damaged(`its digest is ${digest}`)
  }

  #stored(diffId: string): AsyncIterable<Uint8Array> {
    const blob = this.blobPath(diffId)
    return existsSync(blob)
      ? this.decompressed(createReadStream(blob, { highWaterMark: READ_BYTES }))
      : this.trees.joinLayer(this.directory(diffId), this.#partsPath(diffId))
  }

  /** Decompresses an upload as it does layers. */
  decompressed(stream: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
    return decompress(stream, this.#kernel.processes)
  }

  /** Stores a layer. Its JSON file is written last and marks it as complete. */
  async #keep({ diffId, work, ...sizes }: UnpackedLayer, contents: string, origin?: LayerBlob): Promise<Layer> {
    const layer = {
      diffId,
      sizeBytes: sizes.fileBytes,
      tarBytes: sizes.tarBytes,
      ...(origin === undefined ? {} : { blob: origin }),
    }
    await this.remove(diffId)
    const isWhole = existsSync(join(work, 'blob'))
    await rename(join(work, isWhole ? 'blob' : 'parts'), isWhole ? this.blobPath(diffId) : this.#partsPath(diffId))
    await rename(contents, this.directory(diffId))
    // Not synced here: ImageStore syncs all layers before it adds their image.
    await this.#write(layer, false)
    return layer
  }

  async #write(layer: Layer, sync: boolean): Promise<void> {
    await writeDurably(`${this.directory(layer.diffId)}.json`, JSON.stringify(layer), { sync })
  }

  /**
   * @param source gets the folder of this work
   * @param options `isKept`: the source keeps the tar as it came. `contents`: files that are in place already.
   * `isFiles`: it has no whiteouts. `finish`: runs after the source has ended
   */
  async #unpack(
    source: (work: string) => AsyncIterable<Uint8Array> | FollowedTar | Promise<AsyncIterable<Uint8Array>>,
    options: {
      readonly signal?: AbortSignal | undefined
      readonly isKept?: boolean
      readonly contents?: string
      readonly isFiles?: boolean
      readonly finish?: (work: string) => Promise<void>
    },
  ): Promise<UnpackedLayer> {
    const work = await this.temporaryDirectory()
    const dispose = (): Promise<void> => this.#removeTree(work)
    try {
      const contents = options.contents ?? join(work, 'contents')
      if (options.contents === undefined) await mkdir(contents, { mode: 0o755 })
      const { digest, ...sizes } = await this.trees.unpackLayer(await source(work), contents, {
        kind: options.contents !== undefined ? 'layer-in-place' : options.isFiles === true ? 'layer-of-files' : 'layer',
        kept: options.isKept === true ? undefined : { parts: join(work, 'parts'), whole: join(work, 'blob') },
        entriesMax: this.#limits.entriesMax,
        signal: options.signal,
      })
      await options.finish?.(work)
      return { diffId: `sha256:${digest}`, ...sizes, work, [Symbol.asyncDispose]: dispose }
    } catch (error) {
      await dispose()
      options.signal?.throwIfAborted()
      if (isDiskFull(error)) throw diskFull(work, error)
      throw hasCode(error, 'malformed-image') || hasCode(error, 'disk-full')
        ? error
        : malformedImage(messageOf(error), error)
    }
  }

  /** Removes a tree, also one deeper than the longest path. */
  async #removeTree(path: string): Promise<void> {
    try {
      await this.trees.remove(path)
    } catch {
      // Leftovers of rm are removed at the next start.
      await this.#kernel.processes.run(['rm', '-rf', '--', path])
    }
  }
}

/** Passes a stream on while it is written to a new file, which is whole at the stream's end. */
async function* keeping(
  stream: AsyncIterable<Uint8Array>,
  path: string,
  written: { bytes: number },
): AsyncIterable<Uint8Array> {
  const file = await open(path, 'wx')
  // One chunk is written while its reader works on it.
  let writing = Promise.resolve()
  try {
    for await (const chunk of stream) {
      await writing
      written.bytes += chunk.length
      writing = writeAll(file, chunk)
      writing.catch(() => undefined)
      yield chunk
    }
    await writing
  } finally {
    await writing.catch(() => undefined)
    await file.close()
  }
}

/** Refuses a tar that is far larger than its compressed form: so far, where that is still arriving. */
async function* bounded(
  tar: AsyncIterable<Uint8Array>,
  packed: { readonly bytes: number },
  { unpackedBytesFree, ratioMax }: LayerLimits,
): AsyncIterable<Uint8Array> {
  let bytes = 0
  for await (const chunk of tar) {
    bytes += chunk.length
    const bytesMax = Math.max(unpackedBytesFree, packed.bytes * ratioMax)
    if (bytes > bytesMax) throw malformedImage(`a layer of ${packed.bytes} bytes unpacks to more than ${bytesMax}`)
    yield chunk
  }
}

/** Validates a digest here, since it becomes part of a path. */
function hexOf(digest: string): string {
  const hex = /^sha256:([0-9a-f]{64})$/.exec(digest)?.[1]
  if (hex === undefined) throw malformedImage(`${JSON.stringify(digest.slice(0, 80))} is no digest`)
  return hex
}

async function readHead(path: string): Promise<Buffer> {
  const file = await open(path, 'r')
  try {
    return await headOf(file)
  } finally {
    await file.close()
  }
}

async function headOf(file: FileHandle): Promise<Buffer> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(MAGIC_BYTES), 0, MAGIC_BYTES, 0)
  return buffer.subarray(0, bytesRead)
}
