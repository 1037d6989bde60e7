/** When a command stops waiting for a stack that makes no progress. The cluster goes on without it. */
import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { updateLabelsOf } from '../../api/swarm/labels/update-labels.ts'
import { COMPOSE_SERVICE_LABEL } from '../../api/swarm/stack.ts'
import type { Clock } from '../../base/clock.ts'
import { humanDuration } from '../../base/duration.ts'
import { ShoalError } from '../../base/errors.ts'
import type { CliContext } from '../cli-context.ts'
import type { WatchedService } from '../service/judge.ts'
import type { ServiceProgress } from '../service/service-progress.ts'
import { readRevisions, type Revision } from './read-revisions.ts'
import { lastLogLines, section } from './start-failure.ts'

/** A node counts the first minute of a start as work on data, whatever it sees. */
const UNOBSERVED_MS = 70_000

/**
 * Measures how long a rollout has made no progress. Progress is a slot reaching a task state for the first time, so
 * restarts and repeated cron runs do not count.
 */
export class StallWatch {
  readonly #clock: Clock
  readonly #reached = new Set<string>()
  #lastProgressMs: number

  constructor(clock: Clock) {
    this.#clock = clock
    this.#lastProgressMs = clock.monotonicMs()
  }

  /** @returns the time since the last progress, once that is more than the services allow */
  check(tasks: readonly Task[], isBusy: boolean, services: readonly Service[]): number | undefined {
    const [{ size }, nowMs] = [this.#reached, this.#clock.monotonicMs()]
    for (const { ServiceID, Slot, NodeID, Status } of tasks)
      this.#reached.add(`${ServiceID} ${Slot || NodeID} ${Status?.State}`)
    if (this.#reached.size > size || isBusy) this.#lastProgressMs = nowMs
    const stalledMs = nowMs - this.#lastProgressMs
    return stalledMs > stallTimeoutMs(services) ? stalledMs : undefined
  }
}

/** How long the slowest service may show no progress: its progress timeout plus its configured delays. */
function stallTimeoutMs(services: readonly Service[]): number {
  const times = services.map(({ Spec }) => {
    const { Healthcheck, StopGracePeriod } = Spec?.TaskTemplate?.ContainerSpec ?? {}
    const waitsNs = [Healthcheck?.StartPeriod, StopGracePeriod, Spec?.UpdateConfig?.Delay, Spec?.UpdateConfig?.Monitor]
    const { progressTimeoutMs } = updateLabelsOf({ name: '', labels: Spec?.Labels ?? {} })
    return waitsNs.reduce<number>((ms, ns) => ms + (ns ?? 0) / 1e6, progressTimeoutMs || Infinity)
  })
  return Math.max(0, ...times)
}

export function stallText({ note }: ServiceProgress, stalledMs: number): string {
  return `nothing has changed for ${humanDuration(stalledMs).toLowerCase()}${note && `; ${note}`}`
}

/** The error for a service without a running rollout, which therefore has no deadline on the leader. */
export function stoppedWaiting(pending: ServiceProgress, stalledMs: number): ShoalError {
  const message =
    `service ${pending.name} is not up: ${stallText(pending, stalledMs)}\n` +
    `The cluster keeps trying. All its tasks: shoal service ps --no-trunc ${pending.name}`
  return new ShoalError('deadline-exceeded', 'wait-timeout', message)
}

/**
 * The error to stop waiting with if a task still works on its data. Shoal cannot tell a long import from a program that
 * fails again and again inside its container, so the user chooses.
 */
export async function stillInitializing(
  context: CliContext,
  stack: string,
  watched: readonly Pick<WatchedService, 'service' | 'tasks'>[],
  stalledMs: number,
): Promise<ShoalError | undefined> {
  const isInitializing = ({ Status }: Task): boolean => Status?.Initializing === true
  const { service, tasks } = watched.find(each => each.tasks.some(isInitializing)) ?? {}
  const id = tasks?.find(isInitializing)?.ID
  if (service === undefined || id === undefined || stalledMs < UNOBSERVED_MS) return undefined
  const [log, revisions] = await Promise.all([lastLogLines(context, id), readRevisions(context, stack)])
  const target = rollbackTarget(revisions)
  const again = service.Spec?.Labels?.[COMPOSE_SERVICE_LABEL] === undefined ? 'run the command again' : 'shoal up'
  const message =
    `${service.Spec?.Name} is not healthy after ${humanDuration(stalledMs).toLowerCase()} of waiting. ` +
    'Within the last minute it has changed files in its volumes or moved data, so it may be initialising, and is ' +
    'left running.' +
    `${section('Last log lines', log)}\nThe deployment goes on; shoal service logs ${service.Spec?.Name} shows more.` +
    `\n  to keep waiting:  ${again}` +
    (target === undefined ? '' : `\n  to go back:       shoal stack rollback ${stack} ${target}`)
  return new ShoalError('deadline-exceeded', 'still-initializing', message)
}

/** The newest revision that has succeeded, unless that is the one in place. */
function rollbackTarget(revisions: readonly Revision[]): number | undefined {
  const at = revisions.findIndex(({ Outcome, Unconfirmed, Unapproved }) =>
    Outcome === undefined ? !Unconfirmed && !Unapproved : Outcome.State === 'succeeded',
  )
  return at > 0 ? revisions[at]?.Number : undefined
}
