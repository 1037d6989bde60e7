import { posix } from 'node:path'
import type { ContextFolder, FolderSource } from '../../../src/api/engine/build-request.ts'

/** The contexts of a build. Each is fetched once, with only the paths that instructions name. */
export class SourceFolders implements AsyncDisposable {
  readonly #paths = new Map<FolderSource, Set<string>>()
  readonly #opened = new Map<FolderSource, Promise<ContextFolder>>()
  readonly #signal: AbortSignal

  constructor(signal: AbortSignal) {
    this.#signal = signal
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const opened of await Promise.allSettled(this.#opened.values()))
      if (opened.status === 'fulfilled') await opened.value[Symbol.asyncDispose]()
  }

  /** Notes paths that a step will read. All must be known before the folder is opened. */
  want(source: FolderSource, paths: readonly string[]): void {
    const wanted = this.#paths.get(source) ?? new Set()
    for (const path of paths) wanted.add(posix.resolve('/', path).slice(1))
    this.#paths.set(source, wanted)
  }

  /** Starts fetching all folders while the first steps run. The step that needs a folder reports its failure. */
  prefetch(): void {
    for (const source of this.#paths.keys()) this.open(source).catch(() => undefined)
  }

  open(source: FolderSource): Promise<ContextFolder> {
    const paths = [...(this.#paths.get(source) ?? [])].sort()
    const opened = this.#opened.get(source) ?? source.open(paths.includes('') ? undefined : paths, this.#signal)
    this.#opened.set(source, opened)
    return opened
  }
}

/** Wraps a complete local folder as a source, without taking over its disposal. */
export function lentFolder({ root, index }: ContextFolder): FolderSource {
  const folder = { root, ...(index === undefined ? {} : { index }), [Symbol.asyncDispose]: async () => undefined }
  return { kind: 'folder', open: async () => folder }
}
