import { lstat } from 'node:fs/promises'
import type { MappedFolders } from '../../engine/files/mapped-folders.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openDirectories, type BuildSession } from '../build-session.ts'
import { TAKES_ALL } from '../copy/copy-filter.ts'
import { copyTree } from '../copy/copy-tree.ts'
import { treeChecksum } from '../copy/tree-checksum.ts'
import type { Input, SourceFiles, Sources } from '../interpreter/operation.ts'
import { ownerOf } from './cache-folders.ts'
import { Cleanups } from './cleanups.ts'
import { badMount } from './mount-fields.ts'
import type { BindMount, CacheMount, FileOwner, RunMount } from './mount-option.ts'

/** A mount with files of the context, a stage or an image. */
export type ReadingMount = BindMount | CacheMount

export function isReading(mount: RunMount): mount is ReadingMount {
  return mount.kind === 'bind' || (mount.kind === 'cache' && mount.from !== undefined)
}

export function inputOf({ from, source }: ReadingMount): Input {
  return { from, paths: [source] }
}

/** The files that the mounts of one step read. */
export class MountSources {
  readonly #session: BuildSession
  readonly #sources: Sources

  constructor(session: BuildSession, sources: Sources) {
    this.#session = session
    this.#sources = sources
  }

  /** Covers the contents of what is mounted, and nothing else of its stage. @throws `bad-mount` */
  async checksum(mount: ReadingMount): Promise<string> {
    const files = await this.#sources(mount.from)
    const [folder = ''] = files.directories
    if (files.key === undefined)
      return treeChecksum(await pathIn(folder, mount), '', () => false, { index: files.index, isWhole: true })
    return remembered(`${files.key} ${mount.source}`, () => this.#layersChecksum(files, mount))
  }

  /** Mounts the files apart from all other steps, which never see what this one writes there. */
  async open(mount: ReadingMount, undo: Cleanups, mapped?: MappedFolders): Promise<string> {
    const { directories } = await this.#sources(mount.from)
    return pathIn(undo.use(await openDirectories(this.#session, directories, mapped)).root, mount)
  }

  /** Copies the first contents of a cache. @returns the owner of their directory */
  async copy(mount: CacheMount, destination: string): Promise<FileOwner> {
    await using undo = new Cleanups()
    const source = await this.open(mount, undo)
    const owner = await ownerOf(source)
    if (owner === undefined || !(await lstat(source)).isDirectory())
      throw badMount(`${mount.source} is no directory in ${mount.from ?? ''}`)
    const { mounts } = this.#session.parts.kernel
    await copyTree(source, destination, { mounts, owner: undefined, mode: undefined, filter: TAKES_ALL })
    return owner
  }

  async #layersChecksum({ directories }: SourceFiles, mount: ReadingMount): Promise<string> {
    await using mounted = await openDirectories(this.#session, directories)
    return await treeChecksum(await pathIn(mounted.root, mount), '', () => false, {
      countsOwners: true,
      checksumOf: this.#session.layerChecksums.of(mounted.root, directories),
    })
  }
}

/** Limit on the checksums of stages and images that are kept. */
const REMEMBERED_MAX = 1000
/** By the key of the layers, which never change. Reading a whole toolchain at each build would take seconds. */
const checksums = new Map<string, string>()

async function remembered(key: string, compute: () => Promise<string>): Promise<string> {
  const checksum = checksums.get(key) ?? (await compute())
  if (checksums.size >= REMEMBERED_MAX) checksums.clear()
  checksums.set(key, checksum)
  return checksum
}

async function pathIn(root: string, { source, from }: ReadingMount): Promise<string> {
  const path = await resolveInRoot(root, source)
  if ((await lstat(path).catch(() => undefined)) !== undefined) return path
  throw badMount(`"${source}": not found in ${from ?? 'the build context'}`)
}
