import type { Stack } from '../../src/api/generated/objects.ts'
import { revisionCause, ROLLOUT_LEASE_MS } from '../../src/api/swarm/stack.ts'
import type { Clock } from '../../src/base/clock.ts'

/**
 * Tracks the stacks whose rollout a client is watching, so that other clients can wait. Kept only in the leader's
 * memory: the client's next report informs a new leader, and a dead client's lease soon expires.
 */
export class RolloutLeases {
  readonly #clock: Clock
  readonly #leases = new Map<string, { readonly revision: number; readonly untilMs: number }>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  isHeld(stack: string): boolean {
    return (this.#leases.get(stack)?.untilMs ?? -Infinity) > this.#clock.monotonicMs()
  }

  renew(stack: string, revision: number): void {
    for (const name of this.#leases.keys()) if (!this.isHeld(name)) this.#leases.delete(name)
    if ((this.#leases.get(stack)?.revision ?? 0) > revision) return
    this.#leases.set(stack, { revision, untilMs: this.#clock.monotonicMs() + ROLLOUT_LEASE_MS })
  }

  release(stack: string, revision: number): void {
    if (this.#leases.get(stack)?.revision === revision) this.#leases.delete(stack)
  }
}

/** The newest revision after `number` that a client has deployed; 0: none. */
export function replacedBy(stack: Stack | undefined, number: number): number {
  const newest = stack?.revisions.at(-1)?.number ?? 0
  // The stack was removed and deployed anew.
  if (newest < number) return newest
  return (
    stack?.revisions.findLast(each => each.number > number && revisionCause(each) !== 'outside-change')?.number ?? 0
  )
}
