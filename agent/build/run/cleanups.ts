/** What has to be undone, last first. Each is tried, so that a failed unmount keeps no lock. */
export class Cleanups implements AsyncDisposable {
  #steps: (() => PromiseLike<void>)[] = []

  defer(step: () => PromiseLike<void>): void {
    this.#steps.push(step)
  }

  use<T extends AsyncDisposable | undefined>(resource: T): T {
    if (resource !== undefined) this.defer(() => resource[Symbol.asyncDispose]())
    return resource
  }

  /** Hands all over to a new owner. */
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
