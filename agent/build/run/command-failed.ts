import { ShoalError } from '../../../src/base/errors.ts'

export class CommandFailed extends ShoalError {
  readonly command: readonly string[]
  readonly exitCode: number
  /** The suffix after the exit code in error messages: ": out of memory: …" after an OOM kill, otherwise ''. */
  readonly reason: string

  /** @param memoryLimit describes the limit, if a process of the command was OOM-killed */
  constructor(command: readonly string[], exitCode: number, memoryLimit?: string) {
    const reason = memoryLimit === undefined ? '' : `: out of memory: ${memoryLimit}`
    super(
      'failed-precondition',
      'command-failed',
      `The command '${command.join(' ')}' returned a non-zero code: ${exitCode}${reason}`,
    )
    this.command = command
    this.exitCode = exitCode
    this.reason = reason
  }
}
