import type { Assignment, SessionMessage } from '../../src/api/generated/dispatcher.ts'
import type { Timer } from '../../src/base/clock.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { WorkQueue } from '../../src/base/async/work-queue.ts'

/** A session's streams: `session` has the node object and the managers, `assignments` its tasks and what they need. */
export type SessionStream = 'session' | 'assignments'

/** Time for a restarting daemon to register again: its start takes seconds of CPU time, shared with busy tasks. */
export const RESTART_GRACE_MS = 90_000

/** A question to a node. */
export type Survey = Pick<SessionMessage, 'portSurvey' | 'addressSurvey'>

/** Passed instead of a task id when anything may have changed. */
export const EVERYTHING = ''

interface OpenStream {
  /** Ids of tasks, or EVERYTHING. */
  readonly changed: WorkQueue<string>
  readonly abort: AbortController
  readonly caller: AbortSignal
}

/**
 * One registered agent. Lives from its registration until its heartbeats stop, a newer session of the node, or the end
 * of the leadership.
 */
export class NodeSession {
  readonly nodeId: string
  readonly id: string
  /** Ids of the networks whose tables the agent has. */
  networks: ReadonlySet<string> = new Set()
  /** The assignments that the agent has. */
  sent = new Map<string, Assignment>()
  /** The agent accepts incremental network tables. */
  takesNetworkChanges = false
  /** Time of the last heartbeat since the agent registered. */
  beatAtMs: number | undefined
  /** The heartbeat period that the agent was last told. It learns of a shorter one only with its next heartbeat. */
  periodMs = 0
  /** The daemon has announced its restart. */
  isRestarting = false
  /** Time of the agent's last call of any kind. */
  heardAtMs = 0
  /** The leadership has ended: the session stream sends `disconnect` and closes. */
  isDisconnecting = false
  /** The surveys that the session stream has yet to send. */
  readonly surveys = new Set<Survey>()
  readonly #streams = new Map<SessionStream, OpenStream>()
  readonly #end = new AbortController()
  #expiry: Timer | undefined
  #stopGathering: (() => void) | undefined

  constructor(nodeId: string, id: string) {
    this.nodeId = nodeId
    this.id = id
  }

  /** Whether the agent still has its session stream open. */
  get isConnected(): boolean {
    return this.#streams.get('session')?.caller.aborted === false
  }

  /**
   * Opens a stream and ends the session's previous one of this kind. `signal` aborts with the session, the caller or
   * the next stream of the kind.
   */
  open(
    kind: SessionStream,
    caller: AbortSignal,
  ): { readonly changed: WorkQueue<string>; readonly signal: AbortSignal } {
    this.#streams
      .get(kind)
      ?.abort.abort(new ShoalError('cancelled', 'stream-superseded', `the agent opened another ${kind} stream`))
    const stream = { changed: new WorkQueue<string>(), abort: new AbortController(), caller }
    this.#streams.set(kind, stream)
    return { changed: stream.changed, signal: AbortSignal.any([stream.abort.signal, this.#end.signal, caller]) }
  }

  /** Has the stream look for changes. @param taskId the only task that changed; by default anything may have */
  wake(kind: SessionStream, taskId = EVERYTHING): void {
    this.#streams.get(kind)?.changed.add(taskId)
    if (kind === 'assignments' && taskId === EVERYTHING) this.#stopGathering?.()
  }

  /** Resolves when `turn` settles, or when more than tasks has changed: other nodes wait for network tables. */
  gatherTasks(turn: Promise<void>): Promise<void> {
    return new Promise(resolve => {
      this.#stopGathering = resolve
      turn.then(resolve, () => resolve())
    })
  }

  /** Replaces the timer that ends the session unless a heartbeat arrives. */
  expectBy(timer: Timer): void {
    this.#expiry?.cancel()
    this.#expiry = timer
  }

  /** Ends all streams with `reason`. */
  end(reason: Error): void {
    this.#expiry?.cancel()
    this.#end.abort(reason)
  }

  /** Ends the assignments, and has the session stream send `disconnect`. */
  disconnect(reason: Error): void {
    this.#expiry?.cancel()
    this.isDisconnecting = true
    this.#streams.get('assignments')?.abort.abort(reason)
    this.wake('session')
  }
}
