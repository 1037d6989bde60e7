import { killError, type KillFacts } from '../../src/api/swarm/trouble/memory-kill.ts'
import { nonZeroExit } from '../../src/api/swarm/status-messages.ts'
import { ShoalError } from '../../src/base/errors.ts'

/** Error of a task whose process exited with a status other than 0, or that was stopped as unhealthy. */
export function taskExit(exitCode: number, cause: string): ShoalError {
  return new ShoalError('unknown', 'task-exited', nonZeroExit(exitCode, cause))
}

/** Why a container has ended, beside its exit status; empty if that is not known. */
export function causeOf(error: string | null | undefined, kill: KillFacts | undefined): string {
  return error || (kill === undefined ? '' : killError(kill))
}
