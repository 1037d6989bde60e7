import { constants, createReadStream, lstatSync, readFileSync, readlinkSync, type Stats } from 'node:fs'
import type { KnownFiles } from '../../../src/api/engine/build-request.ts'
import { createSha256, sha256Hex } from '../../../src/system/sha256.ts'
import { nameOf, namesIn, pathOf } from '../../engine/files/file-name.ts'
import type { FileTrees } from '../../engine/files/file-trees.ts'
import { KEPT_ATTRIBUTE } from '../../engine/files/pack-tree.ts'
import type { KernelMounts } from '../../kernel/kernel.ts'
import { carriedAttributes, type Attributes } from './carried-attributes.ts'
import { TAKES_ALL, type CopyFilter } from './copy-filter.ts'
import { FILE_BYTES, TimeSlicer } from './time-slicer.ts'

/** Files up to this size are read in one piece. */
const SMALL_BYTES = 1 << 18
const READ_BYTES = 1 << 18
const TEXT_LENGTH = 1 << 16
/** What an entry of an index counts in a turn. */
const KNOWN_BYTES = 1 << 10
/** Begins every checksum. Images of versions that covered less have other ones in their history. */
const VERSION = 'tree 2\n'

/** All that a copy carries of a file, but its times. */
interface TreeEntry {
  /** Below the start of the walk; '' for that itself. */
  readonly path: string
  /** Type and permissions. */
  readonly mode: number
  /** SHA-256 of a regular file, target of a link, number of a device; '' for a directory. */
  readonly content: string
  /** "UID:GID"; root's by default. */
  readonly owner?: string
  readonly attributes?: Attributes | undefined
  /** Of a hard link: what tells the first name of the file. */
  readonly linkedTo?: string | number | undefined
}

export interface ChecksumOptions {
  readonly mounts: Pick<KernelMounts, 'attributes'>
  readonly signal?: AbortSignal
  /** Files that are known without reading them. */
  readonly index?: KnownFiles | undefined
  /** Reads large directories of small files several times faster. */
  readonly trees?: Pick<FileTrees, 'list'>
  /** For large files that are not in the index; contentChecksum() by default. */
  readonly checksumOf?: ((path: string, sizeBytes: number) => Promise<string>) | undefined
}

/** Checksum of files and directories for the build cache. */
export class TreeChecksum {
  readonly #options: ChecksumOptions
  readonly #hash = createSha256()
  readonly #slicer: TimeSlicer
  /** Collected, since each call of the hash costs more than a line. */
  #text = VERSION
  #lines = 0
  #filter = TAKES_ALL
  /** Directories that count only if something below them does. */
  #pending: TreeEntry[] = []
  /** Files with several names: inode -> line of the first. */
  readonly #linked = new Map<number, number>()
  #fitsTar = true

  constructor(options: ChecksumOptions) {
    this.#options = options
    this.#slicer = new TimeSlicer(options.signal)
  }

  /** Whether a tar would carry everything so far: it has no sockets, and no attributes but capabilities of files. */
  get fitsTar(): boolean {
    return this.#fitsTar
  }

  digest(): string {
    return this.#hash.update(this.#text).digest('hex')
  }

  /** @param name what it is called in the destination; '' where that does not depend on the source */
  async add(path: string, name: string, filter: CopyFilter = TAKES_ALL): Promise<void> {
    this.#text += `${JSON.stringify(name)}\n`
    this.#filter = filter
    this.#pending = []
    this.#linked.clear()
    const known = this.#options.index?.walk(path)
    if (known === undefined) return this.#read(path, '')
    let start: number | undefined
    for (const file of known) {
      start ??= file.path === '' ? 0 : file.path.length + 1
      const entry = start === 0 ? file : { ...file, path: file.path.slice(start) }
      this.#note(entry, this.#takes(entry.path))
      if (this.#slicer.isOver(KNOWN_BYTES)) await this.#slicer.next()
    }
  }

  #takes(path: string): boolean {
    return path === '' || this.#filter.takes(path)
  }

