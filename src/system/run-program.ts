import { spawn, type StdioOptions } from 'node:child_process'
import { Readable } from 'node:stream'

/** Only the end of the error output is kept. */
export const STDERR_CHARACTERS_MAX = 4_000

export interface ProgramOptions {
  /** Defaults to this process's environment. */
  readonly environment?: Readonly<Record<string, string | undefined>>
  /** The working directory. Defaults to this process's. */
  readonly folder?: string
  /**
   * Output beyond this limit stops the program with SIGTERM. The captured output then exceeds the limit, which shows
   * that it was cut off.
   */
  readonly stdoutBytesMax?: number
  /** Default: UTF-8. */
  readonly stdoutEncoding?: BufferEncoding
  /** Also gets the output, as it arrives. */
  readonly onStdout?: (chunk: Buffer) => void
  /** Ends the program with SIGTERM. */
  readonly signal?: AbortSignal
  /** Absent: the program reads from /dev/null. */
  readonly input?: string | Readable
  /** For a program that shares the terminal, or that leaves a process behind which would keep the pipes open. */
  readonly stdio?: StdioOptions
}

export interface ProgramResult {
  /** 1 when a signal ended the program. */
  readonly status: number
  readonly endedBy: NodeJS.Signals | undefined
  readonly stdout: string
  /** Trimmed. */
  readonly stderr: string
}

/**
 * Runs a program to its end. The process is spawned synchronously. A non-zero exit status does not throw.
 * @throws the spawn error (see `isStartError`), an error of the input stream, or the signal's reason
 */
export async function runProgram(
  [program = '', ...args]: readonly string[],
  {
    environment,
    folder,
    stdoutBytesMax = Infinity,
    stdoutEncoding,
    onStdout,
    signal,
    input,
    stdio = [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe'],
  }: ProgramOptions = {},
): Promise<ProgramResult> {
  signal?.throwIfAborted()
  const child = spawn(program, args, { env: environment, cwd: folder, stdio })
  const stop = (): void => {
    if (child.pid !== undefined) child.kill()
    // The program's own children may keep the pipes open.
    child.stdout?.destroy()
    child.stderr?.destroy()
  }
  const source = typeof input === 'string' ? Readable.from([input]) : input
  const chunks: Buffer[] = []
  let stderr = ''
  let stdoutBytes = 0
  child.stdout?.on('data', (chunk: Buffer) => {
    chunks.push(chunk)
    onStdout?.(chunk)
    if ((stdoutBytes += chunk.length) > stdoutBytesMax) stop()
  })
  child.stderr?.on('data', (chunk: Buffer) => (stderr = (stderr + chunk.toString()).slice(-STDERR_CHARACTERS_MAX)))
  // A write error is not reported: if the program exits early, its exit status says why.
  child.stdin?.on('error', () => source?.destroy())
  if (child.stdin) source?.pipe(child.stdin)
  signal?.addEventListener('abort', stop)
  try {
    const end = await new Promise<Pick<ProgramResult, 'status' | 'endedBy'>>((resolve, reject) => {
      source?.once('error', reject)
      child.once('error', reject)
      child.once('close', (code, endedBy) => resolve({ status: code ?? 1, endedBy: endedBy ?? undefined }))
    })
    signal?.throwIfAborted()
    return { ...end, stdout: Buffer.concat(chunks).toString(stdoutEncoding), stderr: stderr.trim() }
  } finally {
    signal?.removeEventListener('abort', stop)
    stop()
  }
}

/** Whether the program could not be started, for example because it is not installed. */
export function isStartError(error: unknown): boolean {
  return error instanceof Error && (error as NodeJS.ErrnoException).syscall?.startsWith('spawn') === true
}
