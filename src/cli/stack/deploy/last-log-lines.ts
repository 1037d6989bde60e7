import type { ContainerInspectResponse } from '../../../api/engine/engine-json.ts'
import type { Task } from '../../../api/engine/swarm-json.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { CliContext } from '../../cli-context.ts'
import { readLogFrames } from '../../output/framed-stream.ts'

const LINES_MAX = 10
/** Time limit, so that an unreachable node does not delay the error message. */
const ANSWER_MS = 5_000

/** The last log lines of a task; none if they cannot be read. */
export async function lastLogLines(context: CliContext, taskId: string): Promise<readonly string[]> {
  const limit = new AbortController()
  const timer = context.clock.after(ANSWER_MS, () => limit.abort())
  const lines: string[] = []
  try {
    const stream = await context.api().stream('GET', `/tasks/${taskId}/logs`, {
      query: { stdout: true, stderr: true, tail: LINES_MAX },
      signal: AbortSignal.any([context.signal, limit.signal]),
    })
    for await (const { data } of readLogFrames(stream)) lines.push(...data.toString('utf8').trimEnd().split(/\r?\n/))
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !limit.signal.aborted) throw error
  } finally {
    timer.cancel()
  }
  return lines.slice(-LINES_MAX)
}

/** What the last health check of a task has printed; none if its container cannot be read. */
export async function lastHealthLines(context: CliContext, taskId: string): Promise<readonly string[]> {
  const signal = AbortSignal.any([context.signal, AbortSignal.timeout(ANSWER_MS)])
  try {
    const { Status } = await context.api().json<Task>('GET', `/tasks/${taskId}`, { signal })
    const path = `/containers/${Status?.ContainerStatus?.ContainerID ?? taskId}/json`
    const { State } = await context.api().json<ContainerInspectResponse>('GET', path, { signal })
    const lines = (State?.Health?.Log?.at(-1)?.Output ?? '').split(/\r?\n/)
    return lines.filter(line => line !== '').slice(-LINES_MAX)
  } catch (error) {
    context.signal.throwIfAborted()
    if (!(error instanceof ShoalError) && !signal.aborted) throw error
    return []
  }
}
