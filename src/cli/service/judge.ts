/** What a command that waits for services asks a judge: leader-judge.ts, or legacy-judge.ts for other managers. */
import type { RolloutOutcome, Service, Task } from '../../api/engine/swarm-json.ts'
import type { WaitKind } from '../../api/generated/objects.ts'
import type { ServiceProgress } from './service-progress.ts'

const DEFAULT_MONITOR_MS = 5_000

export interface Judge {
  judge(snapshot: Snapshot): Judgement
}

/** The result of one poll. */
export interface Snapshot {
  readonly watched: readonly WatchedService[]
  /** The watched services and the others of their stack, and the tasks of their current specs. */
  readonly services: readonly Service[]
  readonly tasks: readonly Task[]
  /** The ids of the tasks that ended before the last change of their service. */
  readonly ended: ReadonlySet<string>
  /** A `service` command waits, which does not know the service as it was before. */
  readonly isOneService: boolean
}

export interface WatchedService {
  readonly service: Service
  readonly tasks: readonly Task[]
  readonly progress: ServiceProgress
  /** The service before the command changed it. */
  readonly before: Service | undefined
  /** Its rollout, if that has ended since then. */
  readonly newRollout: RolloutOutcome | undefined
}

export interface Judgement {
  readonly verdicts: readonly Verdict[]
  /** Words the stored failure of a revision. */
  readonly explain: (outcome: RolloutOutcome) => Promise<Explanation>
  /** A service without progress has failed, since its managers may never say so. */
  readonly failsStalls: boolean
}

export interface Verdict extends ServiceProgress {
  readonly service: Service
  /** `held`: its update is paused on request and its new tasks run, so nothing changes until a user acts. */
  readonly state: 'running' | 'succeeded' | 'held' | 'failed'
  /** Its update is paused on request, whether or not the new tasks run. */
  readonly isPaused: boolean
  readonly wait: WaitKind | undefined
  readonly failure?: {
    /** The managers have given up; otherwise they still retry. */
    readonly isFinal: boolean
    readonly explain: () => Promise<Explanation>
  }
}

export interface Explanation {
  /** The service to blame. For one that waits for a failed job, that is the job. */
  readonly name: string
  readonly reason: string
  /** The task whose log lines explain the failure. */
  readonly taskId?: string | undefined
  /** The setting that would have allowed the start. */
  readonly remedy?: string | undefined
}

export function isPauseOnRequest(wait: WaitKind | undefined): boolean {
  return wait === 'approval' || wait === 'user'
}

export function monitorMsOf({ Spec }: Service): number {
  return (Spec?.UpdateConfig?.Monitor ?? 0) / 1e6 || DEFAULT_MONITOR_MS
}
