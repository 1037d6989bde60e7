import { createReadStream, lstatSync } from 'node:fs'
import { dirname, join, relative } from 'node:path'
import { isDiskFull, messageOf } from '../../../src/base/errors.ts'
import { ConfinedRoot } from '../../engine/files/confined-root.ts'
import { decompress } from '../../engine/files/decompress.ts'
import { pathOf } from '../../engine/files/file-name.ts'
import { canGraft, type Graft } from '../../engine/files/pack-arguments.ts'
import type { Layer } from '../../engine/image/layer-store.ts'
import { resolveInOwnRoot } from '../../engine/runtime/path-in-root.ts'
import { openStep, type BuildSession } from '../build-session.ts'
import { copyFailed, type Copy } from './copy-failed.ts'
import { TAKES_ALL } from './copy-filter.ts'
import { ownerOf, ROOT, type Owner } from './copy-owner.ts'
import type { CopyItem, CopySource } from './copy-source.ts'
import { copyTimes, copyTree } from './copy-tree.ts'
import type { FileMode } from './file-mode.ts'
import { hasSameKinds } from './has-same-kinds.ts'
import { isArchive } from './is-archive.ts'
import { makeDirectories, type NewDirectories } from './make-directories.ts'
import { SharedFiles } from './shared-files.ts'
import { statOf, type SourceTree } from './source-tree.ts'

export interface CopyPlan {
  readonly copy: Copy
  readonly sources: readonly CopySource[]
  /** Absolute path; a trailing slash marks a directory. */
  readonly destination: string
  readonly mode: FileMode | undefined
  /** Where large files may be taken over from. */
  readonly shares: SourceTree | undefined
}

/** Copies the sources onto the layers. @returns the new layer; undefined when no file changed */
export async function copyStep(
  plan: CopyPlan,
  layers: readonly string[],
  session: BuildSession,
): Promise<Layer | undefined> {
  await using step = await openStep(session, layers)
  const isAlone = plan.sources.reduce((sum, { count }) => sum + count, 0) === 1
  // A later source could replace a file of an earlier one.
  const shared = isAlone ? await shareFiles(plan.shares, layers, session) : undefined
  const writer = new CopyWriter(plan, step.root, shared, session)
  for (const source of plan.sources)
    for await (const item of source.items()) {
      const graft = await writer.write(item, source.fitsTar, isAlone).catch((error: unknown) => {
        throw session.signal.aborted || isDiskFull(error) ? error : writeFailed(error, step.root, plan.copy)
      })
      if (graft !== undefined) return await step.keepWith(graft)
    }
  return await step.keep(shared)
}

/** Writes the items of one instruction into a root. */
class CopyWriter {
  readonly #plan: CopyPlan
  readonly #root: string
  readonly #shared: SharedFiles | undefined
  readonly #session: BuildSession
  readonly #chown: Owner | undefined
  /** Of copied files; undefined keeps theirs. */
  readonly #owner: Owner | undefined
  readonly #made: NewDirectories

  constructor(plan: CopyPlan, root: string, shared: SharedFiles | undefined, session: BuildSession) {
    const { chown, from, dialect } = plan.copy
    this.#plan = plan
    this.#root = root
    this.#shared = shared
    this.#session = session
    this.#chown = chown === undefined ? undefined : ownerOf(chown, root, dialect)
    const usual = dialect.copiesAsRoot ? ROOT : undefined
    this.#owner = this.#chown ?? (from === undefined ? usual : undefined)
    this.#made = { owner: this.#chown ?? usual, permissions: plan.mode?.octal }
  }

