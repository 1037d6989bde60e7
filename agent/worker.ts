import { make } from '../src/api/codec/codec.ts'
import type { Assignment, AssignmentChange, AssignmentsMessage } from '../src/api/generated/dispatcher.ts'
import type { Task, TaskStatus } from '../src/api/generated/objects.ts'
import { firstToStop } from '../src/api/swarm/labels/depends-on.ts'
import { compareTaskStates, isAtLeast, isTerminal } from '../src/api/swarm/task-state.ts'
import type { Clock } from '../src/base/clock.ts'
import type { Logger } from '../src/base/logger.ts'
import { poll } from '../src/base/async/poll.ts'
import { TaskGroup } from '../src/base/async/task-group.ts'
import { refOf, type Dependency, type DependencyRef, type Executor } from './exec/executor.ts'
import type { Reporter } from './reporter.ts'
import type { TaskDb } from './task-db.ts'
import { TaskManager, type SettleClients } from './task-manager.ts'

/** Time for networks to be removed when the node leaves the swarm. */
const WITHDRAWAL_MS_MAX = 10_000
const WITHDRAWAL_POLL_MS = 20
/** How long a task waits for its dependents at a shutdown. systemd's limit must leave a database time to stop. */
const ORDERED_STOP_MS = 60_000

export interface WorkerOptions {
  readonly executor: Executor
  readonly db: TaskDb
  readonly reporter: Reporter
  readonly settled: SettleClients
  readonly clock: Clock
  readonly logger: Logger
}

/** Runs the tasks that the managers assigned: one TaskManager each, stored over a restart. */
export class Worker implements AsyncDisposable {
  readonly #executor: Executor
  readonly #db: TaskDb
  readonly #reporter: Reporter
  readonly #settled: SettleClients
  readonly #clock: Clock
  readonly #logger: Logger
  readonly #managers = new Map<string, TaskManager>()
  readonly #removals: TaskGroup
  readonly #watchers = new Set<(manager: TaskManager) => void>()
  #isEnding = false

  constructor(options: WorkerOptions) {
    this.#executor = options.executor
    this.#db = options.db
    this.#reporter = options.reporter
    this.#settled = options.settled
    this.#clock = options.clock
    this.#logger = options.logger
    this.#removals = new TaskGroup(options.logger)
  }

