import { renameSync } from 'node:fs'
import { dirname, join } from 'node:path'
import type { Readable } from 'node:stream'
import { ShoalError } from '../../../src/base/errors.ts'
import { syncDirectory } from '../../../src/system/replace-file.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import { drain, statOf } from '../container/container-files.ts'
import type { PathStat } from '../engine.ts'
import { ConfinedRoot, type PinnedFile } from '../files/confined-root.ts'
import { absolutePath, baseName } from '../files/container-paths.ts'
import { decompressed } from '../files/decompress.ts'
import type { FileTrees } from '../files/file-trees.ts'
import type { LocalVolumes } from './local-volumes.ts'

/** The top-level entry of an archive that fills a volume. It becomes the volume's root, with its owner and mode. */
const FILLED_ROOT = 'data'

interface Deps {
  readonly volumes: LocalVolumes
  readonly trees: FileTrees
  readonly kernel: Pick<Kernel, 'processes' | 'mounts'>
}

interface OpenVolume extends AsyncDisposable {
  readonly root: ConfinedRoot
  /** The volume's folder on the host. */
  readonly path: string
}

/** Copies files into and out of volumes without a container. Symbolic links in a volume cannot lead out of it. */
export class VolumeArchives {
  readonly #deps: Deps
  /** Counter for ids such as "archive-1", which an operation uses in place of a container id to hold a volume. */
  #lastUserNumber = 0

  constructor(deps: Deps) {
    this.#deps = deps
  }

  async stat(name: string, path: string): Promise<PathStat> {
    await using volume = await this.#open(name)
    await using file = await find(volume, name, path, false)
    return await statOf(volume, file, absolutePath(path))
  }

  async read(name: string, path: string): Promise<{ readonly stat: PathStat; readonly stream: Readable }> {
    const volume = await this.#open(name)
    try {
      const file = await find(volume, name, path, false)
      const stat = await statOf(volume, file, absolutePath(path))
      const top = file.name === '/' ? '.' : baseName(absolutePath(path))
      const stream = this.#deps.trees.pack(file, { root: volume.root, name: top })
      stream.once('close', () => void Promise.resolve(volume[Symbol.asyncDispose]()).catch(() => undefined))
      return { stat, stream }
    } catch (error) {
      await volume[Symbol.asyncDispose]()
      throw error
    }
  }

  /** Extracts an archive into a folder of the volume, with the owners that the archive has. */
  async write(name: string, path: string, tar: Readable): Promise<void> {
    const { trees, kernel } = this.#deps
    try {
      await using volume = await this.#open(name)
      await using folder = await find(volume, name, path, true)
      if (!folder.stat.isDirectory())
        throw new ShoalError('invalid-argument', 'not-a-directory', `${path} in volume ${name} is not a folder`)
      const options = { root: volume.root, noOverwriteDirNonDir: true, owner: undefined }
      await trees.unpack(await decompressed(tar, kernel.processes), folder, options)
      await kernel.mounts.sync(volume.path)
    } catch (error) {
      await drain(tar)
      throw error
    }
  }

  /**
   * Creates a volume with the content of an archive's folder `data`. The volume gets all of it or nothing, so that no
   * service starts on half a database.
   * @throws ShoalError `volume-not-empty` (conflict)
   */
  async fill(name: string, labels: Readonly<Record<string, string>>, tar: Readable): Promise<void> {
    const { volumes } = this.#deps
    // Stage in an anonymous volume whose owner is not a container, so that the daemon's next start removes it after a
    // crash.
    const owner = `fill-${++this.#lastUserNumber}`
    const { Name: staging = '' } = await volumes.create({}, owner)
    try {
      await this.write(staging, '/', tar)
      await using staged = await this.#open(staging)
      await using top = await find(staged, staging, FILLED_ROOT, false)
      if (!top.stat.isDirectory())
        throw new ShoalError('invalid-argument', 'not-a-directory', `the archive has no folder ${FILLED_ROOT}`)
      await volumes.create({ Name: name, Labels: { ...labels } })
      await using volume = await this.#open(name)
      replaceEmpty(name, join(staged.path, FILLED_ROOT), volume.path)
      await syncDirectory(dirname(volume.path))
    } finally {
      volumes.letGo(owner)
      await volumes.removeOwned(owner)
    }
  }

  withoutNewUsers<T>(name: string, work: (users: readonly string[]) => Promise<T>): Promise<T> {
    return this.#deps.volumes.withoutNewUsers(name, work)
  }

  async #open(name: string): Promise<OpenVolume> {
    const { volumes } = this.#deps
    const user = `archive-${++this.#lastUserNumber}`
    const path = await volumes.acquire(name, user)
    const release = async (): Promise<void> => void (await volumes.release(name, user))
    try {
      const root = await ConfinedRoot.open(path, { writable: true })
      return { root, path, [Symbol.asyncDispose]: () => root[Symbol.asyncDispose]().finally(release) }
    } catch (error) {
      await release()
      throw error
    }
  }
}

/** rename(2) replaces only an empty folder. */
function replaceEmpty(name: string, source: string, target: string): void {
  try {
    renameSync(source, target)
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'ENOTEMPTY') throw cause
    throw new ShoalError('conflict', 'volume-not-empty', `volume ${name} has files already`, { cause })
  }
}

async function find({ root }: OpenVolume, name: string, path: string, follow: boolean): Promise<PinnedFile> {
  try {
    return await root.find(absolutePath(path), { follow })
  } catch (cause) {
    if (!['ENOENT', 'ENOTDIR', 'ENAMETOOLONG'].includes((cause as NodeJS.ErrnoException).code ?? '')) throw cause
    throw new ShoalError('not-found', 'no-such-path', `volume ${name} has no file or folder ${path}`, { cause })
  }
}
