import type { ApiStep } from '../cases/case.ts'
import type { Answer, Command, Place, Respondent } from '../differential/daemon.ts'

/** Answers a story once by asking, and from then on as it was answered. */
export class Recorded implements Respondent {
  readonly #asked: Respondent
  readonly #answers: Answer[] = []
  #next: number | undefined

  constructor(asked: Respondent) {
    this.#asked = asked
  }

  async ask(step: Command | ApiStep, place: Place): Promise<Answer> {
    if (this.#next !== undefined) return this.#answers[this.#next++] as Answer
    const answer = await this.#asked.ask(step, place)
    this.#answers.push(answer)
    return answer
  }

  async clean(prefix: string): Promise<void> {
    if (this.#next === undefined) await this.#asked.clean(prefix)
  }

  replay(): void {
    this.#next = 0
  }
}
