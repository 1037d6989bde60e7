import { opendir } from 'node:fs/promises'
import { join } from 'node:path'
import { Readable } from 'node:stream'
import { lendsBody, type ChunkSender } from '../../../src/base/descriptors.ts'
import { ShoalError } from '../../../src/base/errors.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { diskFull } from '../../disk/durable-file.ts'
import { removeSmall, removeTree } from '../../disk/remove-tree.ts'
import { malformedImage } from '../image/malformed-image.ts'
import { diskUsage, smallUsage } from '../snapshot/disk-usage.ts'
import type { ConfinedRoot, PinnedFile } from './confined-root.ts'
import { nameOfLatin1, pathOf } from './file-name.ts'
import {
  graftArguments,
  layerArguments,
  layerSelection,
  packArguments,
  pathForHelper,
  unpackArguments,
  type Graft,
  type KeptTar,
  type LayerKind,
  type PackTreeOptions,
} from './pack-arguments.ts'
import { peekStream } from './peek-stream.ts'
import { overlayChanges, type Change } from './overlay-changes.ts'
import { packTree } from './pack-tree.ts'
import type { FollowedTar, ListedFile, TreePrograms, UnpackReport } from './tree-programs.ts'
import { refusal, unpackError } from './unpack-errors.ts'
import { unpackTar, type UnpackOptions } from './unpack-tar.ts'

type TreeMounts = Pick<KernelMounts, 'attribute' | 'setAttribute' | 'makeNode'>

/**
 * An upload up to this size is read by the daemon. For a larger one the native helper may take over the client's
 * connection, which then cannot be reused.
 */
export const SMALL_ARCHIVE_BYTES = 1 << 16
/** A smaller file is packed in this process: the helper would take longer to start. */
const SMALL_FILE_BYTES = 1 << 22
/** Smaller trees are handled in this process: the helper would take longer to start. */
const SMALL_TREE_ENTRIES = 30

/**
 * Packs, unpacks, compares and measures whole file trees, for copies, commits, exports, builds and images. Uses the
 * native helper programs if available, since calls through libuv's thread pool take 20 times as much CPU time.
 */
export class FileTrees {
  readonly #mounts: TreeMounts
  readonly #programs: TreePrograms | undefined
  readonly #smallTreeEntries: number
  /** The helper's arguments for each stream from pack(), so that an unread one can be piped helper to helper. */
  readonly #packing = new WeakMap<object, readonly string[]>()

  constructor(mounts: TreeMounts, programs?: TreePrograms, smallTreeEntries = SMALL_TREE_ENTRIES) {
    this.#mounts = mounts
    this.#programs = programs
    this.#smallTreeEntries = smallTreeEntries
  }

  /** Like packTree(): a tar of `start` and everything below it. Takes ownership of `start`. */
  pack(start: PinnedFile, options: PackTreeOptions): Readable {
    const { root, name, selection = 'all' } = options
    const programs = this.#programs
    const isWorthHelper = start.stat.isDirectory() || (start.stat.isFile() && start.stat.size > SMALL_FILE_BYTES)
    const argv = programs === undefined || !isWorthHelper ? undefined : packArguments(start, options)
    if (programs === undefined || argv === undefined)
      return packTree(start, { root, mounts: this.#mounts, name, ...layerSelection(selection, this.#mounts) })
    return this.#packed(programs, argv).once('close', () => {
      start[Symbol.asyncDispose]().catch(() => undefined)
    })
  }

  /** A tar of a directory with the entries of `graft.source` added. Use it only if isLarge(graft.source). */
  packGrafted(directory: string, graft: Graft): Readable {
    return this.#packed(this.#requirePrograms(), graftArguments(directory, graft))
  }

