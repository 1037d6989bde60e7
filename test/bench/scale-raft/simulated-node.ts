import { wholeTable } from '../../../agent/exec/executor.ts'
import { Reporter } from '../../../agent/reporter.ts'
import { Session, type SessionParts } from '../../../agent/session.ts'
import { leanTask } from '../../../manager/store/lean-task.ts'
import { make, decodeStored, encode } from '../../../src/api/codec/codec.ts'
import { CAPABILITY } from '../../../src/api/swarm/capability.ts'
import type { AssignmentsMessage, NetworkTable } from '../../../src/api/generated/dispatcher.ts'
import type { TaskState, TaskStatus, Task } from '../../../src/api/generated/objects.ts'
import { isAtLeast } from '../../../src/api/swarm/task-state.ts'
import { abortable } from '../../../src/base/async/abort.ts'
import { Backoff } from '../../../src/base/async/backoff.ts'
import type { Clock } from '../../../src/base/clock.ts'
import type { Logger } from '../../../src/base/logger.ts'
import type { Random } from '../../../src/base/random.ts'
import type { RpcClient } from '../../../src/base/rpc.ts'

/** From the moment that a task reaches the node to the one that it runs. */
const START_MS = 200
/** As an agent's. */
const BACKOFF = { baseMs: 100, maxMs: 600 }
const BLANK = make('TaskStatus', { container: { containerId: 'c'.repeat(64), pid: 4242 } })
/** By service and version. */
const FIRST_TASKS = new Map<string, Task>()
/** By network. Nodes with the same revision share its endpoints, or they would not fit into one process. */
const LAST_TABLES = new Map<string, NetworkTable>()

interface SimulatedNodeOptions {
  readonly hostname: string
  readonly pool: number
  readonly clock: Clock
  readonly random: Random
  readonly logger: Logger
  readonly dial: () => Promise<RpcClient>
  readonly onSessionEnd: (error: unknown) => void
}

/** An agent's real Session and Reporter, around a worker that only says that its tasks prepare, and then run. */
export class SimulatedNode {
  readonly #options: SimulatedNodeOptions
  readonly #reporter: Reporter
  readonly #statuses = new Map<string, TaskStatus>()
  readonly #tasks = new Map<string, Task>()
  readonly #tables = new Map<string, NetworkTable>()
  #onTable = (): void => {}
  #hasAssignments = false
  isRegistered = false

  constructor(options: SimulatedNodeOptions) {
    this.#options = options
    this.#reporter = new Reporter(options)
  }

  /** Whether its present session has brought the assignments, and all of its reports are acknowledged. */
  get isSettled(): boolean {
    return this.#hasAssignments && this.#reporter.pendingCount === 0
  }

  /** Keeps a session until the process ends. */
  async run(): Promise<never> {
    const { clock, random, dial, onSessionEnd } = this.#options
    const backoff = new Backoff({ ...BACKOFF, random })
    let previousSessionId = ''
    const onMessage = async ({ sessionId }: { readonly sessionId: string }): Promise<void> => {
      previousSessionId = sessionId
      this.isRegistered = true
      backoff.reset()
    }
    for (; ; await clock.sleep(backoff.next())) {
      await using client = await dial()
      const session = new Session({ ...this.#parts(), client, previousSessionId, onMessage })
      await session.run(new AbortController().signal).catch(onSessionEnd)
      this.#hasAssignments = this.isRegistered = false
    }
  }

  #parts(): SessionParts {
    const { hostname, pool, clock, logger } = this.#options
    const description = make('NodeDescription', {
      hostname,
      engineLabels: { pool: String(pool) },
      plugins: [{ type: 'Network', name: 'overlay' }],
      capability: CAPABILITY,
      platform: { os: 'linux', architecture: 'x86_64' },
      resources: { nanoCpus: 64e9, memoryBytes: 256 * 2 ** 30 },
    })
    return {
      ...{ clock, logger, reporter: this.#reporter, taskAccess: undefined },
      executor: partOf<'executor'>({
        describe: async () => description,
        configure: () => {},
        networkRevisions: () => new Map([...this.#tables].map(([id, { revision }]) => [id, revision])),
        watchNetworks: callback => {
          this.#onTable = callback
          return () => {}
        },
      }),
      worker: partOf<'worker'>({
        statuses: () => [...this.#statuses],
        assignments: () => [
          ...Array.from(this.#tables.values(), network => ({ network })),
          ...Array.from(this.#statuses, ([id, status]) => ({ task: { ...(this.#tasks.get(id) as Task), status } })),
        ],
        assign: async message => this.#take(message),
      }),
      logs: partOf<'logs'>({ run: (_, signal) => abortable(new Promise<never>(() => {}), signal) }),
    }
  }

  #take({ changes }: AssignmentsMessage): void {
    this.#hasAssignments = true
    for (const { assignment, action } of changes) {
      if (assignment?.network !== undefined) this.#program(assignment.network)
      if (assignment?.task === undefined) continue
      const { id, desiredState } = assignment.task
      if (assignment.task.status !== this.#statuses.get(id)) this.#tasks.set(id, compact(assignment.task))
      if (action === 'remove') this.#statuses.delete(id)
      else if (isAtLeast(desiredState, 'shutdown')) this.#becomes(id, 'shutdown')
      else if (!this.#statuses.has(id)) {
        this.#becomes(id, 'preparing')
        this.#options.clock.after(START_MS, () => {
          if (this.#statuses.get(id)?.state === 'preparing') this.#becomes(id, 'running')
        })
      }
    }
  }

  #program(sent: NetworkTable): void {
    const table = wholeTable(sent, this.#tables.get(sent.networkId))
    const known = LAST_TABLES.get(table.networkId)
    const shared = known?.revision === table.revision ? known : table
    LAST_TABLES.set(table.networkId, shared)
    this.#tables.set(table.networkId, { ...table, endpoints: shared.endpoints, services: shared.services })
    this.#onTable()
  }

  #becomes(taskId: string, state: TaskState): void {
    const status = { ...BLANK, state, message: state, timestampMs: this.#options.clock.nowMs() }
    this.#statuses.set(taskId, status)
    this.#reporter.report(taskId, status)
  }
}

/** Thousands of nodes share this process, so their tasks share equal parts, as on a manager. */
function compact(task: Task): Task {
  const key = `${task.serviceId}/${task.specVersion}`
  const first = FIRST_TASKS.get(key) ?? decodeStored('Task', encode('Task', task))
  FIRST_TASKS.set(key, first)
  const { spec, serviceAnnotations, endpoint, meta, status } = first
  return leanTask({ ...task, spec, serviceAnnotations, endpoint, status }, meta)
}

/** Only what a Session calls. */
function partOf<K extends keyof SessionParts>(part: Partial<SessionParts[K]>): SessionParts[K] {
  return part as SessionParts[K]
}
