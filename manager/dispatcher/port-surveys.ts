import type { AnswerPortSurveyRequest, PortConflict, TakenPort } from '../../src/api/generated/ports.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { NodeSession } from './node-session.ts'

/** How long a command waits for nodes that are connected but silent. */
const SURVEY_MS = 3_000

/** By node id. A node that did not answer, or could not tell, is absent. */
export type SurveyAnswers = ReadonlyMap<string, readonly PortConflict[]>

/**
 * Asks nodes which programs listen on ports. The question travels on the session stream, so that a survey of all nodes
 * costs about as much as one round of heartbeats.
 */
export class PortSurveys {
  readonly #clock: Clock
  readonly #open = new Map<number, (nodeId: string, answer: AnswerPortSurveyRequest) => void>()
  #lastId = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  async ask(questions: ReadonlyMap<NodeSession, readonly TakenPort[]>): Promise<SurveyAnswers> {
    const answers = new Map<string, readonly PortConflict[]>()
    if (questions.size === 0) return answers
    const id = ++this.#lastId
    const awaited = new Set([...questions.keys()].map(({ nodeId }) => nodeId))
    await new Promise<void>(resolve => {
      const timer = this.#clock.after(SURVEY_MS, resolve)
      this.#open.set(id, (nodeId, { found }) => {
        if (awaited.delete(nodeId) && found !== undefined) answers.set(nodeId, found.conflicts)
        if (awaited.size > 0) return
        timer.cancel()
        resolve()
      })
      for (const [session, ports] of questions) {
        session.portSurveys.set(id, { id, ports })
        session.wake('session')
      }
    })
    this.#open.delete(id)
    for (const session of questions.keys()) session.portSurveys.delete(id)
    return answers
  }

  answer(nodeId: string, answer: AnswerPortSurveyRequest): void {
    this.#open.get(answer.id)?.(nodeId, answer)
  }
}