  /** Like unpackTar(), but uses the helper at any size: it is confined, and reads pax records byte for byte. */
  async unpack(
    tar: AsyncIterable<Uint8Array>,
    directory: PinnedFile,
    options: Omit<UnpackOptions, 'mounts'>,
  ): Promise<void> {
    const programs = this.#programs
    const argv = programs === undefined ? undefined : unpackArguments(directory, options)
    if (programs === undefined || argv === undefined)
      return unpackTar(tar, directory, { ...options, mounts: this.#mounts })
    if (this.isPacked(tar)) {
      await this.#pipe(programs, argv, tar)
      return
    }
    const { source } = await peekStream(tar, SMALL_ARCHIVE_BYTES)
    await programs.unpack(argv, source).catch((error: unknown) => {
      // The source may fail too, as a damaged gzip stream does.
      throw unpackError(error)
    })
  }

  /**
   * Like unpack(), but lets the helper read the upload directly from the client's connection. The tar may lack its
   * final padding.
   * @param limit the archive's maximum length, and the error for exceeding it
   * @returns undefined once unpacked, or the untouched archive if the connection cannot be handed over
   */
  async unpackUpload(
    upload: AsyncIterable<Uint8Array>,
    directory: PinnedFile,
    options: Omit<UnpackOptions, 'mounts'>,
    limit: { readonly bytes: number; readonly error: () => ShoalError },
  ): Promise<AsyncIterable<Uint8Array> | undefined> {
    const argv = unpackArguments(directory, options, limit.bytes)
    if (this.#programs === undefined || argv === undefined || !lendsBody(upload)) return upload
    const { source } = await peekStream(upload, SMALL_ARCHIVE_BYTES)
    const lent = lendsBody(source) ? source.lend() : undefined
    if (lent === undefined) return source
    await this.#programs.unpackLent(argv, lent, {
      refusal: (kind, text) => (kind === 'too-large' ? limit.error() : refusal(kind, text)),
    })
    return undefined
  }

  /** Whether `tar` is an unread stream from pack(), which can be unpacked without passing through this process. */
  isPacked(tar: AsyncIterable<Uint8Array>): boolean {
    return this.#packing.has(tar) && !(tar as Readable).readableDidRead
  }

  /**
   * Unpacks a layer into the empty directory `contents`, in the format of overlayfs. A FollowedTar is a file that may
   * still grow.
   * @param options `kept` is where the tar is saved; by default it is not
   * @throws `malformed-image`, `disk-full`
   */
  async unpackLayer(
    tar: AsyncIterable<Uint8Array> | FollowedTar,
    contents: string,
    options: {
      readonly kind?: LayerKind
      readonly kept?: KeptTar | undefined
      readonly entriesMax: number
      readonly signal?: AbortSignal | undefined
    },
  ): Promise<UnpackReport> {
    const programs = this.#requirePrograms()
    const argv = layerArguments(options.kind ?? 'layer', contents, options.kept, options.entriesMax)
    const more = {
      signal: options.signal,
      refusal: (kind: string, text: string) =>
        kind === 'disk-full'
          ? diskFull(text)
          : malformedImage(kind === 'outside' ? `${text} leads out of the layer` : text),
    }
    if ('lengths' in tar) return programs.unpackFile(argv, tar, more)
    return this.isPacked(tar) ? this.#pipe(programs, argv, tar, more) : programs.unpack(argv, tar, more)
  }

  /** Reassembles a layer's tar from its unpacked files and its parts file. */
  joinLayer(contents: string, parts: string): AsyncIterable<Uint8Array> {
    return this.#programs?.output('--join', contents, parts) ?? Readable.from([])
  }

  #requirePrograms(): TreePrograms {
    if (this.#programs !== undefined) return this.#programs
    throw new ShoalError(
      'failed-precondition',
      'spawn-failed',
      'layers are unpacked by shoal-monitor, which is missing',
    )
  }

  #packed(programs: TreePrograms, argv: readonly string[]): Readable {
    const output = programs.output('--pack', ...argv)
    const tar = output instanceof Readable ? output : Readable.from(output, { objectMode: false })
    this.#packing.set(tar, ['--pack', ...argv])
    return Object.assign(tar, {
      sendChunks: (fd, signal) => (this.isPacked(tar) ? programs.packTo(fd, argv, signal) : undefined),
    } satisfies ChunkSender)
  }

