import { closeSync, openSync } from 'node:fs'

/** select(2) takes only descriptors below this number; the C library aborts a process that passes another. */
const FD_SETSIZE = 1024
/** More than one, because other threads open files while the spares are released. */
const SPARES = 16

/** Reserves low file descriptor numbers for a library that uses select(2). Create it while the process has few open. */
export class LowDescriptors {
  readonly #spares: number[] = []

  constructor() {
    this.refill()
  }

  /** Whether the last refill() found too few. */
  get areScarce(): boolean {
    return this.#spares.length < SPARES
  }

  /**
   * Closes the spares. Let the library open its descriptor and call refill() in the same event loop tick, before a new
   * connection takes a freed number.
   */
  release(): void {
    for (const fd of this.#spares.splice(0)) closeSync(fd)
  }

  /** @returns whether a spare was obtained, which proves that all descriptors opened since release() are low enough */
  refill(): boolean {
    while (this.#spares.length < SPARES) {
      const fd = openLow()
      if (fd === undefined) break
      this.#spares.push(fd)
    }
    return this.#spares.length > 0
  }
}

/** The lowest free descriptor, if it is low enough. */
function openLow(): number | undefined {
  try {
    const fd = openSync('/dev/null', 'r')
    if (fd < FD_SETSIZE) return fd
    closeSync(fd)
  } catch {
    // The process has no descriptor left at all.
  }
  return undefined
}
