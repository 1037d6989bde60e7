import { ShoalError } from '../../base/errors.ts'
import { hasText } from '../../client/error-text.ts'
import { type CliContext } from '../cli-context.ts'
import { readLogFrames } from '../output/framed-stream.ts'
import { remedyLine } from '../service/failure-text.ts'
import type { Explanation } from '../service/judge.ts'

const LOG_LINES_MAX = 10
/** Time limit, so that an unreachable node does not delay the error message. */
const LOG_TIMEOUT_MS = 5_000

/** A service has failed to start. The message has the reason and the last log lines. */
export class StartFailure extends ShoalError {
  readonly service: string
  readonly reason: string
  readonly taskId: string | undefined

  constructor(service: string, reason: string, details: string, taskId?: string) {
    super('failed-precondition', 'stack-failed', `service ${service} failed to start: ${reason}${details}`)
    this.service = service
    this.reason = reason
    this.taskId = taskId
  }
}

export async function startFailure(
  context: CliContext,
  { name: service, reason, taskId, remedy }: Explanation,
  advice = '',
): Promise<StartFailure> {
  const log = taskId === undefined ? [] : await lastLogLines(context, taskId)
  const isUnhealthy = taskId !== undefined && hasText(reason, 'unhealthy')
  const health = isUnhealthy ? await lastHealthLines(context, taskId) : []
  const silence = isUnhealthy && health.length === 0 ? '\nIts health check failed, and printed nothing.' : ''
  const lines = silence + section('Its health check printed', health) + section('Last log lines', log)
  return new StartFailure(
    service,
    reason,
    `${lines}${remedyLine(remedy)}\nAll its tasks: shoal service ps --no-trunc ${service}${advice}`,
    taskId,
  )
}

export function section(title: string, lines: readonly string[]): string {
  return lines.length === 0 ? '' : `\n${title}:\n${lines.map(line => `  ${line}`).join('\n')}`
}

/** The last log lines of a task; none if they cannot be read. */
export async function lastLogLines(
  context: CliContext,
  taskId: string,
  tail = LOG_LINES_MAX,
): Promise<readonly string[]> {
  const limit = new AbortController()
  const timer = context.clock.after(LOG_TIMEOUT_MS, () => limit.abort())
  const lines: string[] = []
  try {
    const stream = await context.api().stream('GET', `/tasks/${taskId}/logs`, {
      query: { stdout: true, stderr: true, tail },
      signal: AbortSignal.any([context.signal, limit.signal]),
    })
    for await (const { data } of readLogFrames(stream)) lines.push(...data.toString('utf8').trimEnd().split(/\r?\n/))
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !limit.signal.aborted) throw error
  } finally {
    timer.cancel()
  }
  return lines.slice(-tail)
}

/** What the last health check of a task has printed; none if its container cannot be read. */
async function lastHealthLines(context: CliContext, taskId: string): Promise<readonly string[]> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(LOG_TIMEOUT_MS)])
  try {
    const { Status } = await context.api().json('GET', `/tasks/${taskId}`, { signal })
    const path = `/containers/${Status?.ContainerStatus?.ContainerID ?? taskId}/json` as const
    const { State } = await context.api().json('GET', path, { signal })
    const lines = (State?.Health?.Log?.at(-1)?.Output ?? '').split(/\r?\n/)
    return lines.filter(line => line !== '').slice(-LOG_LINES_MAX)
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !signal.aborted) throw error
    return []
  }
}
