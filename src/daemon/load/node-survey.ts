import type { LoadRange } from '../../api/dashboard/load-ranges.ts'
import type { NodeLoadAnswer } from '../../api/swarm/load/select-load.ts'
import { abortable } from '../../base/async/abort.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { Limiter } from '../../base/async/limiter.ts'

/** Nodes that are asked at once, for all subscribers together. */
const CONCURRENCY_MAX = 32
const ANSWER_TIMEOUT_MS = 8_000
/** When no node has answered for this long, the answers so far are shown. */
const PARTIAL_RESULT_MS = 1_000

export interface LoadQuery {
  readonly keys: readonly string[]
  readonly range: LoadRange
}

export type AskNode = (nodeId: string, query: LoadQuery, signal: AbortSignal) => Promise<NodeLoadAnswer | undefined>

export interface SurveyListener {
  readonly onAnswer: (nodeId: string, answer: NodeLoadAnswer) => void
  /** Called at the end, and earlier if some nodes are slow. Repeated only if new responses have arrived. */
  readonly onResult: () => void
}

/** Queries many nodes for their load, once each. Nodes that fail or time out are left out. */
export class NodeSurvey {
  readonly #ask: AskNode
  readonly #clock: Clock
  readonly #limiter = new Limiter(CONCURRENCY_MAX)

  constructor(ask: AskNode, clock: Clock) {
    this.#ask = ask
    this.#clock = clock
  }

  /** Never rejects. */
  async run(
    nodeIds: readonly string[],
    query: LoadQuery,
    { onAnswer, onResult }: SurveyListener,
    signal: AbortSignal,
  ): Promise<void> {
    const state: { hasNews: boolean; patience?: Timer } = { hasNews: true }
    const show = (): void => {
      if (state.hasNews && !signal.aborted) onResult()
      state.hasNews = false
    }
    const restartPartialResultTimer = (): void => {
      state.patience?.cancel()
      state.patience = this.#clock.after(PARTIAL_RESULT_MS, show)
    }
    restartPartialResultTimer()
    await Promise.allSettled(
      nodeIds.map(async nodeId => {
        const answer = await this.#limiter.run(() => this.#queryWithTimeout(nodeId, query, signal))
        if (answer === undefined) return
        onAnswer(nodeId, answer)
        state.hasNews = true
        restartPartialResultTimer()
      }),
    )
    state.patience?.cancel()
    show()
  }

  async #queryWithTimeout(nodeId: string, query: LoadQuery, outer: AbortSignal): Promise<NodeLoadAnswer | undefined> {
    outer.throwIfAborted()
    const timeout = new AbortController()
    const timer = this.#clock.after(ANSWER_TIMEOUT_MS, () => timeout.abort(new Error('the node did not answer')))
    const signal = AbortSignal.any([outer, timeout.signal])
    try {
      return await abortable(this.#ask(nodeId, query, signal), signal)
    } finally {
      timer.cancel()
    }
  }
}
