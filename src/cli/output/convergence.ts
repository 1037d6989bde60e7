import type { Service, Task } from '../../api/engine/swarm-json.ts'
import { ShoalError } from '../../base/errors.ts'
import { printable, printableLine } from '../../base/text/printable.ts'
import type { CliContext } from '../cli-context.ts'
import { remedyLine } from '../service/failure-text.ts'
import { heldStatus, heldText, pauseAdvice } from '../service/paused-updates.ts'
import { pollVerdicts } from '../service/poll-verdicts.ts'

/**
 * Waits for the verdict that a service has converged on its spec, and shows the progress. As in Docker,
 * it waits for as long as the managers retry. A pause on request ends the wait.
 * @param options.isRollback after a requested rollback, a completed one is a success
 * @throws ShoalError `service-update-stopped` when the managers have given up, `no-such-object` for a removed service
 */
export async function waitForConvergence(
  context: CliContext,
  serviceId: string,
  options: { readonly quiet: boolean; readonly isRollback?: boolean },
): Promise<void> {
  const progress = new ProgressLine(context, options.quiet)
  const read = async () => [[await listService(context, serviceId)], await currentTasks(context, serviceId)] as const
  for await (const { verdicts } of pollVerdicts(context, { read, isRollback: options.isRollback }))
    for (const { service, name, state, done, wanted, note, hasNoTask, failure } of verdicts) {
      if (failure?.isFinal === true) {
        const { reason, remedy } = await failure.explain()
        const advice = `see: shoal service ps --no-trunc ${name}${remedyLine(remedy)}${pauseAdvice(service)}`
        throw new ShoalError('failed-precondition', 'service-update-stopped', `service ${name}: ${reason}; ${advice}`)
      }
      const count = `overall progress: ${done} out of ${wanted} tasks`
      if (state === 'held') {
        context.setExitCode(heldStatus([service]))
        return progress.endAloud(count, heldText([name], `shoal service rollback ${name}`))
      }
      if (state === 'succeeded' && hasNoTask) return progress.endAloud(count, `No node runs the service ${name}`)
      if (state === 'succeeded') return progress.end(`verify: Service ${serviceId} converged`)
      if (done >= wanted && note === '') progress.show(`${count}; verifying that tasks are stable`)
      else progress.show(`${count}${note === '' ? '' : ` (${note})`}`)
    }
}

/** A service with its status and the leader's verdict, which only lists have. @throws ShoalError `no-such-object` */
export async function listService(context: CliContext, id: string): Promise<Service> {
  const filters = JSON.stringify({ id: [id] })
  const services = await context.api().get('/services', { filters, status: true, rollout: true })
  const service = services.find(({ ID }) => ID === id)
  if (service !== undefined) return service
  throw new ShoalError('not-found', 'no-such-object', `service ${id} was removed while waiting for its tasks`)
}

async function currentTasks(context: CliContext, id: string): Promise<readonly Task[]> {
  return context.api().get('/tasks', { filters: JSON.stringify({ service: [id], '_up-to-date': ['true'] }) })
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
    else this.#context.stdout.write(`${text}\n`)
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
