import type { ConfinedRoot, PinnedFile } from './confined-root.ts'

/** Limit on open descriptors for one archive. */
const OPEN_MAX = 64

/**
 * Cache of open directories in a confined root, since consecutive files mostly share one. A descriptor stays valid
 * whatever happens to the directory's name, so it cannot lead out of the root.
 */
export class OpenFolders implements AsyncDisposable {
  readonly #root: ConfinedRoot
  readonly #open = new Map<string, PinnedFile>()

  constructor(root: ConfinedRoot) {
    this.#root = root
  }

  get isFull(): boolean {
    return this.#open.size >= OPEN_MAX
  }

  /** A cached directory. */
  known(parts: readonly string[]): PinnedFile | undefined {
    return this.#open.get(parts.join('/'))
  }

  /** Opens a directory and follows links inside the root. The cache closes it. @throws as ConfinedRoot.find() */
  async find(parts: readonly string[]): Promise<PinnedFile> {
    const known = this.known(parts)
    if (known !== undefined) return known
    const found =
      (await this.#openFromParent(parts)) ?? (await this.#root.find(`/${parts.join('/')}`, { follow: true }))
    this.#open.set(parts.join('/'), found)
    return found
  }

  /** Closes all directories. Also needed after a removal, since paths may resolve differently then. */
  async [Symbol.asyncDispose](): Promise<void> {
    const open = [...this.#open.values()]
    this.#open.clear()
    await Promise.all(open.map(each => each[Symbol.asyncDispose]()))
  }

  /** Fast path: opens the directory from its cached parent. */
  async #openFromParent(parts: readonly string[]): Promise<PinnedFile | undefined> {
    const parent = this.known(parts.slice(0, -1))
    if (parent === undefined || parts.length === 0) return undefined
    const child = await this.#root.child(parent, parts.at(-1) ?? '')
    if (child.stat.isDirectory()) return child
    await child[Symbol.asyncDispose]()
    return undefined
  }
}