  /** @param isAlone no other item comes before or after it. @returns what is left to do for the layer's maker */
  async write(item: CopyItem, fitsTar: boolean, isAlone: boolean): Promise<Graft | undefined> {
    const { destination, mode, copy } = this.#plan
    const { parts, signal } = this.#session
    signal.throwIfAborted()
    let target = resolveInOwnRoot(this.#root, destination)
    if (item.unpacks && (await isArchive(item.path, parts.kernel.processes))) {
      await this.#unpack(item.path, target)
      return undefined
    }
    const found = statOf(target)
    if (item.isDirectory && found?.isDirectory() === false && !destination.endsWith('/'))
      throw copyFailed(`cannot copy to non-directory: ${target}`)
    const isInto = item.isDirectory || destination.endsWith('/') || found?.isDirectory() === true
    await makeDirectories(isInto ? target : dirname(target), this.#made)
    if (isInto && !item.isDirectory) target = join(target, item.name)
    const graft = isAlone ? this.#graftOf(item.path, target) : undefined
    if (fitsTar && (graft !== undefined || mode === undefined) && (await this.#isLargeTree(item, target))) {
      if (graft === undefined) await this.#copyAsArchive(item.path, target)
      // Also brings a directory of the image into the step's changes.
      await copyTimes(lstatSync(pathOf(item.path)), target)
      return graft
    }
    await copyTree(item.path, target, {
      mounts: parts.kernel.mounts,
      owner: this.#owner,
      mode,
      filter: item.filter,
      isAsArchive: copy.dialect.copiesByArchive,
      shared: this.#shared,
      signal,
    })
    return undefined
  }

  /** Whether the programs for archives give the same result, faster. They replace whatever is in the way. */
  async #isLargeTree({ path, isDirectory, filter }: CopyItem, target: string): Promise<boolean> {
    if (!isDirectory || filter !== TAKES_ALL) return false
    if (!(await this.#session.parts.store.layers.trees.isLarge(path))) return false
    return this.#plan.copy.dialect.copiesByArchive || hasSameKinds(path, target)
  }

  /**
   * One large directory, as in `COPY . .`, goes straight into its layer. Through the overlay each file costs more, and
   * is read a second time for the layer's digest.
   */
  #graftOf(source: string, target: string): Graft | undefined {
    const { mode } = this.#plan
    const graft = { destination: relative(this.#root, target), source, owner: this.#owner, mode: mode?.octal }
    return canGraft(graft) && (mode === undefined || mode.octal !== undefined) ? graft : undefined
  }

  async #copyAsArchive(source: string, target: string): Promise<void> {
    await using from = await ConfinedRoot.open(source, { writable: false })
    const { trees } = this.#session.parts.store.layers
    const tar = trees.pack(await from.find('/', { follow: true }), { root: from, name: '' })
    await this.#extract(tar, target, this.#owner)
  }

  /** Neither --chmod nor --exclude applies to an archive. */
  async #unpack(archive: string, target: string): Promise<void> {
    const { copiesAsRoot } = this.#plan.copy.dialect
    await makeDirectories(target, { owner: copiesAsRoot ? ROOT : this.#chown })
    const tar = decompress(createReadStream(pathOf(archive)), this.#session.parts.kernel.processes)
    await this.#extract(tar, target, copiesAsRoot ? undefined : this.#chown)
  }

  /** No link leads out of the target. */
  async #extract(tar: AsyncIterable<Uint8Array>, target: string, owner: Owner | undefined): Promise<void> {
    await using root = await ConfinedRoot.open(target, { writable: true })
    await using directory = await root.find('/', { follow: true })
    await this.#session.parts.store.layers.trees.unpack(tar, directory, { root, noOverwriteDirNonDir: false, owner })
  }
}

async function shareFiles(
  from: SourceTree | undefined,
  layers: readonly string[],
  { parts: { store, kernel } }: BuildSession,
): Promise<SharedFiles | undefined> {
  if (from?.layers === undefined) return undefined
  const below = await Promise.all(
    layers.map(async id => ({ directory: store.layers.directory(id), layer: await store.layers.get(id) })),
  )
  const known = below.flatMap(({ directory, layer }) => (layer === undefined ? [] : [{ directory, layer }]))
  const { processes, mounts } = kernel
  return new SharedFiles({ root: await from.root(), directories: from.layers, below: known, processes, mounts })
}

/** With paths as the image has them. */
function writeFailed(error: unknown, root: string, { dialect }: Copy): Error {
  const reason = messageOf(error)
    .replaceAll(root, '')
    .replace(/^E[A-Z]+: (.*?), (\w+) '(.*)'$/, '$2 $3: $1')
  return copyFailed(dialect.copiesByArchive ? `failed to copy files: ${reason}` : reason, error)
}
