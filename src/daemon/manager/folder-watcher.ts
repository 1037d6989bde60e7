import { statSync } from 'node:fs'
import type { Clock, Timer } from '../../base/clock.ts'
import { untilAligned } from '../../base/async/until-aligned.ts'

/** Checking costs one stat() per folder. */
const LOOK_MS = 1000

/**
 * Detects that a folder with open files was removed or replaced. Further writes would go to deleted files, and be lost
 * at the next start (D-688).
 */
export class FolderWatcher implements Disposable {
  readonly #clock: Clock
  readonly #folders: ReadonlyMap<string, string | undefined>
  readonly #onGone: (path: string) => void
  #timer: Timer

  /** @param onGone called once, with the folder's path */
  constructor(paths: readonly string[], clock: Clock, onGone: (path: string) => void) {
    this.#clock = clock
    this.#folders = new Map(paths.map(path => [path, identityOf(path)]))
    this.#onGone = onGone
    this.#timer = clock.after(LOOK_MS, () => this.#look())
  }

  [Symbol.dispose](): void {
    this.#timer.cancel()
  }

  #look(): void {
    for (const [path, identity] of this.#folders) if (identityOf(path) !== identity) return this.#onGone(path)
    this.#timer = this.#clock.after(untilAligned(this.#clock.monotonicMs(), LOOK_MS), () => this.#look())
  }
}

function identityOf(path: string): string | undefined {
  const stat = statSync(path, { throwIfNoEntry: false })
  return stat === undefined ? undefined : `${stat.dev}/${stat.ino}`
}
