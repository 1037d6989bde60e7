import { decode, encode, make } from '../../src/api/codec/codec.ts'
import type { AssignmentsMessage, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Task, TaskState, TaskStatus } from '../../src/api/generated/objects.ts'
import { compareTaskStates } from '../../src/api/swarm/task-state.ts'
import { LightAbort } from '../../src/base/async/abort.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { RpcContext } from '../../src/base/rpc.ts'
import type { Dispatcher } from '../../manager/dispatcher/dispatcher.ts'

/** From the moment that a task reaches the node to the one that it runs. */
const START_MS = 200
const REGISTER_AGAIN_MS = 3_000
/** Pause after a failed report. */
const REPORT_AGAIN_MS = 500

/**
 * A node without containers: registers, beats, and reports what it is told to run as preparing, then as running. As a
 * real one it has one report under way, and gathers the next meanwhile. All messages pass through the codec, as on a
 * real connection.
 */
export class ScaleAgent {
  readonly nodeId: string
  readonly #hostname: string
  readonly #dispatcher: Dispatcher
  readonly #clock: Clock
  readonly #onRunning: (taskId: string) => void
  readonly #onHealthy: (taskId: string) => void
  readonly #onTable: (table: NetworkTable) => void
  readonly #stop = new AbortController()
  readonly #calls = new LightAbort()
  readonly #states = new Map<string, TaskState>()
  #unreported = new Map<string, TaskState>()
  #isReporting = false
  #sessionId = ''

  constructor(options: {
    readonly nodeId: string
    readonly hostname?: string
    readonly dispatcher: Dispatcher
    readonly clock: Clock
    readonly onRunning: (taskId: string) => void
    /** A task with networks would run, and waits until all nodes can reach it. */
    readonly onHealthy?: (taskId: string) => void
    /** The node has this table. */
    readonly onTable?: (table: NetworkTable) => void
  }) {
    this.nodeId = options.nodeId
    this.#hostname = options.hostname ?? `node-${options.nodeId}`
    this.#dispatcher = options.dispatcher
    this.#clock = options.clock
    this.#onRunning = options.onRunning
    this.#onHealthy = options.onHealthy ?? (() => {})
    this.#onTable = options.onTable ?? (() => {})
  }

  /** Registers, and again whenever its session ends, until it is stopped. */
  async run(): Promise<void> {
    for (const { signal } = this.#stop; !signal.aborted;) {
      await this.#session().catch(() => undefined)
      await this.#clock.sleep(REGISTER_AGAIN_MS)
    }
  }

  async #session(): Promise<void> {
    const description = make('NodeDescription', {
      hostname: this.#hostname,
      platform: { os: 'linux', architecture: 'x86_64' },
      resources: { nanoCpus: 64e9, memoryBytes: 256 * 2 ** 30 },
    })
    const request = decode('SessionRequest', encode('SessionRequest', { description, sessionId: '' }))
    for await (const { sessionId } of this.#dispatcher.session(request, this.#context())) {
      if (sessionId === this.#sessionId) continue
      this.#sessionId = sessionId
      this.#beat(sessionId)
      // It ends with the session, whose own stream tells why.
      this.#follow(sessionId).catch(() => undefined)
    }
  }

  /** The machine vanishes: no word to anybody. */
  stop(): void {
    const reason = new Error('the simulated node is gone')
    this.#stop.abort(reason)
    this.#calls.abort(reason)
  }

  #beat(sessionId: string): void {
    if (this.#calls.aborted || sessionId !== this.#sessionId) return
    this.#dispatcher.heartbeat({ sessionId, appliedNetworks: [] }, this.#context()).then(
      ({ periodMs }) => this.#clock.after(periodMs, () => this.#beat(sessionId)),
      () => undefined,
    )
  }

  async #follow(sessionId: string): Promise<void> {
    const request = { sessionId, takesNetworkChanges: true }
    for await (const message of this.#dispatcher.assignments(request, this.#context()))
      this.#take(decode('AssignmentsMessage', encode('AssignmentsMessage', message)))
  }

  #take({ changes }: AssignmentsMessage): void {
    const starting: Task[] = []
    for (const { assignment, action } of changes) {
      const task = assignment?.task
      if (task === undefined) continue
      if (action === 'remove') this.#states.delete(task.id)
      else if (compareTaskStates(task.desiredState, 'shutdown') >= 0) this.#becomes(task.id, 'shutdown')
      else if (!this.#states.has(task.id)) {
        this.#becomes(task.id, 'preparing')
        starting.push(task)
      }
    }
    this.#confirm(changes.flatMap(({ assignment }) => assignment?.network ?? []))
    if (starting.length > 0) this.#clock.after(START_MS, () => this.#started(starting))
    void this.#report()
  }

  #confirm(tables: readonly NetworkTable[]): void {
    if (tables.length === 0) return
    for (const table of tables) this.#onTable(table)
    const appliedNetworks = tables.map(({ networkId, revision }) => ({ networkId, revision }))
    // The session ended: the next one is sent all tables again.
    this.#dispatcher.confirmNetworks({ sessionId: this.#sessionId, appliedNetworks }, this.#context()).catch(() => {})
  }

  #started(tasks: readonly Task[]): void {
    for (const { id, networks } of tasks) {
      if (networks.length === 0) this.#runs(id)
      else {
        this.#onHealthy(id)
        this.#dispatcher.awaitBalancers({ taskId: id, withdrawn: false }, this.#context()).then(
          () => {
            this.#runs(id)
            void this.#report()
          },
          () => this.#states.delete(id),
        )
      }
    }
    void this.#report()
  }

  #runs(taskId: string): void {
    if (this.#states.get(taskId) === 'preparing') this.#becomes(taskId, 'running')
  }

  #becomes(taskId: string, state: TaskState): void {
    this.#states.set(taskId, state)
    this.#unreported.set(taskId, state)
  }

  async #report(): Promise<void> {
    if (this.#isReporting) return
    this.#isReporting = true
    while (this.#unreported.size > 0 && !this.#calls.aborted) {
      const told = this.#unreported
      this.#unreported = new Map()
      try {
        await this.#tell(told)
        for (const [taskId, state] of told) if (state === 'running') this.#onRunning(taskId)
      } catch {
        this.#unreported = new Map([...told, ...this.#unreported])
        await this.#clock.sleep(REPORT_AGAIN_MS)
      }
    }
    this.#isReporting = false
  }

  async #tell(states: ReadonlyMap<string, TaskState>): Promise<void> {
    const nowMs = this.#clock.nowMs()
    const updates = [...states].map(([taskId, state]) => ({ taskId, status: statusOf(state, nowMs) }))
    const request = encode('UpdateTaskStatusRequest', { sessionId: this.#sessionId, updates })
    await this.#dispatcher.updateTaskStatus(decode('UpdateTaskStatusRequest', request), this.#context())
  }

  #context(): RpcContext {
    return {
      identity: { nodeId: this.nodeId, role: 'worker', clusterId: 'scale' },
      remoteAddress: '10.0.0.1',
      isLocal: false,
      signal: this.#stop.signal,
      cancellation: this.#calls,
      metadata: {},
    }
  }
}

function statusOf(state: TaskState, nowMs: number): TaskStatus {
  return make('TaskStatus', {
    state,
    timestampMs: nowMs,
    message: state,
    container: { containerId: 'c'.repeat(64), pid: 4242 },
  })
}
