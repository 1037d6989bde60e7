/** Redates the store when the leader finds times in its future: from an earlier leader, or since its clock was set. */
import { OFFSET_MAX_MS } from '../../src/api/swarm/trouble/clock-trouble.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import { jumpOf } from '../../src/base/clock.ts'
import type { FeatureParts, LeaderService } from '../feature/feature.ts'
import type { ResourceKind } from '../store/resource-kind.ts'
import { findMisdated, movingBack } from './redate.ts'

const CHECK_MS = 10_000
/** Bounds the size of a log entry. */
const OBJECTS_PER_UPDATE = 50

interface Parts extends Pick<FeatureParts, 'store' | 'clock' | 'logger'> {
  /** Called when the clock was set forward, which timers do not notice. */
  readonly onSetForward: () => void
}

export class ClockMender implements LeaderService {
  readonly #parts: Parts
  readonly #kinds: readonly ResourceKind<unknown>[]
  readonly #group: TaskGroup

  constructor(parts: Parts, kinds: readonly ResourceKind<unknown>[]) {
    this.#parts = parts
    this.#kinds = kinds
    this.#group = new TaskGroup(parts.logger)
  }

  start(): void {
    this.#group.run('mend the times of a wrong clock', async signal => this.#run(signal))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
  }

  async #run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#parts
    const look = () => ({ nowMs: clock.nowMs(), monotonicMs: clock.monotonicMs(), isBehind: jumpOf(clock) < 0 })
    for (let before = look(), isDue = true; ; await clock.sleep(CHECK_MS, signal)) {
      const now = look()
      // What was written since the last look may already have the new time, and must stay the youngest.
      const lastMs = now.nowMs - (now.monotonicMs - before.monotonicMs)
      const wasSetBack = lastMs < before.nowMs - OFFSET_MAX_MS
      if (lastMs > before.nowMs + OFFSET_MAX_MS) this.#parts.onSetForward()
      try {
        if (isDue || wasSetBack || before.isBehind !== now.isBehind) await this.#mend(lastMs, wasSetBack, signal)
        ;[before, isDue] = [now, false]
      } catch (err) {
        signal.throwIfAborted()
        logger.warn('cannot move back the times of a wrong clock; trying again', { err })
      }
    }
  }

  /** A clock that seems to be behind leaves history as it is: the stored times are probably the right ones. */
  async #mend(lastMs: number, wasSetBack: boolean, signal: AbortSignal): Promise<void> {
    const { store, clock, logger } = this.#parts
    const [view, nowMs] = [store.view(), clock.nowMs()]
    const search = { nowMs, featureKinds: this.#kinds, sparesHistory: jumpOf(clock) < 0 }
    if (!wasSetBack && findMisdated(view, { ...search, writtenAfterMs: nowMs + OFFSET_MAX_MS }).length === 0) return
    const misdated = findMisdated(view, search)
    const move = movingBack(misdated, lastMs)
    for (let at = 0; at < misdated.length; at += OBJECTS_PER_UPDATE)
      await store.update(
        tx => misdated.slice(at, at + OBJECTS_PER_UPDATE).forEach(each => each.rewrite(tx, move)),
        signal,
      )
    logger.warn('times in the future were moved back: a clock is or was wrong', { objects: misdated.length })
  }
}
