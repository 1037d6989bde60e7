import { lstat } from 'node:fs/promises'
import type { MappedFolders } from '../../engine/files/mapped-folders.ts'
import { resolveInRoot } from '../../engine/runtime/path-in-root.ts'
import { openDirectories, type BuildSession } from '../build-session.ts'
import { TAKES_ALL } from '../copy/copy-filter.ts'
import { copyTree } from '../copy/copy-tree.ts'
import { sourceChecksum } from '../copy/source-tree.ts'
import type { Input, Sources } from '../interpreter/operation.ts'
import { ownerOf } from './cache-folders.ts'
import { Cleanups } from './cleanups.ts'
import { badMount } from './mount-fields.ts'
import type { BindMount, CacheMount, FileOwner, RunMount } from './mount-option.ts'

/** A mount with files of the context, a stage or an image. */
export type SourceMount = BindMount | CacheMount

export function hasSource(mount: RunMount): mount is SourceMount {
  return mount.kind === 'bind' || (mount.kind === 'cache' && mount.from !== undefined)
}

export function inputOf({ from, source }: SourceMount): Input {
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

  /** A checksum of the mounted files only, not of the rest of their stage. @throws `bad-mount` */
  async checksum(mount: SourceMount): Promise<string> {
    const checksum = await sourceChecksum(this.#session, await this.#sources(mount.from), mount.source)
    if (checksum === undefined) throw notFound(mount)
    return checksum
  }

  /** Mounts a private view of the files, so that other steps never see what this one writes there. */
  async open(mount: SourceMount, cleanups: Cleanups, mapped?: MappedFolders): Promise<string> {
    const { directories } = await this.#sources(mount.from)
    return pathIn(cleanups.use(await openDirectories(this.#session, directories, mapped)).root, mount)
  }

  /**
   * Fills a new cache mount with its initial files, which its `from` and `source` name.
   * @returns the owner and mode of the source directory
   */
  async copy(mount: CacheMount, destination: string): Promise<FileOwner> {
    await using cleanups = new Cleanups()
    const source = await this.open(mount, cleanups)
    const owner = await ownerOf(source)
    if (owner === undefined || !(await lstat(source)).isDirectory())
      throw badMount(`${mount.source} is no directory in ${mount.from ?? ''}`)
    const { mounts } = this.#session.parts.kernel
    await copyTree(source, destination, { mounts, owner: undefined, mode: undefined, filter: TAKES_ALL })
    return owner
  }
}

async function pathIn(root: string, mount: SourceMount): Promise<string> {
  const path = await resolveInRoot(root, mount.source)
  if ((await lstat(path).catch(() => undefined)) !== undefined) return path
  throw notFound(mount)
}

function notFound({ source, from }: SourceMount): Error {
  return badMount(`"${source}": not found in ${from ?? 'the build context'}`)
}
