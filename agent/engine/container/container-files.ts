import { existsSync } from 'node:fs'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { rootOf, type IdMapping } from '../../kernel/id-mapping.ts'
import type { Kernel } from '../../kernel/kernel.ts'
import type { PathStat } from '../engine.ts'
import { ConfinedRoot, type ConfinedMount, type PinnedFile } from '../files/confined-root.ts'
import { absolutePath, baseName, goFileMode } from '../files/container-paths.ts'
import type { Change } from '../files/overlay-changes.ts'
import type { FileTrees } from '../files/file-trees.ts'
import { decompressed } from '../files/decompress.ts'
import { makeDirectoryInRoot } from '../runtime/path-in-root.ts'
import { lookUpUser } from '../runtime/user-lookup.ts'
import type { Snapshotter } from '../snapshot/snapshotter.ts'
import type { LocalVolumes } from '../volume/local-volumes.ts'
import { openSubpath } from '../volume/volume-subpath.ts'
import type { BindSources } from './create/bind-sources.ts'
import type { Container } from './record/container.ts'
import { isUp } from './record/container-record.ts'
import type { ContainerRoots } from './run/container-roots.ts'
import type { ContainerTable } from './record/container-table.ts'
import { liveMounts } from './run/live-mounts.ts'
import { ACCOUNTS_BYTES_MAX } from './run/start-plan.ts'

/** Limit for reading the rest of a refused request, as in Go's HTTP server. */
const DRAIN_BYTES_MAX = 256 * 1024
const OWN_FILES: readonly string[] = ['hosts', 'hostname', 'resolv.conf']

export interface ContainerFilesOptions {
  readonly table: ContainerTable
  readonly roots: ContainerRoots
  readonly volumes: LocalVolumes
  readonly snapshotter: Snapshotter
  readonly kernel: Pick<Kernel, 'processes'>
  readonly trees: FileTrees
  readonly binds: BindSources
}

/** A container's file system as `docker cp` sees it: root, volumes and binds, whether it runs or not. */
interface View extends AsyncDisposable {
  readonly root: ConfinedRoot
}

/**
 * Copies files into and out of containers, and lists their changes. Symbolic links in a container cannot lead out of it
 * (D-276).
 */
export class ContainerFiles {
  readonly #options: ContainerFilesOptions
  #views = 0

  constructor(options: ContainerFilesOptions) {
    this.#options = options
  }

  async stat(container: Container, ref: string, path: string): Promise<PathStat> {
    const wanted = absolutePath(path)
    await using view = await this.#open(container)
    await using file = await find(view, wanted, false, ref, path)
    return await statOf(view, file, wanted)
  }

  async read(
    container: Container,
    ref: string,
    path: string,
  ): Promise<{ readonly stat: PathStat; readonly stream: Readable }> {
    const wanted = absolutePath(path)
    const view = await this.#open(container)
    try {
      const file = await find(view, wanted, false, ref, path)
      const stat = await statOf(view, file, wanted)
      const stream = this.#options.trees.pack(file, { root: view.root, name: baseName(wanted) })
      stream.once('close', () => {
        disposeAll([view]).catch(() => undefined)
      })
      return { stat, stream }
    } catch (error) {
      await view[Symbol.asyncDispose]()
      throw error
    }
  }

