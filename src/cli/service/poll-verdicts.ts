/** The polling loop of every command that waits for services. */
import { dependenciesOf, jobsAmong } from '../../api/engine/stack-jobs.ts'
import type { RolloutOutcome, Service, Task } from '../../api/engine/swarm-json.ts'
import type { CliContext } from '../cli-context.ts'
import type { Judgement, Snapshot, Verdict, WatchedService } from './judge.ts'
import { LeaderJudge } from './leader-judge.ts'
import { LegacyJudge } from './legacy-judge.ts'
import { MONITOR_NOTE, progressOf } from './service-progress.ts'
import { hasEnded, stateOf, timeOf } from './service-tasks.ts'

const POLL_MS = 250
/** Any server with a volume counts as initialising at first. That is worth saying only after this long. */
const SLOW_START_MS = 20_000

export interface PollOptions {
  /** Reads services, and the tasks of their current specs. */
  readonly read: () => Promise<readonly [readonly Service[], readonly Task[]]>
  readonly isWatched?: (service: Service) => boolean
  /** The services before the command changed them. A `service` command has none. */
  readonly before?: readonly Service[]
  /** The user has asked a service to roll back. */
  readonly isRollback?: boolean
}

/** Yields a verdict on each watched service, again and again, until the caller stops or the context aborts. */
export async function* pollVerdicts(
  context: CliContext,
  { read, isWatched = () => true, before, isRollback = false }: PollOptions,
): AsyncGenerator<Snapshot & Judgement, never> {
  const { clock } = context
  const [leader, legacy] = [new LeaderJudge(context, isRollback), new LegacyJudge(context, isRollback)]
  let startedAtMs = new Map<string, number>()
  let first: { readonly services: readonly Service[]; readonly ended: ReadonlySet<string> } | undefined
  for (;;) {
    const [services, tasks] = await read()
    const { ended, services: earlier } = (first ??= {
      services: before ?? services,
      ended: endedBefore(services, tasks),
    })
    const nowMs = clock.monotonicMs()
    const starting = tasks.filter(task => stateOf(task) === 'starting')
    startedAtMs = new Map(starting.map(({ ID = '' }) => [ID, startedAtMs.get(ID) ?? nowMs]))
    const slow = new Set([...startedAtMs].flatMap(([id, atMs]) => (nowMs - atMs >= SLOW_START_MS ? id : [])))
    const awaited = jobsAmong(services.filter(isWatched))
    const watched = services.filter(isWatched).map((service): WatchedService => {
      const own = services.length === 1 && !before ? tasks : tasks.filter(task => task.ServiceID === service.ID)
      const startingDependencies = startingDependenciesOf(service, services, tasks)
      const hints = { ended, slow, startingDependencies, isAwaited: awaited.has(service.Spec?.Name) }
      return {
        service,
        tasks: own,
        progress: progressOf(service, own, hints),
        before: before?.find(({ ID }) => ID === service.ID),
        newRollout: newRolloutOf(service, earlier),
      }
    })
    const snapshot = { watched, services, tasks, ended, isOneService: before === undefined }
    const judgement = (services.every(({ Verdict }) => Verdict !== undefined) ? leader : legacy).judge(snapshot)
    yield { ...snapshot, ...judgement, verdicts: judgement.verdicts.map(withWait) }
    await clock.sleep(POLL_MS, context.signal)
  }
}

/** The service's rollout, if it has ended since the services were as in `earlier`. */
function newRolloutOf({ ID, Rollout }: Service, earlier: readonly Service[]): RolloutOutcome | undefined {
  const old = earlier.find(each => each.ID === ID)?.Rollout
  return Rollout?.EndedAt === undefined || Rollout.EndedAt === old?.EndedAt ? undefined : Rollout
}

/** The ids of the tasks that ended before the last change of their service. */
function endedBefore(services: readonly Service[], tasks: readonly Task[]): ReadonlySet<string> {
  const changedAt = new Map(services.map(({ ID, UpdatedAt }) => [ID, Date.parse(UpdatedAt ?? '')]))
  const isEarlier = (task: Task): boolean => Date.parse(timeOf(task)) < (changedAt.get(task.ServiceID) ?? Infinity)
  return new Set(tasks.filter(task => hasEnded(task) && isEarlier(task)).map(({ ID = '' }) => ID))
}

/** The servers that the service depends on, and that have no verdict or do not listen yet. */
function startingDependenciesOf(
  service: Service,
  services: readonly Service[],
  tasks: readonly Task[],
): readonly string[] {
  const isOpening = (id: Service['ID']): boolean => tasks.some(task => task.ServiceID === id && task.Status?.Opening)
  const isStarting = (name: string): boolean =>
    services.some(({ ID, Spec, Verdict }) => Spec?.Name === name && (Verdict?.State === 'running' || isOpening(ID)))
  return dependenciesOf(service).flatMap(({ name, isJob }) => (!isJob && isStarting(name) ? name : []))
}

/** Shows what an update waits for, unless a task has more to say. */
function withWait(verdict: Verdict): Verdict {
  const { wait, isRoutine, service } = verdict
  if (!isRoutine) return verdict
  if (wait === 'monitor') return { ...verdict, note: MONITOR_NOTE }
  const isShown = wait === 'image' || wait === 'services'
  return isShown ? { ...verdict, note: service.UpdateStatus?.Message ?? '', isRoutine: false } : verdict
}
