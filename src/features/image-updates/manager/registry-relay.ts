import type { RegistryAnswer, RegistryQuestion } from '../../../api/generated/image-updates.ts'
import { abortable } from '../../../base/async/abort.ts'
import type { Clock } from '../../../base/clock.ts'
import { Wakeup } from '../../../base/async/wakeup.ts'

export type Question = Omit<RegistryQuestion, 'id'>
export type Answer = Omit<RegistryAnswer, 'id'>
export type AskRegistry = (question: Question, signal: AbortSignal) => Promise<Answer>

/** Passes questions to this host's daemon, which has the client and the settings for registries. */
export class RegistryRelay {
  readonly #open = new Map<number, { readonly question: Question; readonly take: (answer: Answer) => void }>()
  readonly #wakeup: Wakeup
  #lastId: number

  constructor(clock: Clock) {
    this.#wakeup = new Wakeup(clock)
    // A late answer for an earlier leadership must not fit.
    this.#lastId = Math.floor(clock.nowMs()) * 1_000
  }

  /** Waits while the daemon is away. */
  readonly ask: AskRegistry = async (question, signal) => {
    const id = ++this.#lastId
    try {
      const answered = new Promise<Answer>(take => this.#open.set(id, { question, take }))
      this.#wakeup.wake()
      return await abortable(answered, signal)
    } finally {
      this.#open.delete(id)
    }
  }

  /** Begins with all that are open, since the daemon may have lost them. */
  async *questions(signal: AbortSignal): AsyncIterable<RegistryQuestion> {
    for (let sentId = 0; ;) {
      const next = [...this.#open].find(([id]) => id > sentId)
      if (next === undefined) await this.#wakeup.wait(signal)
      else yield { ...next[1].question, id: (sentId = next[0]) }
    }
  }

  answer({ id, ...answer }: RegistryAnswer): void {
    this.#open.get(id)?.take(answer)
  }
}