  async write(
    container: Container,
    ref: string,
    path: string,
    tar: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly copyUidGid: boolean },
  ): Promise<void> {
    try {
      await this.#write(container, { ref, path }, tar, options)
    } catch (error) {
      await drain(tar)
      throw error
    }
  }

  async #write(
    container: Container,
    { ref, path }: { readonly ref: string; readonly path: string },
    tar: Readable,
    options: { readonly noOverwriteDirNonDir: boolean; readonly copyUidGid: boolean },
  ): Promise<void> {
    const wanted = absolutePath(path)
    await using view = await this.#open(container)
    await using directory = await find(view, wanted, true, ref, path)
    if (!directory.stat.isDirectory())
      throw new ShoalError('invalid-argument', 'not-a-directory', 'extraction point is not a directory')
    if (!directory.writable) {
      const onRoot = container.record.mounts.every(
        mount => directory.name !== mount.Destination && !directory.name.startsWith(`${mount.Destination}/`),
      )
      throw new ShoalError(
        'permission-denied',
        'read-only-mount',
        onRoot ? 'container rootfs is marked read-only' : 'mounted volume is marked read-only',
      )
    }
    const owner =
      options.copyUidGid && (container.record.config.User ?? '') !== ''
        ? await userOf(view.root, container.record.config.User ?? '')
        : undefined
    await this.#options.trees.unpack(await decompressed(tar, this.#options.kernel.processes), directory, {
      root: view.root,
      noOverwriteDirNonDir: options.noOverwriteDirNonDir,
      owner,
    })
  }

  /** Exports the root file system without volumes and binds. */
  async export(container: Container): Promise<Readable> {
    const borrowed = await this.#borrow(container)
    const root = await ConfinedRoot.open(borrowed.root, { writable: false, ids: this.#ids(container) })
    const stream = this.#options.trees.pack(await root.find('/', { follow: true }), { root, name: '' })
    stream.once('close', () => {
      disposeAll([root, borrowed]).catch(() => undefined)
    })
    return stream
  }

  async changes(container: Container): Promise<readonly Change[]> {
    const { roots, trees } = this.#options
    await using upper = await this.#upper(container)
    return await trees.changes(upper, roots.layers(container))
  }

  /** The container's changes as an image layer; undefined when there are none. */
  async layer(container: Container): Promise<Readable | undefined> {
    if ((await this.changes(container)).length === 0) return undefined
    const upper = await this.#upper(container)
    const stream = this.#options.trees.pack(await upper.find('/', { follow: true }), {
      root: upper,
      name: '',
      selection: 'layer-without-mount-points',
    })
    stream.once('close', () => {
      disposeAll([upper]).catch(() => undefined)
    })
    return stream
  }

  async #upper(container: Container): Promise<ConfinedRoot> {
    const directory = this.#options.snapshotter.changesDirectory(container.id)
    if (directory === undefined)
      throw new ShoalError(
        'not-implemented',
        'no-changes',
        `the storage driver ${this.#options.snapshotter.driver} does not keep what a container changes; use overlay`,
      )
    return ConfinedRoot.open(directory, { writable: false })
  }

  /**
   * Holds the lock only until the root file system is mounted, so that a slow copy does not block a start, stop or
   * removal.
   */
  #borrow(container: Container): Promise<{ readonly root: string } & AsyncDisposable> {
    return container.lock.run(async () => {
      if (this.#options.table.find(container.id) !== container)
        throw new ShoalError('not-found', 'no-such-container', `No such container: ${container.id}`)
      return this.#options.roots.borrow(container)
    })
  }

  /** Id mapping of the root file system: of the current run, or of the next one if the container is down. */
  #ids(container: Container): IdMapping | undefined {
    return isUp(container.state) ? container.record.ids : this.#options.roots.mapped(container.record)?.ids
  }

  async #open(container: Container): Promise<View> {
    const undo: AsyncDisposable[] = []
    try {
      const borrowed = await this.#borrow(container)
      undo.push(borrowed)
      const ids = this.#ids(container)
      const mounts = [...this.#ownFiles(container), ...(await liveMounts(container, ids, undo))]
      for (const mount of container.record.mounts) {
        if (mount.Type === 'tmpfs' || mount.Type === 'image') continue
        // Before the first start no process runs in the root, and parent directories of mount points may be missing.
        if (container.state.status === 'created')
          await makeDirectoryInRoot(
            borrowed.root,
            join(mount.Destination, '..'),
            ids === undefined ? undefined : rootOf(ids),
          )
        const source =
          mount.Type === 'volume' && mount.Name !== undefined
            ? await this.#volume(mount.Name, mount.subpath, undo)
            : await this.#options.binds.reachable(mount)
        // The engine's own folders store the container's unmapped owners; other folders store the host's.
        mounts.push({
          destination: mount.Destination,
          source,
          writable: mount.RW,
          ids: this.#options.roots.mapped(container.record)?.view(source) === source ? ids : undefined,
        })
      }
      const root = await ConfinedRoot.open(borrowed.root, {
        writable: container.record.hostConfig.ReadonlyRootfs !== true,
        mounts,
        ids,
      })
      undo.push(root)
      return { root, [Symbol.asyncDispose]: () => disposeAll([...undo].reverse()) }
    } catch (error) {
      await disposeAll([...undo].reverse())
      throw error
    }
  }

  async #volume(name: string, subpath: string | undefined, undo: AsyncDisposable[]): Promise<string> {
    const { volumes } = this.#options
    const user = `files-${++this.#views}`
    const data = await volumes.acquire(name, user)
    undo.push({
      [Symbol.asyncDispose]: async () => {
        await volumes.release(name, user)
      },
    })
    if (subpath === undefined) return data
    const part = await openSubpath(data, subpath)
    undo.push(part)
    return part.path
  }

  *#ownFiles(container: Container): Iterable<ConfinedMount> {
    const directory = this.#options.table.directory(container.id)
    for (const name of OWN_FILES)
      if (existsSync(join(directory, name)))
        yield { destination: `/etc/${name}`, source: join(directory, name), writable: true }
  }
}

