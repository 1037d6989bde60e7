import { RepeatedCall } from '../src/api/calls/repeated-call.ts'
import { DISPATCHER_RPC } from '../src/api/generated/methods.ts'
import type { UpdateTaskStatusRequest, UpdateTaskStatusResponse } from '../src/api/generated/dispatcher.ts'
import type { TaskStatus } from '../src/api/generated/objects.ts'
import { compareTaskStates } from '../src/api/swarm/task-state.ts'
import { delayAfter } from '../src/base/async/backoff.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import type { RpcClient } from '../src/base/rpc.ts'
import { WorkQueue } from '../src/base/async/work-queue.ts'

/** Limit of updates in one message; the manager batches them again. */
const UPDATES_MAX = 1_000
/** A slow leader needs time for a large report, and each repetition adds to its work. */
const RPC_TIMEOUT_MS = 20_000
/** Pause after a failed report; the session usually ends first. */
const BACKOFF = { baseMs: 500, maxMs: 4_000 }

/** Reports task statuses until the newest of each task is acknowledged. The rest waits for the next session. */
export class Reporter {
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #pending = new Map<string, TaskStatus>()
  readonly #dirty = new WorkQueue<'dirty'>()

  constructor(options: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = options.clock
    this.#logger = options.logger
  }

  get pendingCount(): number {
    return this.#pending.size
  }

  /** Queues a status. If the task has one in the queue, the more advanced one stays. */
  report(taskId: string, status: TaskStatus): void {
    const known = this.#pending.get(taskId)
    if (known !== undefined && compareTaskStates(status.state, known.state) < 0) return
    this.#pending.set(taskId, status)
    this.#dirty.add('dirty')
  }

  /** Drops the status of a removed task. */
  forget(taskId: string): void {
    this.#pending.delete(taskId)
  }

  /** Reports during one session, until the signal aborts; then rejects with its reason. */
  async run(client: RpcClient, sessionId: string, signal: AbortSignal): Promise<never> {
    using reports = new RepeatedCall({
      client,
      clock: this.#clock,
      stream: DISPATCHER_RPC.taskStatuses,
      unary: DISPATCHER_RPC.updateTaskStatus,
      timeoutMs: RPC_TIMEOUT_MS,
      signal,
    })
    if (this.#pending.size > 0) this.#dirty.add('dirty')
    for (;;) {
      await this.#dirty.ready(signal)
      this.#dirty.take()
      for (let failures = 0; this.#pending.size > 0;) {
        if (await this.#send(reports, sessionId, signal)) failures = 0
        else await this.#clock.sleep(delayAfter(++failures, BACKOFF), signal)
      }
    }
  }

  async #send(
    reports: RepeatedCall<UpdateTaskStatusRequest, UpdateTaskStatusResponse>,
    sessionId: string,
    signal: AbortSignal,
  ): Promise<boolean> {
    const sent = [...this.#pending].slice(0, UPDATES_MAX)
    try {
      const updates = sent.map(([taskId, status]) => ({ taskId, status }))
      await reports.call({ sessionId, updates })
    } catch (err) {
      signal.throwIfAborted()
      this.#logger.debug('cannot report task statuses', { err })
      return false
    }
    for (const [taskId, status] of sent) if (this.#pending.get(taskId) === status) this.#pending.delete(taskId)
    return true
  }
}
