import { closeSync, openSync } from 'node:fs'

/** select(2) takes no higher descriptor, and the C library aborts the process that tries. */
const FD_SETSIZE = 1024
/** Other threads open files between a check and its use. */
const MARGIN = 128
const SPARES = 16

/** Keeps some low descriptors for a library that uses select(2). Create it while the process has few open. */
export class LowDescriptors {
  readonly #spares: number[] = []

  constructor() {
    this.refill()
  }

  /** Whether the next descriptor could be too high. */
  get areScarce(): boolean {
    const next = openBelow(FD_SETSIZE - MARGIN)
    if (next !== undefined) closeSync(next)
    return next === undefined
  }

  /** Frees the spares. Open the descriptor and call refill() in the same turn, before a connection takes one. */
  release(): void {
    for (const fd of this.#spares.splice(0)) closeSync(fd)
  }

  /** @returns whether there is a spare: then all that was opened since release() is low enough */
  refill(): boolean {
    while (this.#spares.length < SPARES) {
      const fd = openBelow(FD_SETSIZE)
      if (fd === undefined) break
      this.#spares.push(fd)
    }
    return this.#spares.length > 0
  }
}

/** The lowest free descriptor, if it is below the limit. */
function openBelow(limit: number): number | undefined {
  try {
    const fd = openSync('/dev/null', 'r')
    if (fd < limit) return fd
    closeSync(fd)
  } catch {
    // The process has no descriptor left at all.
  }
  return undefined
}