  async #read(file: string, path: string): Promise<void> {
    if (this.#slicer.isOver()) await this.#slicer.next()
    const stat = lstatSync(pathOf(file))
    const isTaken = this.#takes(path)
    if (!isTaken && !stat.isDirectory()) return
    const isLinked = stat.isFile() && stat.nlink > 1
    const linkedTo = isLinked ? this.#linked.get(stat.ino) : undefined
    if (isLinked && linkedTo === undefined) this.#linked.set(stat.ino, this.#lines)
    const content = linkedTo === undefined ? await this.#contentOf(file, stat) : ''
    const attributes = carriedAttributes(this.#options.mounts, file)
    this.#note({ path, mode: stat.mode, content, owner: `${stat.uid}:${stat.gid}`, attributes, linkedTo }, isTaken)
    if (!stat.isDirectory() || (path !== '' && !this.#filter.enters(path))) return
    if (path === '' && this.#filter === TAKES_ALL && (await this.#readListed(file))) return
    for (const name of await namesIn(file)) await this.#read(`${file}/${name}`, path === '' ? name : `${path}/${name}`)
  }

  /** @returns false if the directory is still to be read */
  async #readListed(directory: string): Promise<boolean> {
    const batches = await this.#options.trees?.list(directory)
    for await (const files of batches ?? [])
      for (const file of files) {
        if (file.mode === 0) await this.#read(`${directory}/${file.path}`, file.path)
        else this.#note(file, true)
        if (this.#slicer.isOver(KNOWN_BYTES)) await this.#slicer.next()
      }
    return batches !== undefined
  }

  async #contentOf(file: string, stat: Stats): Promise<string> {
    if (stat.isDirectory()) return ''
    if (stat.isSymbolicLink()) return nameOf(readlinkSync(pathOf(file), { encoding: 'buffer' }))
    if (!stat.isFile()) return `${stat.rdev}`
    if (stat.size > SMALL_BYTES) return (this.#options.checksumOf ?? contentChecksum)(file, stat.size)
    if (stat.size > FILE_BYTES && this.#slicer.isOver(stat.size)) await this.#slicer.next()
    return sha256Hex(readFileSync(pathOf(file)))
  }

  #note(entry: TreeEntry, isTaken: boolean): void {
    if (this.#pending.length > 0) this.#pending = this.#pending.filter(({ path }) => entry.path.startsWith(`${path}/`))
    if (isTaken) {
      for (const above of this.#pending.splice(0)) this.#write(above)
      this.#write(entry)
    } else if ((entry.mode & constants.S_IFMT) === constants.S_IFDIR) this.#pending.push(entry)
  }

  #write({ path, mode, content, owner = '0:0', attributes, linkedTo }: TreeEntry): void {
    const type = mode & constants.S_IFMT
    if (type === constants.S_IFSOCK) this.#fitsTar = false
    this.#text += `${JSON.stringify(path)} ${mode.toString(8)} ${owner} ${JSON.stringify(content)}`
    if (linkedTo !== undefined) this.#text += ` ${JSON.stringify(linkedTo)}`
    for (const [name, value] of attributes ?? []) {
      if (name !== KEPT_ATTRIBUTE || type !== constants.S_IFREG) this.#fitsTar = false
      this.#text += ` ${JSON.stringify(name)}=${value.toString('hex')}`
    }
    this.#text += '\n'
    this.#lines++
    if (this.#text.length < TEXT_LENGTH) return
    this.#hash.update(this.#text)
    this.#text = ''
  }
}

/** SHA-256 of a file, in hex. */
export async function contentChecksum(path: string, sizeBytes: number): Promise<string> {
  const hash = createSha256()
  const highWaterMark = Math.max(1, Math.min(sizeBytes, READ_BYTES))
  for await (const chunk of createReadStream(pathOf(path), { highWaterMark })) hash.update(chunk as Buffer)
  return hash.digest('hex')
}
