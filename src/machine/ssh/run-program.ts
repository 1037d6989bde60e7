import { spawn } from 'node:child_process'
import { Readable } from 'node:stream'
import { messageOf, ShoalError } from '../../base/errors.ts'
import type { MachineParts } from '../machine-parts.ts'

/** Only the end of the error output is kept. */
export const STDERR_CHARACTERS_MAX = 4_000

export interface ProgramResult {
  readonly status: number
  readonly stdout: string
  readonly stderr: string
}

/** Runs a program of this computer to its end. @throws ShoalError `program-missing` */
export async function runProgram(
  [program = '', ...args]: readonly string[],
  { environment, signal }: Pick<MachineParts, 'environment' | 'signal'>,
  input: string | Readable = '',
): Promise<ProgramResult> {
  signal.throwIfAborted()
  const child = spawn(program, args, { env: environment })
  const stop = (): boolean => child.kill()
  const source = typeof input === 'string' ? Readable.from([input]) : input
  const chunks: Buffer[] = []
  let stderr = ''
  child.stdout.on('data', (chunk: Buffer) => chunks.push(chunk))
  child.stderr.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)))
  // A program that ends early explains that by its status.
  child.stdin.on('error', () => source.destroy())
  source.pipe(child.stdin)
  signal.addEventListener('abort', stop)
  try {
    const status = await new Promise<number>((resolve, reject) => {
      source.once('error', reject)
      child.once('error', error => reject(programMissing(program, error)))
      child.once('close', code => resolve(code ?? 1))
    })
    signal.throwIfAborted()
    return { status, stdout: Buffer.concat(chunks).toString(), stderr: stderr.trim() }
  } finally {
    signal.removeEventListener('abort', stop)
    stop()
  }
}

export function programMissing(program: string, cause: unknown): ShoalError {
  const debian = /^s(?:sh|cp)/.test(program) ? 'openssh-client' : program
  const message = `cannot run ${program} (${messageOf(cause)}); install it: apt-get install ${debian}`
  return new ShoalError('failed-precondition', 'program-missing', message, { cause })
}
