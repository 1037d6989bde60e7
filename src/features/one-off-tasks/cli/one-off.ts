import type { OneOffJson } from '../model.ts'
import { messageOf, ShoalError } from '../../../base/errors.ts'
import { poll } from '../../../base/async/poll.ts'
import { printError, type CliContext } from '../../../cli/cli-context.ts'

/** While something is waited for, and otherwise. */
const POLL_MS = 100
const RENEW_MS = 5_000
export const RETRY_MS = 500
/** An election takes seconds. */
export const OUTAGE_LIMIT_MS = 60_000
/** Longer than a task that is being replaced needs to stop, by default. */
const OBSTACLE_LIMIT_MS = 15_000
const QUIET_MS = 2_000
const REMOVAL_LIMIT_MS = 5_000
const LIVE = ['new', 'pending', 'assigned', 'accepted', 'preparing', 'ready', 'starting', 'running']

export function hasEnded({ State }: OneOffJson): boolean {
  return !LIVE.includes(State)
}

/** A one-off task, for the client that made it. Each look at it renews its lease. */
export class OneOff {
  readonly name: string
  readonly #context: CliContext
  readonly #path: string

  constructor(context: CliContext, { ID, Name }: OneOffJson) {
    this.#context = context
    this.#path = `/shoal/one-offs/${ID}`
    this.name = Name
  }

  async start(signal: AbortSignal): Promise<void> {
    await this.#call('start', signal)
  }

  async look(signal: AbortSignal): Promise<OneOffJson> {
    return this.#call('renew', signal)
  }

  /**
   * Waits until the task has come so far, or has ended, and says what it waits for.
   * @throws ShoalError `one-off-failed` if an obstacle lasts
   */
  async untilState(state: 'ready' | 'running', signal: AbortSignal): Promise<OneOffJson> {
    const { clock } = this.#context
    const beganMs = clock.monotonicMs()
    let [clearMs, told] = [beganMs, '']
    for (; ; await clock.sleep(POLL_MS, signal)) {
      const task = await this.look(signal)
      if (hasEnded(task) || LIVE.indexOf(task.State) >= LIVE.indexOf(state)) return task
      const nowMs = clock.monotonicMs()
      if (task.Error === '') clearMs = nowMs
      if (nowMs - clearMs > OBSTACLE_LIMIT_MS) throw failure(task.Error)
      const reason = task.Error || (task.State === 'preparing' ? 'its node gets the image' : told)
      if (reason !== told && nowMs - beganMs > QUIET_MS) printError(this.#context, `Waiting: ${(told = reason)}`)
    }
  }

  /** Renews the lease until the signal, whatever fails meanwhile. */
  async keep(signal: AbortSignal): Promise<void> {
    const renew = async (): Promise<false> => this.look(signal).then(no, no)
    await poll(renew, { clock: this.#context.clock, intervalMs: RENEW_MS, signal }).catch(no)
  }

  /** If this fails, the task goes when its lease ends. */
  async remove(): Promise<void> {
    const signal = AbortSignal.timeout(REMOVAL_LIMIT_MS)
    await this.#context.api().json('DELETE', this.#path, { signal }).catch(no)
  }

  /** Both calls can be repeated, so they outlast a change of the leader. */
  async #call(action: 'start' | 'renew', signal: AbortSignal): Promise<OneOffJson> {
    let last: unknown
    const attempt = async (): Promise<OneOffJson | undefined> => {
      try {
        return await this.#context.api().json<OneOffJson>('POST', `${this.#path}/${action}`, { signal })
      } catch (error) {
        signal.throwIfAborted()
        if (error instanceof ShoalError && error.kind === 'not-found') throw failure(`${this.name} was removed`)
        last = error
        return undefined
      }
    }
    const task = await poll(attempt, {
      clock: this.#context.clock,
      intervalMs: RETRY_MS,
      timeoutMs: OUTAGE_LIMIT_MS,
      signal,
    })
    if (task !== undefined) return task
    throw failure(`${messageOf(last)}\n${this.name} may still run: \`shoal task ls\` shows it`)
  }
}

export function failure(message: string): ShoalError {
  return new ShoalError('failed-precondition', 'one-off-failed', message)
}

function no(): false {
  return false
}
