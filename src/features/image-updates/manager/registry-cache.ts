import type { Clock } from '../../../base/clock.ts'
import type { Answer, AskRegistry, Question } from './registry-relay.ts'

export interface DatedAnswer extends Answer {
  /** Monotonic, as all times here. */
  readonly askedAtMs: number
}
interface Entry {
  readonly answer: Promise<DatedAnswer>
  readonly askedAtMs: number
  keepUntilMs: number
  state: 'open' | 'answered' | 'failed'
}

/** Shares the registries' answers among the services with the same image and login, refusals too. */
export class RegistryCache {
  readonly #entries = new Map<string, Entry>()
  readonly #ask: AskRegistry
  readonly #clock: Clock

  constructor(ask: AskRegistry, clock: Clock) {
    this.#ask = ask
    this.#clock = clock
  }

  /**
   * @param sinceMs an answer to an earlier question does not count, unless it cannot change
   * @param keepMs the caller's next use comes within this time
   */
  async get(question: Question, sinceMs: number, keepMs: number, signal: AbortSignal): Promise<DatedAnswer> {
    const { topic, reference, registryAuth } = question
    const key = `${topic} ${reference} ${registryAuth}`
    const known = this.#entries.get(key)
    const isFinal = (topic === 'manifests' || topic === 'created') && known?.state !== 'failed'
    const entry = known !== undefined && (isFinal || known.askedAtMs >= sinceMs) ? known : this.#begin(question, signal)
    entry.keepUntilMs = Math.max(entry.keepUntilMs, this.#clock.monotonicMs() + keepMs)
    this.#entries.set(key, entry)
    return entry.answer
  }

  forgetUnused(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, { keepUntilMs, state }] of this.#entries)
      if (state !== 'open' && keepUntilMs < nowMs) this.#entries.delete(key)
  }

  #begin(question: Question, signal: AbortSignal): Entry {
    const askedAtMs = this.#clock.monotonicMs()
    const answer = this.#ask(question, signal).then(found => {
      entry.state = found.error === '' ? 'answered' : 'failed'
      return { ...found, askedAtMs }
    })
    const entry: Entry = { answer, askedAtMs, keepUntilMs: 0, state: 'open' }
    return entry
  }
}
