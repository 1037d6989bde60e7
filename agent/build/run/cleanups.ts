/** A stack of cleanups, run in reverse order. All run even if one fails, so a failed unmount leaks no lock. */
export class Cleanups implements AsyncDisposable {
  #steps: (() => PromiseLike<void>)[] = []

  defer(step: () => PromiseLike<void>): void {
    this.#steps.push(step)
  }

  use<T extends AsyncDisposable | undefined>(resource: T): T {
    if (resource !== undefined) this.defer(() => resource[Symbol.asyncDispose]())
    return resource
  }

  /** Transfers all cleanups to a new stack, leaving this one empty. */
  move(): Cleanups {
    const moved = new Cleanups()
    moved.#steps = this.#steps.splice(0)
    return moved
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const errors: unknown[] = []
    for (const step of this.#steps.splice(0).reverse()) await step().then(undefined, error => void errors.push(error))
    if (errors.length > 0) throw errors[0]
  }
}
