import type { ListTroublesResponse, Trouble } from '../../src/api/generated/troubles.ts'
import type { Clock } from '../../src/base/clock.ts'
import type { Logger } from '../../src/base/logger.ts'
import { TaskGroup } from '../../src/base/async/task-group.ts'
import type { LeaderService } from '../feature/feature.ts'
import { followStore } from '../store/follow-store.ts'
import type { ObjectStore, StoreCommit, StoreView } from '../store/object-store.ts'
import { NO_INVENTORIES, type VolumeInventories } from '../store/volume-inventories.ts'
import { MINUTE_MS, SECOND_MS, type ProblemHooks } from './finding.ts'
import type { ManagerReach } from './node-findings.ts'
import { ReportBoard } from './report-board.ts'
import { TroubleFinder } from './trouble-finder.ts'
import { SETTLE_MS, TroubleTracker } from './trouble-tracker.ts'

export const TROUBLES_MAX = 200
const LOOK_MS = 5 * SECOND_MS
/** A reader gets a list that is at most this old. */
const FRESH_MS = SECOND_MS
/** While nothing changes and nothing is wrong, only dates can pass. */
const IDLE_LOOK_MS = MINUTE_MS

export interface TroubleWatchParts {
  readonly store: ObjectStore
  readonly clock: Clock
  readonly logger: Logger
  readonly nodeId: string
  readonly features: readonly ProblemHooks[]
  readonly managers: () => readonly ManagerReach[]
  /** The last list of the previous leader. */
  readonly inherited: readonly Trouble[]
  readonly onList: (answer: ListTroublesResponse) => void
}

/** What a list was made from, and when. */
interface Look {
  readonly view: StoreView
  readonly managers: string
  readonly atMs: number
}

/** Keeps the list of troubles for one leadership. It writes nothing to the store. */
export class TroubleWatch implements LeaderService {
  readonly reports: ReportBoard
  readonly #parts: TroubleWatchParts
  readonly #group: TaskGroup
  readonly #finder: TroubleFinder
  readonly #tracker: TroubleTracker
  readonly #startedMs: number
  readonly #startedWallMs: number
  #inventories = (): VolumeInventories => NO_INVENTORIES
  #view: StoreView | undefined
  #last: Look | undefined

  constructor(parts: TroubleWatchParts) {
    this.#parts = parts
    this.#finder = new TroubleFinder(parts.features)
    this.#group = new TaskGroup(parts.logger)
    this.reports = new ReportBoard(parts.clock)
    this.#tracker = new TroubleTracker(parts.inherited, parts.clock.nowMs())
    this.#startedMs = parts.clock.monotonicMs()
    this.#startedWallMs = parts.clock.nowMs()
  }

  /** The volumes that nodes report, which say where the data of a failover is kept. */
  useInventories(inventories: () => VolumeInventories): void {
    this.#inventories = inventories
  }

  start(): void {
    const onCommit = (commit: StoreCommit): void => {
      this.#finder.follow(commit)
      this.#view = commit.view
    }
    this.#group.run('follow the store for troubles', signal => followStore(this.#parts, onCommit, signal))
    this.#group.run('look for troubles', async signal => {
      for (; ; await this.#parts.clock.sleep(LOOK_MS, signal)) this.refresh()
    })
  }

  /** Hands a new list to `onList`, unless the last one still holds. */
  refresh(): void {
    const [view, managers, atMs] = [this.#view, this.#parts.managers(), this.#parts.clock.monotonicMs()]
    if (view === undefined) return
    const [last, now] = [this.#last, { view, atMs, managers: JSON.stringify(managers) }]
    if (last !== undefined && atMs - last.atMs < (this.#isIdle(last, now) ? IDLE_LOOK_MS : FRESH_MS)) return
    this.#last = now
    try {
      this.#look(view, managers)
    } catch (err) {
      this.#parts.logger.error('could not look for troubles', { err })
    }
  }

  isFound(id: string): boolean {
    return this.#tracker.has(id)
  }

  isEnding(id: string): boolean {
    return this.#tracker.isEnding(id)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#group[Symbol.asyncDispose]()
    this.#view = undefined
  }

  #isIdle(last: Look, now: Look): boolean {
    const isSame = last.view === now.view && last.managers === now.managers && last.atMs - this.#startedMs >= SETTLE_MS
    return isSame && this.#tracker.isEmpty && this.reports.isEmpty && !this.#finder.isWaiting
  }

  #look(view: StoreView, managers: readonly ManagerReach[]): void {
    const { clock, nodeId, inherited, onList } = this.#parts
    const nowMs = clock.nowMs()
    const findings = this.#finder.find(
      { view, nowMs, open: this.#tracker.open },
      managers,
      this.reports,
      this.#inventories(),
    )
    const troubles = this.#tracker.update(findings, nowMs)
    // A cluster that this leader has founded has no past to catch up with.
    const isFounder = inherited.length === 0 && (view.cluster()?.meta?.createdAtMs ?? 0) >= this.#startedWallMs
    onList({
      list: {
        troubles: troubles.slice(0, TROUBLES_MAX),
        omitted: Math.max(0, troubles.length - TROUBLES_MAX),
        isSettled: isFounder || clock.monotonicMs() - this.#startedMs >= SETTLE_MS,
      },
      counts: this.#finder.count(view, managers, nodeId),
    })
  }
}
