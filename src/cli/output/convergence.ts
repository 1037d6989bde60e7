import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { printable, printableLine } from '../../base/text/printable.ts'
import type { CliContext } from '../cli-context.ts'
import { FailureWatch, withCause } from '../service/failure-watch.ts'
import {
  endedBefore,
  heldStatus,
  heldText,
  pauseAdvice,
  progressOf,
  type ServiceFailure,
  type ServiceProgress,
} from '../service/service-progress.ts'
import { withoutSeconds } from './live-lines.ts'

const POLL_MS = 200
const DEFAULT_MONITOR_MS = 5000

/**
 * Waits for a service to converge on its spec, shows the progress, and then monitors it for one monitor period. As in
 * Docker, it waits for as long as the managers retry. A pause on request ends the wait.
 * @param options.isRollback after a requested rollback, a completed one is a success
 * @throws ShoalError `service-update-stopped` when the managers have given up, `no-such-object` for a removed service
 */
export async function waitForConvergence(
  context: CliContext,
  serviceId: string,
  options: { readonly quiet: boolean; readonly isRollback?: boolean },
): Promise<void> {
  const { clock } = context
  const progress = new ProgressLine(context, options.quiet)
  const failures = new FailureWatch()
  let ended: ReadonlySet<string> | undefined
  let stableSinceMs: number | undefined
  let wasRunning = false
  for (;;) {
    const [service, tasks] = await readService(context, serviceId)
    wasRunning ||= service.Rollout?.State === 'running'
    ended ??= endedBefore([service], tasks)
    const current = progressOf(
      service,
      tasks,
      options.isRollback === true ? { ended, updateStatus: service.UpdateStatus } : { ended },
    )
    const { name, done, wanted, note, isDone } = current
    const nowMs = clock.monotonicMs()
    const failure = failures.check(current, nowMs) ?? failureWithoutTasks(service, current)
    if (failure?.isFinal === true) {
      const { reason } = await withCause(context, service, failure)
      const text = `service ${name}: ${reason}; see: shoal service ps --no-trunc ${name}${pauseAdvice(service)}`
      throw new ShoalError('failed-precondition', 'service-update-stopped', text)
    }
    const count = `overall progress: ${done} out of ${wanted} tasks`
    if (current.isHeld === true) {
      context.setExitCode(heldStatus([service]))
      return progress.endAloud(count, heldText([name], `shoal service rollback ${name}`))
    }
    if (isDone) {
      stableSinceMs ??= nowMs
      const leftMs = monitorMs(service) - (nowMs - stableSinceMs)
      // Docker and older managers store no outcome, and an unchanged service has only an old one.
      const isStable = wasRunning ? service.Rollout?.State === 'succeeded' : leftMs <= 0
      if (isStable && current.hasNoTask === true) return progress.endAloud(count, `No node runs the service ${name}`)
      if (isStable) break
      progress.show(
        `${count}; verifying for ${Math.max(1, Math.ceil(leftMs / 1000))} more seconds that tasks are stable`,
      )
    } else {
      stableSinceMs = undefined
      progress.show(`${count}${note === '' ? '' : ` (${note})`}`)
    }
    await clock.sleep(POLL_MS, context.signal)
  }
  progress.end(`verify: Service ${serviceId} converged`)
}

/** A service and the tasks of its current spec. */
async function readService(context: CliContext, id: string): Promise<readonly [Service, readonly Task[]]> {
  const api = context.api()
  const byId = JSON.stringify({ id: [id] })
  const services = await api.get('/services', { filters: byId, status: true, rollout: true })
  const service = services.find(({ ID }) => ID === id)
  if (service === undefined)
    throw new ShoalError('not-found', 'no-such-object', `service ${id} was removed while waiting for its tasks`)
  const ofService = JSON.stringify({ service: [id], '_up-to-date': ['true'] })
  return [service, await api.get('/tasks', { filters: ofService })]
}

/** A global service wants no task on a node where one has failed for good, so only its rollout tells of that. */
function failureWithoutTasks({ Rollout }: Service, { hasNoTask }: ServiceProgress): ServiceFailure | undefined {
  if (hasNoTask !== true || Rollout?.State !== 'failed') return undefined
  return { reason: Rollout.Reason ?? '', afterMs: 0, isFinal: true }
}

function monitorMs(service: Service): number {
  const monitorNs = service.Spec?.UpdateConfig?.Monitor
  return monitorNs === undefined || monitorNs === 0 ? DEFAULT_MONITOR_MS : monitorNs / 1e6
}

/** A progress line: rewritten in place on a terminal, elsewhere printed at each change. */
class ProgressLine {
  readonly #context: CliContext
  readonly #quiet: boolean
  #last = ''

  constructor(context: CliContext, quiet: boolean) {
    this.#context = context
    this.#quiet = quiet
  }

  show(given: string): void {
    const text = printableLine(given)
    if (this.#quiet || text === this.#last) return
    if (this.#context.stdout.isTTY === true) this.#context.stdout.write(`\r\x1b[K${text}`)
    else if (withoutSeconds(text) !== withoutSeconds(this.#last)) this.#context.stdout.write(`${text}\n`)
    this.#last = text
  }

  /** Ends with a text that `--quiet` does not hide. */
  endAloud(line: string, text: string): void {
    this.end(line)
    this.#context.stderr.write(`${printable(text)}\n`)
  }

  end(given: string): void {
    if (this.#quiet) return
    const text = printable(given)
    this.#context.stdout.write(this.#context.stdout.isTTY === true ? `\r\x1b[K${text}\n` : `${text}\n`)
  }
}
