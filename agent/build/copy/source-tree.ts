import { lstatSync, type Stats } from 'node:fs'
import { pathOf } from '../../engine/files/file-name.ts'
import { resolveInOwnRoot } from '../../engine/runtime/path-in-root.ts'
import { openDirectories, type BuildSession } from '../build-session.ts'
import type { SourceFiles } from '../interpreter/operation.ts'
import type { StepRoot } from '../step-root.ts'
import { TreeChecksum } from './tree-checksum.ts'

/**
 * The checksum of a file or directory in a context, stage or image. Symlinks in `path` are resolved within that source.
 * Undefined if the path does not exist.
 */
export async function sourceChecksum(
  session: BuildSession,
  source: SourceFiles,
  path: string,
): Promise<string | undefined> {
  await using tree = new SourceTree(session, source)
  const found = await tree.remember(['path', path], async root => {
    const resolved = resolveInOwnRoot(root, path)
    if (statOf(resolved) === undefined) return ''
    const checksum = await tree.newChecksum()
    await checksum.add(resolved, '')
    return checksum.digest()
  })
  return found === '' ? undefined : found
}

/** Files that a step reads. Layers are mounted only when a file is needed; dispose unmounts them. */
export class SourceTree implements AsyncDisposable {
  readonly #session: BuildSession
  readonly #source: SourceFiles
  #mounted: Promise<StepRoot> | undefined

  constructor(session: BuildSession, source: SourceFiles) {
    this.#session = session
    this.#source = source
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await (await this.#mounted?.catch(() => undefined))?.[Symbol.asyncDispose]()
  }

  /** The directories of the source's layers; undefined if the source is a plain folder. */
  get layers(): readonly string[] | undefined {
    return this.#source.key === undefined ? undefined : this.#source.directories
  }

  async root(): Promise<string> {
    const { layers } = this
    if (layers === undefined) return this.#source.directories[0] ?? ''
    this.#mounted ??= openDirectories(this.#session, layers)
    return (await this.#mounted).root
  }

  async newChecksum(): Promise<TreeChecksum> {
    const { parts, signal, layerChecksums } = this.#session
    const checksumOf = this.layers === undefined ? undefined : layerChecksums.of(await this.root(), this.layers)
    const { trees } = parts.store.layers
    return new TreeChecksum({ mounts: parts.kernel.mounts, trees, signal, index: this.#source.index, checksumOf })
  }

  /** Memoizes a value computed from the files, for as long as they stay the same. */
  async remember(memoKey: readonly unknown[], computeFrom: (root: string) => Promise<string>): Promise<string> {
    const key = JSON.stringify(memoKey)
    const compute = async (): Promise<string> => computeFrom(await this.root())
    if (this.layers !== undefined) return this.#session.layerChecksums.remember(this.layers, key, compute)
    const kept = this.#source.index?.checksums
    const ownKey = JSON.stringify([await this.root(), key])
    const known = kept?.get(ownKey) ?? (await compute())
    kept?.set(ownKey, known)
    return known
  }
}

/** lstat(), returning undefined for a missing file. */
export function statOf(path: string): Stats | undefined {
  try {
    return lstatSync(pathOf(path), { throwIfNoEntry: false })
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOTDIR') return undefined
    throw error
  }
}
