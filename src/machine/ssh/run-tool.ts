import type { Readable } from 'node:stream'
import { messageOf, ShoalError } from '../../base/errors.ts'
import { runProgram, isStartError, type ProgramResult } from '../../system/run-program.ts'
import type { MachineDeps } from '../machine-deps.ts'

/** Runs ssh or another program that the user must have installed. @throws ShoalError `program-missing` */
export async function runTool(
  words: readonly string[],
  { environment, signal }: Pick<MachineDeps, 'environment' | 'signal'>,
  input: string | Readable = '',
  onStdout?: (chunk: Buffer) => void,
): Promise<ProgramResult> {
  try {
    return await runProgram(words, { environment, signal, input, onStdout })
  } catch (error) {
    throw isStartError(error) ? programMissing(words[0] ?? '', error) : error
  }
}

export function programMissing(program: string, cause: unknown): ShoalError {
  const message = `cannot run ${program} (${messageOf(cause)}); ${remedyFor(program)}`
  return new ShoalError('failed-precondition', 'program-missing', message, { cause })
}

function remedyFor(program: string): string {
  const isSsh = /^s(?:sh|cp)/.test(program)
  if (process.platform === 'darwin') return `install it: brew install ${isSsh ? 'openssh' : program}`
  if (process.platform !== 'win32') return `install it: apt-get install ${isSsh ? 'openssh-client' : program}`
  return isSsh
    ? 'add "OpenSSH Client" under "Optional features" in the settings of Windows'
    : 'Windows does not have it'
}
