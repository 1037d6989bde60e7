import type { Clock } from '../../src/base/clock.ts'
import type { NodeSession, Survey } from './node-session.ts'

/**
 * Asks nodes one kind of question. It travels on the session stream, so that a survey of all nodes costs about as much
 * as one round of heartbeats.
 */
export class Surveys<Answer extends { readonly id: number }> {
  readonly #clock: Clock
  readonly #open = new Map<number, { readonly nodeId: string; readonly end: (answer: Answer) => void }>()
  #lastId = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** @returns undefined if the node is not connected, or does not answer in time */
  async ask(
    session: NodeSession | undefined,
    surveyWith: (id: number) => Survey,
    timeoutMs: number,
  ): Promise<Answer | undefined> {
    if (session?.isConnected !== true) return undefined
    const id = ++this.#lastId
    const survey = surveyWith(id)
    return new Promise(resolve => {
      const end = (answer?: Answer): void => {
        timer.cancel()
        this.#open.delete(id)
        session.surveys.delete(survey)
        resolve(answer)
      }
      const timer = this.#clock.after(timeoutMs, () => end())
      this.#open.set(id, { nodeId: session.nodeId, end })
      session.surveys.add(survey)
      session.wake('session')
    })
  }

  answer(nodeId: string, answer: Answer): void {
    const open = this.#open.get(answer.id)
    if (open?.nodeId === nodeId) open.end(answer)
  }
}
