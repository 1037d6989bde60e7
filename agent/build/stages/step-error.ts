import { messageOf, ShoalError } from '../../../src/base/errors.ts'
import { CommandFailed } from '../run/command-failed.ts'

/** A failed instruction, with its place in the Dockerfile, which clients show. */
export class StepError extends ShoalError {
  readonly line: number

  constructor(cause: unknown, line: number) {
    const { kind, code } =
      cause instanceof ShoalError ? cause : ({ kind: 'unknown', code: 'build-step-failed' } as const)
    super(kind, code, textOf(cause), { cause })
    this.line = line
  }
}

/** Attaches the instruction's line to a failure, unless the failure already has a line. */
export async function atLine<T>(line: number, work: () => T | Promise<T>): Promise<T> {
  try {
    return await work()
  } catch (error) {
    throw error instanceof StepError ? error : new StepError(error, line)
  }
}

/** Uses BuildKit's wording, because tools match on it. */
function textOf(cause: unknown): string {
  return cause instanceof CommandFailed
    ? `process ${JSON.stringify(cause.command.join(' '))} did not complete successfully: exit code: ${cause.exitCode}` +
        cause.reason
    : messageOf(cause)
}
