import type { Service, Task, UpdateStatus } from '../../src/api/generated/objects.ts'
import { hasUnfinishedUpdate } from '../../src/api/swarm/update-state.ts'
import { replicasOf } from '../../src/api/swarm/defaults.ts'
import { isComposeService } from '../../src/api/swarm/stack.ts'
import { WAIT_VERBS } from '../../src/api/swarm/status-messages.ts'
import {
  isAtLeast,
  isInitializing,
  isJobMode,
  isStarted,
  isTaskDesired,
  serviceMode,
  stateOf,
} from '../../src/api/swarm/task-state.ts'
import type { StoreView } from '../store/object-store.ts'
import { rolloutOf } from '../store/rollout.ts'
import { hasGivenUp, isMeantToEnd, isMet, isMigration, whenCompleted, type DependencyContext } from './condition.ts'
import { dependenciesOf, findDependencies, findDependencyPath, type FoundDependency } from './dependencies.ts'

/**
 * How long an update waits in case a job that it depends on is updated too. `docker stack deploy` updates services one
 * by one, in any order.
 */
const JOB_UPDATE_GRACE_MS = 3_000

/**
 * Evaluates one service's dependencies during one reconciliation (D-985). A "job" here is any dependency that has to
 * complete, such as a migration. Returned texts complete the phrase "waits for". Created only for services that have
 * dependencies.
 */
export class StartOrder {
  readonly #service: Service
  readonly #context: DependencyContext
  /** Versions of which a task has reached a node: restarts of these do not wait for jobs. */
  readonly #startedVersions: ReadonlySet<number>
  /** Cached results of findAwaited(), by `isRestart`. */
  readonly #awaited = new Map<boolean, string | undefined>()
  #lookAgainMs = Infinity

  private constructor(service: Service, context: Omit<DependencyContext, 'lookAgainAt'>) {
    this.#service = service
    this.#context = {
      ...context,
      lookAgainAt: atMs => {
        this.#lookAgainMs = Math.min(this.#lookAgainMs, atMs)
      },
    }
    this.#startedVersions = new Set(
      context.view
        .tasksOfService(service.id)
        .filter(task => wasOnNode(task))
        .map(task => this.#versionOf(task)),
    )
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
    return this.#awaitedServices(
      this.#hasWaited(task) || this.#isRollback || this.#startedVersions.has(this.#versionOf(task)),
    )
  }

  /** The services that an update waits for before it replaces the first task. Until then the old tasks serve. */
  awaitedByUpdate(status: UpdateStatus | undefined): string | undefined {
    if (status?.state !== 'updating' || this.#hasBegun(status.startedAtMs)) return this.#awaitedServices(true)
    return this.#awaitedServices(false) ?? this.#jobAboutToBeUpdated(status.startedAtMs)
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
    if (this.#isRollback || this.#startedVersions.has(this.#service.specVersion) || !this.#awaitedServices(false))
      return undefined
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

  #awaitedServices(isRestart: boolean): string | undefined {
    if (!this.#awaited.has(isRestart))
      this.#awaited.set(isRestart, findAwaited(this.#service, { ...this.#context, isRestart }))
    return this.#awaited.get(isRestart)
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

  /**
   * The task's spec version: the current one if its spec is equivalent, and -1 for an earlier iteration of a Swarm job.
   */
  #versionOf(task: Task): number {
    const { specVersion, jobStatus } = this.#service
    if (isJobMode(serviceMode(this.#service)) && task.jobIteration !== jobStatus?.iteration) return -1
    return this.#context.isCurrent(this.#service, task) ? specVersion : task.specVersion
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
 * @param isRestart whether its version was started before: jobs that had to complete for that need not run again
 */
function findAwaited(
  service: Service,
  options: DependencyContext & { readonly isRestart: boolean },
): string | undefined {
  const directDependencies = findDependencies(options.view, service)
  const missing = (all: readonly FoundDependency[]): readonly string[] =>
    all.flatMap(dependency => whatIsMissing(service, dependency, options) ?? [])
  const direct = missing(directDependencies.filter(each => !options.isRestart || delaysRestart(service, each, options)))
  const awaited =
    direct.length > 0 || options.isRestart ? direct : missing(transitiveJobs(options.view, directDependencies))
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

function whatIsMissing(service: Service, dependency: FoundDependency, context: DependencyContext): string | undefined {
  const { target, condition, fullName, isOptional } = dependency
  if (target === undefined) return isOptional ? undefined : `${fullName} (there is no such service yet)`
  if (isMet(condition, target, context))
    return wouldCutShort(service, dependency, context)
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

/** Whether the service is a migration, and a running update is yet to stop tasks of this dependency. */
function wouldCutShort(service: Service, { target, condition }: FoundDependency, context: DependencyContext): boolean {
  const { view, isCurrent } = context
  if (target === undefined || condition === 'completed' || !isMeantToEnd(service)) return false
  if (rolloutOf(target).state !== 'running' || target.updateStatus?.state.endsWith('paused') === true) return false
  const isOutgoing = (task: Task): boolean => isStarted(task) && !isCurrent(target, task)
  return (
    view.tasksOfService(target.id).some(isOutgoing) &&
    isMigration(view, service) &&
    findDependencyPath(view, target, service) === undefined
  )
}
