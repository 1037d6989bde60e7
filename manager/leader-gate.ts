import { abortable } from '../src/base/async/abort.ts'
import type { Clock } from '../src/base/clock.ts'
import { ShoalError } from '../src/base/errors.ts'
import { createLatch } from '../src/base/async/latch.ts'
import type { LeaderWork } from './leader-work.ts'

/**
 * Calls wait this long for a new leader after the last one was lost, and fail at once later. An election takes one to
 * two seconds, so most callers do not notice it.
 */
const WAIT_MS = 5_000

/**
 * Time that calls still wait for the answer of a replaced leader, which may be on its way. A live one refuses at once;
 * a frozen or disconnected one never answers (D-700).
 */
const LAST_WORDS_MS = 1_000

/** The manager that leads: this one, or another one at an address. */
export type Leader =
  | { readonly kind: 'self'; readonly work: LeaderWork }
  | { readonly kind: 'other'; readonly address: string }

/** Holds the present leader, and lets calls wait for one. */
export class LeaderGate {
  readonly #clock: Clock
  readonly #noLeader: () => ShoalError
  #leader: Leader | undefined
  #lostAtMs: number
  #change = createLatch()
  /** Calls that wait for an answer of the present leader. */
  #waiting = new Set<GiveUp>()

  /** @param noLeader creates the error for calls that find no leader: `no-leader` (unavailable) */
  constructor(clock: Clock, noLeader: () => ShoalError) {
    this.#clock = clock
    this.#noLeader = noLeader
    this.#lostAtMs = clock.monotonicMs()
  }

  get current(): Leader | undefined {
    return this.#leader
  }
  /** Time since the last known leader was lost; 0 while there is a leader. */
  get leaderlessMs(): number {
    return this.#leader === undefined ? this.#clock.monotonicMs() - this.#lostAtMs : 0
  }

  set(leader: Leader | undefined): void {
    if (this.#leader !== undefined && leader === undefined) this.#lostAtMs = this.#clock.monotonicMs()
    if (this.#waiting.size > 0) this.#giveUpSoon()
    this.#leader = leader
    const change = this.#change
    this.#change = createLatch()
    change.open()
  }

  /** The present leader, or the next one if it is elected in time. @throws ShoalError `no-leader` (unavailable) */
  async leader(signal: AbortSignal): Promise<Leader> {
    return this.#leader ?? this.#waitFor(() => this.#leader, WAIT_MS - this.leaderlessMs, signal)
  }

  /** The next leader after `gone`, which no longer answers. @throws ShoalError `no-leader` (unavailable) */
  async leaderAfter(gone: Leader, signal: AbortSignal): Promise<Leader> {
    const other = (): Leader | undefined => (this.#leader === gone ? undefined : this.#leader)
    return other() ?? this.#waitFor(other, WAIT_MS - this.leaderlessMs, signal)
  }

  /**
   * Calls `giveUp` once, a moment after `leader` was replaced or lost.
   * @returns cancels that, once the answer is there
   */
  whileLed(leader: Leader, giveUp: GiveUp): () => void {
    if (leader !== this.#leader) {
      const timer = this.#clock.after(LAST_WORDS_MS, () => giveUp(gaveUp()))
      return () => timer.cancel()
    }
    const waiting = this.#waiting
    // A wrapper of its own, because the same function may wait for several answers.
    const mine: GiveUp = error => giveUp(error)
    waiting.add(mine)
    return () => {
      waiting.delete(mine)
    }
  }

  #giveUpSoon(): void {
    const waiting = this.#waiting
    this.#waiting = new Set()
    this.#clock.after(LAST_WORDS_MS, () => {
      for (const giveUp of waiting) giveUp(gaveUp())
    })
  }

  async #waitFor(find: () => Leader | undefined, waitMs: number, signal: AbortSignal): Promise<Leader> {
    signal.throwIfAborted()
    if (waitMs <= 0) throw this.#noLeader()
    const timeout = new AbortController()
    const timer = this.#clock.after(waitMs, () => timeout.abort(this.#noLeader()))
    try {
      const either = AbortSignal.any([signal, timeout.signal])
      for (;;) {
        await abortable(this.#change.opened, either)
        const found = find()
        if (found !== undefined) return found
      }
    } finally {
      timer.cancel()
    }
  }
}

type GiveUp = (error: ShoalError) => void

/** The error of a broken connection, so that callers treat the outcome as unknown. */
function gaveUp(): ShoalError {
  return new ShoalError(
    'unavailable',
    'rpc-unavailable',
    'the leader went while it was asked; what was asked for may or may not have been done',
  )
}
