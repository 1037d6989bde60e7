import type { RequestStep } from '../../../api/swarm/response-times.ts'

/** Hands out what this node's ingress has counted, step by step. */
export class RequestSteps {
  readonly #listeners = new Set<(step: RequestStep) => void>()

  /** Calls the listener for each step, oldest first, until the result is disposed. */
  subscribe(listener: (step: RequestStep) => void): Disposable {
    this.#listeners.add(listener)
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) }
  }
}
