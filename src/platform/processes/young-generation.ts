import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8'
import type { Clock, Timer } from '../../base/clock.ts'
import { untilAligned } from '../../base/async/until-aligned.ts'
import { ownMemory, type ProcessMemory } from './idle-collector.ts'

const CHECK_INTERVAL_MS = 1_000
/** The event loop utilization from which a process counts as busy. */
const BUSY_SHARE_MIN = 0.5
/**
 * The young generation (both semi-spaces together) may grow while it is below this size or a quarter of the old
 * generation, whichever is larger.
 */
const USUAL_BYTES = 24 * 2 ** 20
/** From this size of the heap on, it grows in any process: there, objects that are promoted early cost the most. */
const LARGE_HEAP_BYTES = 256 * 2 ** 20

/**
 * Lets V8's young generation grow only while the process is busy or large. V8 doubles it whenever enough objects have
 * survived, however long that took, so a nearly idle manager would reach 64 MiB. A busy one needs the room, or it would
 * copy the objects of every write that is under way.
 */
export class YoungGeneration implements Disposable {
  readonly #clock: Clock
  readonly #memory: Pick<ProcessMemory, 'busyShare' | 'heapBytes'>
  readonly #setFlag: (flag: string) => void
  readonly #hasRoom: () => boolean
  #timer: Timer
  #mayGrow: boolean | undefined

  constructor(
    clock: Clock,
    memory: Pick<ProcessMemory, 'busyShare' | 'heapBytes'> = ownMemory(),
    setFlag = setFlagsFromString,
    hasRoom = isYoungSmall,
  ) {
    this.#clock = clock
    this.#memory = memory
    this.#setFlag = setFlag
    this.#hasRoom = hasRoom
    this.#timer = clock.after(CHECK_INTERVAL_MS, this.#check)
  }

  [Symbol.dispose](): void {
    this.#timer.cancel()
  }

  readonly #check = (): void => {
    this.#timer = this.#clock.after(untilAligned(this.#clock.monotonicMs(), CHECK_INTERVAL_MS), this.#check)
    const needsRoom = this.#memory.busyShare() >= BUSY_SHARE_MIN || this.#memory.heapBytes() >= LARGE_HEAP_BYTES
    const mayGrow = needsRoom && this.#hasRoom()
    // A factor of 1 stops the growth. V8 refuses that value on the command line, but rereads the flag each time it
    // grows the young generation.
    if (mayGrow !== this.#mayGrow) this.#setFlag(`--semi-space-growth-factor=${mayGrow ? 2 : 1}`)
    this.#mayGrow = mayGrow
  }
}

function isYoungSmall(): boolean {
  const spaces = getHeapSpaceStatistics()
  const sizeOf = (name: string): number => spaces.find(space => space.space_name === name)?.space_size ?? 0
  return sizeOf('new_space') < Math.max(USUAL_BYTES, sizeOf('old_space') / 4)
}