  /** Resumes the tasks in the database. */
  async start(): Promise<void> {
    for (const { task, status } of await this.#db.load()) this.#manage(task, status)
  }

  /**
   * Applies one message of the assignments stream. A complete set stops and removes everything that it does not list.
   */
  async assign(message: AssignmentsMessage): Promise<void> {
    if (this.#isEnding) return
    const updates = message.changes.filter(change => change.action === 'update')
    for (const { assignment } of updates)
      for (const dependency of dependenciesOf(assignment)) this.#executor.provide(dependency)
    await this.#put(updates.flatMap(({ assignment }) => assignment?.task ?? []))
    const gone = message.type === 'complete' ? this.#unlisted(updates) : removalsOf(message.changes)
    for (const taskId of gone.taskIds) this.#remove(taskId)
    for (const ref of gone.dependencies) this.#executor.withdraw(ref)
  }

  /** Latest status of each task, for a manager that may have older ones. */
  statuses(): readonly (readonly [taskId: string, status: TaskStatus])[] {
    return [...this.#managers].map(([taskId, manager]) => [taskId, manager.status])
  }

  /** The tasks with their present status. */
  snapshot(): readonly Task[] {
    return this.tasks().map(({ task, status }) => ({ ...task, status }))
  }

  /** These tasks and their dependencies. */
  assignments(): readonly Assignment[] {
    return [
      ...this.#executor.held().map(({ kind, value }) => ({ [kind]: value })),
      ...this.snapshot().map(task => ({ task })),
    ]
  }

  tasks(): readonly TaskManager[] {
    return [...this.#managers.values()]
  }

  /** Calls back after each change of a task's status. Returns the function that unsubscribes. */
  watch(callback: (manager: TaskManager) => void): () => void {
    this.#watchers.add(callback)
    return () => this.#watchers.delete(callback)
  }

  /**
   * Stops and removes all tasks, because this node leaves the swarm. Refuses new tasks, such as replacements from the
   * managers, unless this fails.
   */
  async removeAll(): Promise<void> {
    this.#isEnding = true
    try {
      await Promise.all([...this.#managers.keys()].map(taskId => this.#forget(taskId)))
    } catch (error) {
      this.#isEnding = false
      throw error
    }
    for (const ref of this.#executor.provided()) this.#executor.withdraw(ref)
    // Networks are removed after their last container. Once the agent has stopped, nothing else would remove them.
    await poll(() => this.#executor.provided().length === 0, {
      clock: this.#clock,
      intervalMs: WITHDRAWAL_POLL_MS,
      timeoutMs: WITHDRAWAL_MS_MAX,
    })
  }

  /**
   * Stops all tasks with containers before a shutdown, and refuses new ones. Their final statuses are reported after
   * the next boot.
   */
  async endTasks(): Promise<void> {
    this.#isEnding = true
    const all = [...this.#managers.values()].filter(({ task }) => task.spec?.attachment === undefined)
    const left = new Set(all)
    const ending = new Map<TaskManager, Promise<unknown>>()
    const end = (managers: readonly TaskManager[]): void => {
      for (const manager of managers)
        if (!ending.has(manager))
          ending.set(
            manager,
            manager.end().then(() => left.delete(manager)),
          )
    }
    const timer = this.#clock.after(ORDERED_STOP_MS, () => end(all))
    while (left.size > 0) {
      end(firstToStop([...left], ({ task }) => task.serviceAnnotations))
      await Promise.race([...left].flatMap(manager => ending.get(manager) ?? []))
    }
    timer.cancel()
  }

  /** Containers keep running. */
  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#managers.values()].map(manager => manager[Symbol.asyncDispose]()))
    await this.#removals[Symbol.asyncDispose]()
  }

  async #put(tasks: readonly Task[]): Promise<void> {
    if (tasks.length === 0) return
    const problem = (await this.#db.putTasks(tasks)) ? undefined : this.#db.problem
    for (const task of tasks) {
      const manager = this.#managers.get(task.id)
      if (manager !== undefined) manager.update(task)
      else if (problem !== undefined && isToBegin(task)) await this.#reject(task, problem)
      else this.#manage(task, undefined)
    }
  }

  /** A task that is not stored gets no container: after a restart nothing would remove it. */
  async #reject(task: Task, err: string): Promise<void> {
    const status = make('TaskStatus', { state: 'rejected', timestampMs: this.#clock.nowMs(), message: 'assigned', err })
    this.#manage(task, status)
    await this.#onStatus(task.id, status)
  }

  #manage(task: Task, stored: TaskStatus | undefined): void {
    this.#managers.set(
      task.id,
      new TaskManager({
        task,
        status: statusToResume(task, stored),
        controller: this.#executor.createController(task),
        clock: this.#clock,
        logger: this.#logger,
        onStatus: (taskId, status) => this.#onStatus(taskId, status),
        settled: this.#settled,
      }),
    )
  }

  async #onStatus(taskId: string, status: TaskStatus): Promise<void> {
    await this.#db.putStatus(taskId, status)
    this.#reporter.report(taskId, status)
    const manager = this.#managers.get(taskId)
    if (manager !== undefined) for (const watcher of this.#watchers) watcher(manager)
  }

  #remove(taskId: string): void {
    this.#removals.run('remove task', () => this.#forget(taskId))
  }

  async #forget(taskId: string): Promise<void> {
    const manager = this.#managers.get(taskId)
    if (manager === undefined) return
    await manager.remove()
    // The agent stopped during the removal; its next start completes it.
    if (this.#removals.signal.aborted || this.#managers.get(taskId) !== manager) return
    this.#managers.delete(taskId)
    this.#reporter.forget(taskId)
    await this.#db.removeTask(taskId)
  }

  #unlisted(updates: readonly AssignmentChange[]): {
    readonly taskIds: readonly string[]
    readonly dependencies: readonly DependencyRef[]
  } {
    const taskIds = new Set(updates.map(({ assignment }) => assignment?.task?.id))
    const listed = new Set(updates.flatMap(({ assignment }) => dependenciesOf(assignment).map(refOf).map(keyOf)))
    return {
      taskIds: [...this.#managers.keys()].filter(id => !taskIds.has(id)),
      dependencies: this.#executor.provided().filter(ref => !listed.has(keyOf(ref))),
    }
  }
}

/**
 * The status from which a task continues after a restart: the later of the stored one and the managers'. An end that
 * only the managers know is their own decision, such as a rejection, and the container may still have to be stopped.
 */
function statusToResume(task: Task, stored: TaskStatus | undefined): TaskStatus {
  const assigned = task.status ?? make('TaskStatus', { state: 'assigned' })
  if (stored === undefined) return assigned
  return isTerminal(assigned.state) || compareTaskStates(stored.state, assigned.state) >= 0 ? stored : assigned
}

function isToBegin({ status, desiredState }: Task): boolean {
  return !isAtLeast(status?.state ?? 'assigned', 'accepted') && !isAtLeast(desiredState, 'shutdown')
}

function removalsOf(changes: readonly AssignmentChange[]): {
  readonly taskIds: readonly string[]
  readonly dependencies: readonly DependencyRef[]
} {
  const removed = changes.filter(change => change.action === 'remove').map(change => change.assignment)
  return {
    taskIds: removed.flatMap(assignment => (assignment?.task === undefined ? [] : [assignment.task.id])),
    dependencies: removed.flatMap(assignment => dependenciesOf(assignment).map(refOf)),
  }
}

function dependenciesOf(assignment: Assignment | undefined): readonly Dependency[] {
  if (assignment?.secret !== undefined) return [{ kind: 'secret', value: assignment.secret }]
  if (assignment?.config !== undefined) return [{ kind: 'config', value: assignment.config }]
  return assignment?.network === undefined ? [] : [{ kind: 'network', value: assignment.network }]
}

function keyOf(ref: DependencyRef): string {
  return `${ref.kind}/${ref.id}`
}
