import { nonZeroExit } from '../../src/api/swarm/status-messages.ts'
import { OUT_OF_MEMORY } from '../../src/api/swarm/task-state.ts'
import { ShoalError } from '../../src/base/errors.ts'

/** Error of a task whose process exited with a status other than 0, or that was stopped as unhealthy. */
export function taskExit(exitCode: number, cause: string): ShoalError {
  return new ShoalError('unknown', 'task-exited', nonZeroExit(exitCode, cause))
}

/** Why a container has ended, beside its exit status; empty if that is not known. */
export function causeOf(
  state: { readonly OOMKilled?: boolean | null; readonly Error?: string | null } | null | undefined,
): string {
  return state?.Error || (state?.OOMKilled === true ? OUT_OF_MEMORY : '')
}