async function find(view: View, wanted: string, follow: boolean, ref: string, path: string): Promise<PinnedFile> {
  try {
    return await view.root.find(wanted, { follow })
  } catch (error) {
    const code = (error as NodeJS.ErrnoException).code
    if (code === 'ENOTDIR')
      throw new ShoalError(
        'invalid-argument',
        'not-a-directory',
        `${path} in container ${ref} leads through a file: not a directory`,
        { cause: error },
      )
    if (code !== 'ENOENT' && code !== 'ENAMETOOLONG') throw error
    throw new ShoalError('not-found', 'no-such-path', `Could not find the file ${path} in container ${ref}`, {
      cause: error,
    })
  }
}

export async function statOf(view: View, file: PinnedFile, wanted: string): Promise<PathStat> {
  const { stat } = file
  return {
    name: baseName(wanted),
    size: stat.size,
    mode: goFileMode(stat),
    mtime: stat.mtime.toISOString(),
    linkTarget: stat.isSymbolicLink() ? await targetOf(view, file) : '',
  }
}

/** The path a link resolves to, also when that file is missing. */
async function targetOf(view: View, link: PinnedFile): Promise<string> {
  try {
    await using target = await view.root.find(link.name, { follow: true })
    return target.name
  } catch {
    return absolutePath(link.linkText.startsWith('/') ? link.linkText : `${link.name}/../${link.linkText}`)
  }
}

async function userOf(root: ConfinedRoot, user: string): Promise<{ readonly uid: number; readonly gid: number }> {
  const [passwd, group] = await Promise.all([
    root.readText('/etc/passwd', ACCOUNTS_BYTES_MAX),
    root.readText('/etc/group', ACCOUNTS_BYTES_MAX),
  ])
  return lookUpUser(user, [], { passwd, group })
}

/**
 * Reads the rest of a refused upload, within a limit. Otherwise the client would fail to write before it reads the
 * error.
 */
export async function drain(tar: Readable): Promise<void> {
  let bytes = 0
  try {
    for await (const chunk of tar) {
      bytes += (chunk as Buffer).length
      if (bytes > DRAIN_BYTES_MAX) return
    }
  } catch {
    return // The client disconnected.
  }
}

/** Disposes all of them, even when one fails. */
async function disposeAll(owned: readonly AsyncDisposable[]): Promise<void> {
  const failures: unknown[] = []
  for (const one of owned) {
    try {
      await one[Symbol.asyncDispose]()
    } catch (error) {
      failures.push(error)
    }
  }
  if (failures.length > 0)
    throw new ShoalError(
      'internal',
      'cleanup-failed',
      `what was opened of a container could not be closed: ${failures.map(messageOf).join('; ')}`,
      { cause: failures[0] },
    )
}
