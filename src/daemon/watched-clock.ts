/**
 * The system's clock, checked against the host's own history. A host that boots with a wrong date cannot tell that from
 * having been off. So it keeps counting from the last time that it trusted, until the new one is confirmed.
 */
import { join } from 'node:path'
import { writeDurably } from '../../agent/disk/durable-file.ts'
import type { Clock, Timer } from '../base/clock.ts'
import type { Logger } from '../base/logger.ts'
import { StateFile } from '../node/state-file.ts'
import { runProgram } from '../system/run-program.ts'

const HOUR_MS = 3_600_000
/** Smaller jumps are trusted at once. Ahead, that covers a host that was off for a night. */
const TRUSTED_AHEAD_MS = 24 * HOUR_MS
const TRUSTED_BEHIND_MS = HOUR_MS
/** The running time after which a jump is trusted without a time server. */
export const DOUBT_MS = 7 * 24 * HOUR_MS
const CHECK_MS = 60_000
const ASK_TIMEOUT_MS = 10_000

/** The file `clock.json` in the data root. */
export interface ClockRecord {
  /** The last trusted time, plus the running time since. */
  readonly trustedMs: number
  /** The running time since a jump that is not confirmed. */
  readonly doubtedMs: number
}

export interface WatchedClockParts {
  readonly system: Clock
  readonly record: { read(): ClockRecord | undefined; write?(record: ClockRecord): Promise<void> }
  /** Whether the system's clock follows a time server. */
  readonly isSynchronized: (signal: AbortSignal) => Promise<boolean>
  readonly logger: Logger
}

export class WatchedClock implements Clock {
  readonly #parts: WatchedClockParts
  /** The trusted time, less the monotonic time. */
  #baseMs: number
  #doubtedMs: number

  constructor(parts: WatchedClockParts) {
    const record = readRecord(parts)
    this.#parts = parts
    // The host ran for up to one more interval, and what it did then must stay earlier than what it does now.
    this.#baseMs = (record ? record.trustedMs + CHECK_MS : parts.system.nowMs()) - parts.system.monotonicMs()
    this.#doubtedMs = record?.doubtedMs ?? 0
  }

  nowMs(): number {
    return this.#parts.system.nowMs()
  }

  monotonicMs(): number {
    return this.#parts.system.monotonicMs()
  }

  sleep(delayMs: number, signal?: AbortSignal): Promise<void> {
    return this.#parts.system.sleep(delayMs, signal)
  }

  after(delayMs: number, callback: () => void): Timer {
    return this.#parts.system.after(delayMs, callback)
  }

  jumpMs(): number {
    const jumpMs = Math.round(this.nowMs() - this.monotonicMs() - this.#baseMs)
    return jumpMs > TRUSTED_AHEAD_MS || jumpMs < -TRUSTED_BEHIND_MS ? jumpMs : 0
  }

  /** Looks for the confirmation of a jump, and keeps the record up to date. */
  async watch(signal: AbortSignal): Promise<void> {
    for (; ; await this.sleep(CHECK_MS, signal)) {
      const isDoubted = this.jumpMs() !== 0 && this.#doubtedMs < DOUBT_MS && !(await this.#parts.isSynchronized(signal))
      const isNews = isDoubted && this.#doubtedMs === 0
      this.#doubtedMs = isDoubted ? this.#doubtedMs + CHECK_MS : 0
      if (!isDoubted) this.#baseMs = this.nowMs() - this.monotonicMs()
      if (isNews)
        this.#parts.logger.warn('the clock has jumped, and no time server confirms it', { jumpMs: this.jumpMs() })
      await this.#save()
    }
  }

  async #save(): Promise<void> {
    const { record, logger } = this.#parts
    try {
      await record.write?.({ trustedMs: Math.round(this.#baseMs + this.monotonicMs()), doubtedMs: this.#doubtedMs })
    } catch (err) {
      logger.debug('cannot record the time', { err })
    }
  }
}

/** A damaged record must not keep the daemon from starting. */
function readRecord({ record, logger }: WatchedClockParts): ClockRecord | undefined {
  try {
    const found = record.read()
    return Number.isFinite(found?.trustedMs) && Number.isFinite(found?.doubtedMs) ? found : undefined
  } catch (err) {
    logger.warn('cannot read the last recorded time', { err })
    return undefined
  }
}

export function clockRecordIn(dataRoot: string): Required<WatchedClockParts['record']> {
  const path = join(dataRoot, 'clock.json')
  return {
    read: () => new StateFile<ClockRecord>(path).read(),
    write: record => writeDurably(path, JSON.stringify(record), { sync: true }),
  }
}

/** timedatectl reports the kernel's state, so it answers for chrony and ntpd too. */
export async function isSynchronized(signal: AbortSignal): Promise<boolean> {
  const limited = AbortSignal.any([signal, AbortSignal.timeout(ASK_TIMEOUT_MS)])
  return runProgram(['timedatectl', 'show', '--property=NTPSynchronized', '--value'], { signal: limited }).then(
    ({ stdout }) => stdout.trim() === 'yes',
    () => false,
  )
}
