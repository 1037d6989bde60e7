import type { ListTroublesResponse, Trouble } from '../../src/api/generated/troubles.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import type { LeaderService } from '../feature/feature.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../store/object-store.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../store/volume-inventories.ts'
import { MINUTE_MS, SECOND_MS, type TroubleHooks } from './finding.ts'
import type { ManagerReachability } from './node-findings.ts'
import { NodeReportCache } from './node-report-cache.ts'
import { TroubleDetector } from './trouble-detector.ts'
import { SETTLE_MS, TroubleTracker } from './trouble-tracker.ts'

export const TROUBLES_MAX = 200
const POLL_INTERVAL_MS = 5 * SECOND_MS
/** Maximum age of the trouble list that a reader gets. */
const LIST_AGE_MAX_MS = SECOND_MS
/** Evaluation interval of a healthy, unchanged cluster, where only a passing deadline can cause a trouble. */
const IDLE_POLL_INTERVAL_MS = MINUTE_MS

export interface TroubleMonitorDeps {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: string
  readonly features: readonly TroubleHooks[]
  readonly managers: () => readonly ManagerReachability[]
  /** The last list of the previous leader. */
  readonly inherited: readonly Trouble[]
  readonly onList: (answer: ListTroublesResponse) => void
}

/** The inputs and the time of one evaluation, for detecting that nothing has changed since. */
interface Evaluation {
  readonly view: StoreView
  readonly managers: string
  readonly atMs: number
}

/** Periodically evaluates the cluster's troubles while this manager is the leader. Writes nothing to the store. */
export class TroubleMonitor implements LeaderService {
  readonly reports: NodeReportCache
  readonly #deps: TroubleMonitorDeps
  readonly #group: TaskGroup
  readonly #detector: TroubleDetector
  readonly #tracker: TroubleTracker
  readonly #startedMs: number
  readonly #startedWallMs: number
  #inventories = (): VolumeInventories => NO_INVENTORIES
  #view: StoreView | undefined
  #last: Evaluation | undefined
  #answer: ListTroublesResponse | undefined
  #isCaughtUp = true

  constructor(deps: TroubleMonitorDeps) {
    this.#deps = deps
    this.#detector = new TroubleDetector(deps.features)
    this.#group = new TaskGroup(deps.logger)
    this.reports = new NodeReportCache(deps.clock)
    this.#tracker = new TroubleTracker(deps.inherited, deps.clock.nowMs())
    this.#startedMs = deps.clock.monotonicMs()
    this.#startedWallMs = deps.clock.nowMs()
  }

  /** Sets the source of the nodes' volume lists, which show where data from before a failover is kept. */
  useInventories(inventories: () => VolumeInventories): void {
    this.#inventories = inventories
  }

  start(): void {
    const onCommit = (commit: StoreCommit): void => {
      this.#detector.follow(commit)
      this.#view = commit.view
    }
    this.#group.run('follow the store for troubles', signal => followStore(this.#deps, onCommit, signal))
    this.#group.run('detect troubles', async signal => {
      for (; ; await this.#deps.clock.sleep(this.#isCaughtUp ? POLL_INTERVAL_MS : 0, signal)) this.refresh()
    })
  }

  /** Evaluates the troubles and passes the list to `onList`, unless the last list is still fresh. */
  refresh(): void {
    const [view, managers, atMs] = [this.#view, this.#deps.managers(), this.#deps.clock.monotonicMs()]
    if (view === undefined) return
    this.#isCaughtUp = this.#detector.catchUp(view, this.#deps.clock.nowMs())
    if (!this.#isCaughtUp) return
    const [last, current] = [this.#last, { view, atMs, managers: JSON.stringify(managers) }]
    if (
      last !== undefined &&
      atMs - last.atMs < (this.#isIdle(last, current) ? IDLE_POLL_INTERVAL_MS : LIST_AGE_MAX_MS)
    )
      return
    this.#last = current
    try {
      this.#answer = this.#evaluate(view, managers)
    } catch (err) {
      this.#deps.logger.error('trouble detection failed', { err })
      // The last list stays, but no longer shows that nothing else is wrong.
      if (this.#answer?.list) this.#answer = { ...this.#answer, list: { ...this.#answer.list, isSettled: false } }
    }
    if (this.#answer !== undefined) this.#deps.onList(this.#answer)
  }

  /** Whether the trouble is tracked, even if it is not listed. */
  isFound(id: string): boolean {
    return this.#tracker.has(id)
  }

  /** Whether the trouble is probably over: recovering, or no longer detected. */
  isEnding(id: string): boolean {
    return this.#tracker.isEnding(id)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    this.#view = undefined
  }

  #isIdle(last: Evaluation, current: Evaluation): boolean {
    const isSame =
      last.view === current.view && last.managers === current.managers && last.atMs - this.#startedMs >= SETTLE_MS
    return isSame && this.#tracker.isEmpty && this.reports.isEmpty && !this.#detector.hasRecentCrashes
  }

  #evaluate(view: StoreView, managers: readonly ManagerReachability[]): ListTroublesResponse {
    const { clock, nodeId, inherited } = this.#deps
    const nowMs = clock.nowMs()
    const findings = this.#detector.find(
      { view, nowMs, open: this.#tracker.open },
      managers,
      this.reports,
      this.#inventories(),
    )
    const troubles = this.#tracker.update(findings, nowMs)
    // If this leader initialized the cluster, there are no earlier troubles to rediscover.
    const isNewCluster = inherited.length === 0 && (view.cluster()?.meta?.createdAtMs ?? 0) >= this.#startedWallMs
    return {
      list: {
        troubles: troubles.slice(0, TROUBLES_MAX),
        omitted: Math.max(0, troubles.length - TROUBLES_MAX),
        // Until a new leader has had time to hear from all nodes, a trouble missing from the list may not be over.
        isSettled: isNewCluster || clock.monotonicMs() - this.#startedMs >= SETTLE_MS,
      },
      counts: this.#detector.count(view, managers, nodeId),
      notes: this.#detector.notes,
      pending: this.#tracker.pending.slice(0, TROUBLES_MAX),
    }
  }
}