  async #pipe(
    programs: TreePrograms,
    argv: readonly string[],
    tar: AsyncIterable<Uint8Array>,
    more: Parameters<TreePrograms['unpack']>[2] = {},
  ): Promise<UnpackReport> {
    try {
      return await programs.unpack(argv, this.#packing.get(tar) ?? [], more)
    } finally {
      ;(tar as Readable).destroy()
    }
  }

  /** Lists the changes in an overlay's upper directory, like overlayChanges(). Large trees use the helper. */
  async changes(upper: ConfinedRoot, layers: readonly string[]): Promise<readonly Change[]> {
    return this.#walk(
      onEntry => overlayChanges(upper, layers, this.#mounts, onEntry),
      ['--changes', pathForHelper(upper.place.path), ...[...layers].reverse()],
      readChanges,
    )
  }

  /** As diskUsage(): bytes of the files below a directory. */
  async usage(directory: string): Promise<number> {
    const bytes = smallUsage(directory, this.#smallTreeEntries)
    if (bytes !== undefined) return bytes
    if (this.#programs === undefined) return diskUsage(directory)
    return Number(await this.#outputOf(this.#programs, '--usage', directory))
  }

  /** Removes a tree, even one deeper than PATH_MAX. A missing tree is not an error. */
  async remove(path: string): Promise<void> {
    if (removeSmall(path)) return
    const isSmall = await this.#walk(
      async onEntry => {
        await countEntries(path, onEntry)
        return true
      },
      ['--remove', path],
      () => false,
    )
    if (isSmall) await removeTree(path)
  }

  /** Whether a directory has so many entries that pack() and unpack() copy it faster than calls for each file. */
  async isLarge(directory: string): Promise<boolean> {
    if (this.#programs === undefined) return false
    const tooMany = new Error()
    let entries = 0
    try {
      await countEntries(directory, () => {
        if (++entries > this.#smallTreeEntries) throw tooMany
      })
      return false
    } catch (error) {
      if (error !== tooMany) throw error
      return true
    }
  }

  /** Lists a directory tree with the helper, in batches. Undefined if the caller should walk the tree itself. */
  async list(directory: string): Promise<AsyncIterable<readonly ListedFile[]> | undefined> {
    const isUtf8Path = typeof pathOf(directory) === 'string'
    return isUtf8Path && (await this.isLarge(directory)) ? this.#programs?.list(directory) : undefined
  }

  /** Starts a read-only walk in this process, and switches to the helper if the tree turns out to be large. */
  async #walk<T>(
    walkInProcess: (onEntry: () => void) => Promise<T>,
    argv: readonly string[],
    read: (output: Buffer) => T,
  ): Promise<T> {
    if (this.#programs === undefined) return walkInProcess(() => undefined)
    const tooMany = new Error()
    let entries = 0
    try {
      return await walkInProcess(() => {
        if (++entries > this.#smallTreeEntries) throw tooMany
      })
    } catch (error) {
      if (error !== tooMany) throw error
    }
    return read(await this.#outputOf(this.#programs, ...argv))
  }

  async #outputOf(programs: TreePrograms, ...argv: readonly string[]): Promise<Buffer> {
    const output: Uint8Array[] = []
    for await (const piece of programs.output(...argv)) output.push(piece)
    return Buffer.concat(output)
  }
}

async function countEntries(directory: string, onEntry: () => void): Promise<void> {
  const directories: string[] = []
  // Stream the entries: `onEntry` throws long before a huge directory has been listed.
  for await (const entry of await opendir(pathOf(directory), { encoding: 'latin1' }).catch(() => [])) {
    onEntry()
    if (entry.isDirectory()) directories.push(nameOfLatin1(entry.name))
  }
  for (const name of directories) await countEntries(join(directory, name), onEntry)
}

const KINDS = { A: 'added', C: 'modified', D: 'deleted' } as const

/** Parses NUL-terminated records such as "A/path". */
function readChanges(output: Buffer): readonly Change[] {
  return output
    .toString('latin1')
    .split('\0')
    .slice(0, -1)
    .map(line => ({ kind: KINDS[line.charAt(0) as keyof typeof KINDS], path: nameOfLatin1(line.slice(1)) }))
}
