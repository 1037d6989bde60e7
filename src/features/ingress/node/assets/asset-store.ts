import { chmodSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { ShoalError } from '../../../../base/errors.ts'
import { replaceFileSync } from '../../../../system/replace-file.ts'
import { sha256Hex } from '../../../../system/sha256.ts'

export const FILE_BYTES_MAX = 16 * 2 ** 20
export const VERSION_BYTES_MAX = 64 * 2 ** 20
export const VERSION_FILES_MAX = 5_000
export const NODE_BYTES_MAX = 512 * 2 ** 20
/** The daemon has the lists of all versions in memory. */
export const NODE_ENTRIES_MAX = 100_000

const INDEX_FILE = 'index.json'
export const DIGEST = /^[\da-f]{64}$/

export interface AssetFile {
  readonly port: number
  /** As the task gets it, decoded. */
  readonly path: string
  /** Of the stored file, with its headers. */
  readonly digest: string
  readonly bytes: number
}

/** The assets of one version of a service. It is stored as JSON, and its id is the digest of that. */
export interface AssetVersion {
  readonly files: readonly AssetFile[]
  /** The names of files that the task has, but does not hand out to everybody. */
  readonly withheld: readonly string[]
}

export interface KeptVersion {
  readonly serviceId: string
  readonly id: string
  /** When its last task stopped; absent while it has one. */
  readonly retiredAtMs?: number | undefined
}

/**
 * A node's copies of assets, in one folder and named by their digests. HAProxy reads them there. Nothing is flushed,
 * since the files can be fetched again or done without.
 */
export class AssetStore {
  readonly folder: string
  readonly #versions = new Map<string, AssetVersion>()
  #kept: readonly KeptVersion[] = []

  constructor(folder: string) {
    this.folder = folder
    const read = (name: string): unknown => JSON.parse(readFileSync(join(folder, name), 'utf8'))
    for (const kept of orNothing(() => [...(read(INDEX_FILE) as readonly KeptVersion[])]) ?? []) {
      const version = orNothing(() => parseVersion(readFileSync(join(folder, kept.id)), kept.id))
      // A power failure may have cut files short.
      if (version?.files.every(file => this.hasFile(file)) !== true) continue
      this.#versions.set(kept.id, version)
      this.#kept = [...this.#kept, kept]
    }
  }

  /** Oldest first. */
  get kept(): readonly KeptVersion[] {
    return this.#kept
  }

  version(id: string): AssetVersion | undefined {
    return this.#versions.get(id)
  }

  hasFile({ digest, bytes }: Pick<AssetFile, 'digest' | 'bytes'>): boolean {
    return statSync(join(this.folder, digest), { throwIfNoEntry: false })?.size === bytes
  }

  /** Creates the folder, which HAProxy needs for its start. The data root keeps other users out of it. */
  createFolder(): void {
    if (mkdirSync(this.folder, { recursive: true }) !== undefined) chmodSync(this.folder, 0o755)
  }

  putFile(content: Buffer): Pick<AssetFile, 'digest' | 'bytes'> {
    const file = { digest: sha256Hex(content), bytes: content.length }
    if (this.hasFile(file)) return file
    this.createFolder()
    const path = join(this.folder, file.digest)
    replaceFileSync(path, content, { sync: false })
    chmodSync(path, 0o644)
    return file
  }

  /** Adds a version whose files are stored. @returns its id */
  add(serviceId: string, version: AssetVersion, retiredAtMs: number): string {
    const { digest: id } = this.putFile(Buffer.from(JSON.stringify(version)))
    if (!this.#versions.has(id)) this.#versions.set(id, version)
    if (!this.#kept.some(each => each.serviceId === serviceId && each.id === id))
      this.replace([...this.#kept, { serviceId, id, retiredAtMs }])
    return id
  }

  /** Changes the list of versions. The files of dropped ones stay until removeUnused(). */
  replace(kept: readonly KeptVersion[]): void {
    this.#kept = kept
    const ids = new Set(kept.map(({ id }) => id))
    for (const id of this.#versions.keys()) if (!ids.has(id)) this.#versions.delete(id)
    this.createFolder()
    replaceFileSync(join(this.folder, INDEX_FILE), JSON.stringify(kept), { sync: false })
  }

  /** Call it only while no version is being added. */
  removeUnused(): void {
    if (!existsSync(this.folder)) return
    const used = new Set([...this.#versions].flatMap(([id, { files }]) => [id, ...files.map(({ digest }) => digest)]))
    for (const name of readdirSync(this.folder))
      if (name !== INDEX_FILE && !used.has(name)) rmSync(join(this.folder, name), { force: true })
  }
}

/** Reads a version from disk or from another node. @throws if it is damaged, or exceeds a limit */
export function parseVersion(json: Buffer, id: string): AssetVersion {
  const { files, withheld } = JSON.parse(json.toString()) as AssetVersion
  const isFile = ({ path, digest, bytes }: AssetFile): boolean =>
    typeof path === 'string' && DIGEST.test(digest) && bytes > 0 && bytes <= 2 * FILE_BYTES_MAX
  const isSound =
    sha256Hex(json) === id &&
    Math.max(files.length, withheld.length) <= VERSION_FILES_MAX &&
    files.every(isFile) &&
    files.reduce((sum, { bytes }) => sum + bytes, 0) <= 2 * VERSION_BYTES_MAX
  if (!isSound) throw new ShoalError('internal', 'http-proxy-failed', `the list of assets ${id} is damaged`)
  return { files, withheld: [...withheld] }
}

function orNothing<T>(read: () => T): T | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
