import type { Service, Task, UpdateStatus } from '../../src/api/generated/objects.ts'
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { lastGoodOf } from '../../src/api/swarm/last-good.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { WAIT_VERBS } from '../../src/api/swarm/status-messages.ts'
import {
  isAtLeast,
  isInitializing,
  isJobMode,
  isStarted,
  isTaskDesired,
  isTaskHealthy,
  isUnplaced,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { rolloutOf } from '../store/rollout.ts'
import { hasVersionOfSpec, haveSameVersion } from './task-version.ts'
import {
  hasGivenUp,
  isMeantToEnd,
  isMet,
  isMigration,
  isOfCurrentRun,
  whenCompleted,
  type DependencyContext,
} from './condition.ts'
import { dependenciesOf, findDependencies, findDependencyPath, type FoundDependency } from './dependencies.ts'

/**
 * How long an update waits in case a job that it depends on is updated too. `docker stack deploy` updates services one
 * by one, in any order.
 */
const JOB_UPDATE_GRACE_MS = 3_000

/**
 * What a start waits for, besides the conditions of the dependencies that keep running.
 * - `first`, of a version that has not started yet: jobs, and the updates of dependencies.
 * - `handover`, of an update that has begun: the updates of dependencies. The old task serves meanwhile.
 * - `restart`: nothing else, because the replica is down.
 */
type Start = 'first' | 'handover' | 'restart'

interface StartContext extends DependencyContext {
  readonly start: Start
}

/**
 * Evaluates one service's dependencies during one reconciliation (D-985). A "job" here is any dependency that has to
 * complete, such as a migration. Returned texts complete the phrase "waits for". Created only for services that have
 * dependencies.
 */
export class StartOrder {
  readonly #service: Service
  readonly #context: DependencyContext
  /** The tasks that have reached a node, one for each version number. */
  readonly #started: readonly Task[]
  readonly #isCurrentStarted: boolean
  /** Cached results of findAwaited(). */
  readonly #awaited = new Map<Start, string | undefined>()
  #lookAgainMs = Infinity

  private constructor(service: Service, context: Omit<DependencyContext, 'lookAgainAt'>) {
    this.#service = service
    this.#context = {
      ...context,
      lookAgainAt: atMs => {
        this.#lookAgainMs = Math.min(this.#lookAgainMs, atMs)
      },
    }
    const started = context.view
      .tasksOfService(service.id)
      .filter(task => wasOnNode(task) && isOfCurrentRun(service, task))
    this.#started = [...new Map(started.map(task => [task.specVersion, task])).values()]
    this.#isCurrentStarted = started.some(task => context.isCurrent(service, task))
  }

  /** Returns undefined for a service without dependencies. */
  static of(service: Service, context: Omit<DependencyContext, 'lookAgainAt'>): StartOrder | undefined {
    return dependenciesOf(service).length === 0 ? undefined : new StartOrder(service, context)
  }

  /**
   * When to check again even without a change: a returning node has had time to report its tasks, or
   * JOB_UPDATE_GRACE_MS is over. Infinity if only a change matters.
   */
  get lookAgainMs(): number {
    return this.#lookAgainMs
  }

  /**
   * The services that the task waits for before it starts. Only the first tasks of a version wait for jobs: not the
   * replacements of crashed tasks, nor the tasks of an update, which has waited itself.
   */
  awaitedBy(task: Task): string | undefined {
    // A task does not wait if it starts beside one that is leaving its node (`besideSinceMs`) or being rebalanced.
    const { besideSinceMs, moveReason, waitForPredecessor } = task.restart ?? {}
    if ((besideSinceMs !== undefined && !waitForPredecessor) || moveReason !== undefined) return undefined
    if (!this.#hasWaited(task) && !this.#isRollback && !this.hasVersionStarted(task))
      return this.#awaitedServices('first')
    const old = task.restart?.byUpdate === true ? this.#context.view.get('task', task.restart.predecessorId) : undefined
    return this.#awaitedServices(old !== undefined && isTaskDesired(old) && isTaskHealthy(old) ? 'handover' : 'restart')
  }

  /** Whether a task of this one's version has reached a node. The history may no longer have that task. */
  hasVersionStarted(task: Task): boolean {
    if (!isOfCurrentRun(this.#service, task)) return false
    if (this.#context.isCurrent(this.#service, task)) return this.#isCurrentStarted
    const good = task.restart === undefined ? undefined : lastGoodOf(this.#service)?.spec
    return (
      this.#started.some(other => haveSameVersion(task, other)) || (good !== undefined && hasVersionOfSpec(task, good))
    )
  }

  /** The services that an update waits for before it replaces the first task. Until then the old tasks serve. */
  awaitedByUpdate(status: UpdateStatus | undefined): string | undefined {
    if (status?.state !== 'updating' || this.#hasBegun(status.startedAtMs)) return this.#awaitedServices('handover')
    return this.#awaitedServices('first') ?? this.#jobAboutToBeUpdated(status.startedAtMs)
  }

  /**
   * When the last rollout of a dependency ended; Infinity while one is rolling out or initialising its data. Each
   * dependency has its own deadline.
   */
  get busyUntilMs(): number {
    const { view } = this.#context
    const ends = this.#allDependencies().flatMap(({ target }) => {
      if (target === undefined || findDependencyPath(view, target, this.#service) !== undefined) return []
      const { state, endedAtMs } = rolloutOf(target)
      const isBusy = state === 'running' && target.updateStatus?.pausedByUser !== true
      return isBusy || view.tasksOfService(target.id).some(isInitializing) ? Infinity : endedAtMs
    })
    return Math.max(0, ...ends)
  }

  /** A job that the current version waits for, but that has ended without completing. */
  get failedJob(): Service | undefined {
    if (this.#isRollback || this.#isCurrentStarted || !this.#awaitedServices('first')) return undefined
    const { view } = this.#context
    return this.#allDependencies()
      .flatMap(({ condition, isOptional, target }) => (condition === 'completed' && !isOptional && target) || [])
      .find(job => rolloutOf(job).state !== 'running' && !isMet('completed', job, this.#context) && isOver(view, job))
  }

  #allDependencies(): readonly FoundDependency[] {
    const directDependencies = findDependencies(this.#context.view, this.#service)
    return [...directDependencies, ...transitiveJobs(this.#context.view, directDependencies)]
  }

  /** When the last dependency update that restarts this service ended; 0 if there was none. */
  get dependencyUpdatedAtMs(): number {
    return lastDependencyUpdateMs(this.#context.view, this.#service)
  }

  /**
   * Whether an update created the task after waiting for the dependencies. An update does not wait before it replaces a
   * task that never started.
   */
  #hasWaited(task: Task): boolean {
    if (task.restart?.byUpdate !== true) return false
    // With a short task history the predecessor is deleted at once. Then use the task's own state.
    const first = this.#context.view.get('task', task.restart.predecessorId) ?? task
    return wasOnNode(first) && first.waitsFor === undefined
  }

  get #isRollback(): boolean {
    return this.#service.updateStatus?.state.startsWith('rollback') ?? false
  }

  /**
   * Whether the update has waited, and then replaced a task. Replacements of crashed tasks and of those that never
   * started may have the new version too, but do not count.
   */
  #hasBegun(updateStartedAtMs: number): boolean {
    return this.#context.view
      .tasksOfService(this.#service.id)
      .some(task => task.restart?.updateStartedAtMs === updateStartedAtMs && this.#hasWaited(task))
  }

  #awaitedServices(start: Start): string | undefined {
    if (!this.#awaited.has(start)) this.#awaited.set(start, findAwaited(this.#service, { ...this.#context, start }))
    return this.#awaited.get(start)
  }

  #jobAboutToBeUpdated(sinceMs: number): string | undefined {
    const { view, nowMs, lookAgainAt } = this.#context
    if (sinceMs + JOB_UPDATE_GRACE_MS <= nowMs) return undefined
    const job = findDependencies(view, this.#service).find(
      ({ condition, target }) =>
        condition === 'completed' && (target?.jobStatus?.lastExecutionMs ?? Infinity) < sinceMs - JOB_UPDATE_GRACE_MS,
    )
    if (job === undefined) return undefined
    lookAgainAt(sinceMs + JOB_UPDATE_GRACE_MS)
    return `${job.fullName} (it may be updated too)`
  }
}

/** End of the last update of a dependency that restarts the service; 0 if there was none. */
function lastDependencyUpdateMs(view: StoreView, service: Service): number {
  const times = findDependencies(view, service).map(({ restarts, target }) =>
    restarts && target !== undefined ? updatedMs(view, target) : 0,
  )
  return Math.max(0, ...times)
}

/** Whether the orchestrator is about to restart the service for the update of a dependency. */
export function isRestartDue(view: StoreView, service: Service): boolean {
  if (isJobMode(serviceMode(service)) || hasUnfinishedUpdate(service)) return false
  // `followedUntilMs` is the time of the last dependency update that the orchestrator has handled.
  return lastDependencyUpdateMs(view, service) > (service.followedUntilMs ?? 0)
}

function isOver(view: StoreView, job: Service): boolean {
  const tasks = view.tasksOfService(job.id)
  return tasks.length > 0 && !tasks.some(isTaskDesired)
}

function wasOnNode(task: Task): boolean {
  const state = stateOf(task)
  return (
    task.nodeId !== '' && isAtLeast(state, 'assigned') && (state !== 'shutdown' || task.status?.container !== undefined)
  )
}

/** Time at which an update last replaced all tasks of the service, or a job last completed. */
function updatedMs(view: StoreView, service: Service): number {
  const { updateStatus, jobStatus } = service
  if (jobStatus !== undefined) return jobStatus.iteration === 0 ? 0 : whenCompleted(service, view)
  const isDone = updateStatus?.state === 'completed' || updateStatus?.state === 'rollback-completed'
  return isDone && updateStatus.dirtySlotsTotal > 0 ? updateStatus.allReplacedAtMs : 0
}

/**
 * The services that have to be ready before the service's tasks start, as text that follows "waits for"; undefined if
 * there are none. Two services that wait for each other, as after a rollback, do not wait.
 */
function findAwaited(service: Service, options: StartContext): string | undefined {
  const isFirst = options.start === 'first'
  const directDependencies = findDependencies(options.view, service)
  const missing = (all: readonly FoundDependency[]): readonly string[] =>
    all.flatMap(dependency => whatIsMissing(service, dependency, options) ?? [])
  const direct = missing(directDependencies.filter(each => isFirst || delaysRestart(service, each, options)))
  const awaited = direct.length > 0 || !isFirst ? direct : missing(transitiveJobs(options.view, directDependencies))
  return awaited.length === 0 ? undefined : [...new Set(awaited)].join(' and ')
}

/**
 * Whether a version that has run waits for the dependency again. Under `shoal up`, one that has ended for good is not
 * awaited: a reboot ends a service with `restart: "no"`, and Compose starts its dependents all the same.
 */
function delaysRestart(service: Service, { condition, target }: FoundDependency, { view }: DependencyContext): boolean {
  const hasEnded = target !== undefined && hasGivenUp(target, view) && isOver(view, target)
  return condition !== 'completed' && !(hasEnded && isComposeService(service.spec?.annotations))
}

/**
 * The jobs that these dependencies wait for, directly or not. The old tasks of a dependency go on running while its
 * update waits for a migration, so they do not show that the migration is done.
 */
function transitiveJobs(view: StoreView, dependencies: readonly FoundDependency[]): readonly FoundDependency[] {
  const targets = new Map(dependencies.flatMap(({ target }) => (target === undefined ? [] : [[target.id, target]])))
  const jobs: FoundDependency[] = []
  // The loop also visits the targets that it adds.
  for (const service of targets.values())
    for (const dependency of findDependencies(view, service)) {
      if (dependency.condition === 'completed') jobs.push(dependency)
      if (dependency.target !== undefined) targets.set(dependency.target.id, dependency.target)
    }
  return jobs
}

function whatIsMissing(service: Service, dependency: FoundDependency, context: StartContext): string | undefined {
  const { target, condition, fullName, isOptional } = dependency
  if (target === undefined) return isOptional ? undefined : `${fullName} (there is no such service yet)`
  if (isMet(condition, target, context))
    return awaitsUpdate(service, dependency, context)
      ? `${fullName} ${WAIT_VERBS[condition]} after its update`
      : undefined
  const hasFailed = hasGivenUp(target, context.view)
  const isEmpty = serviceMode(target) === 'replicated' && replicasOf(target.spec) === 0
  if (isOptional && (hasFailed || isEmpty)) return undefined
  if (findDependencyPath(context.view, target, service) !== undefined) return undefined
  const what = `${fullName} ${WAIT_VERBS[condition]}`
  if (isEmpty) return `${what} (it has no replicas)`
  if (condition === 'completed' && !isMeantToEnd(target))
    return `${what} (it is restarted whenever it ends: set its restart condition to on-failure)`
  return hasFailed ? `${what} (it has failed)` : what
}

/**
 * Whether the start waits for a running update of the dependency, which counts only in the version that will stay. One
 * task of that version is enough. A migration waits for all, because it must not lose its connection halfway.
 */
function awaitsUpdate(service: Service, { target, condition }: FoundDependency, context: StartContext): boolean {
  const { view, isCurrent, start } = context
  if (target === undefined || condition === 'completed' || !isBeingUpdated(target)) return false
  if (findDependencyPath(view, target, service) !== undefined) return false
  const tasks = view.tasksOfService(target.id)
  if (isMigration(view, service)) return tasks.some(task => isStarted(task) && !isCurrent(target, task))
  const staying = tasks.filter(task => isCurrent(target, task))
  // A new task that finds no node may need a port or memory that this service frees only by its own update.
  const lacksNode = (task: Task): boolean => isTaskDesired(task) && stateOf(task) === 'pending' && isUnplaced(task)
  return start !== 'restart' && !isMet(condition, target, context, staying) && !staying.some(lacksNode)
}

/** The old tasks of a paused or failed update stay until a user acts. */
function isBeingUpdated(service: Service): boolean {
  return rolloutOf(service).state === 'running' && service.updateStatus?.state.endsWith('paused') !== true
}
