/** The `shoal` command: reads the command line, runs one command, sets the exit status. */
import { messageOf, ShoalError } from '../base/errors.ts'
import { UnfinishedError } from '../base/unfinished.ts'
import { VERSION_LINE } from '../base/version.ts'
import { SystemClock } from '../platform/clock/system-clock.ts'
import { nameSourceLines } from '../platform/log/source-lines.ts'
import { ApiClient } from '../client/api-client.ts'
import { print, printError, type CliContext } from './cli-context.ts'
import type { Input } from './command/command.ts'
import type { Flags } from './command/flag.ts'
import { parseInput } from './command/parse.ts'
import { runCommandLine } from './command/run-command-line.ts'
import { GLOBAL_FLAGS, PROGRAM, TABLE } from './command-table.ts'
import { EXIT_USAGE, reportUsage } from './command/report-usage.ts'
import { givenConnection } from './context/connection-flags.ts'
import { resolveEndpoint } from '../client/resolve-endpoint.ts'
import { explainFileError } from './file-error.ts'
import { HOST_PROGRAMS, needWholeShoal } from './installation.ts'
import { explainLostStream, otherEngineHint, unselectedClusterHint } from './error-hints.ts'

const EXIT_INTERRUPTED = 130
/** The exit status of a process that SIGPIPE ended, as the docker CLI; scripts with `pipefail` check for it. */
const EXIT_PIPE_CLOSED = 141

async function main(): Promise<void> {
  // Windows would run an ssh.exe of the working folder, which may be a stranger's repository.
  if (process.platform === 'win32') process.env['NoDefaultCurrentDirectoryInExePath'] = '1'
  const interrupted = new AbortController()
  process.once('SIGINT', () => {
    interrupted.abort(new Error('interrupted'))
  })
  // A write error has to fail the command, or a cut archive or log would pass for a whole one.
  process.stdout.on('error', (error: NodeJS.ErrnoException) => {
    if (error.code === 'EPIPE' || error.code === 'EOF') process.exit(EXIT_PIPE_CLOSED)
    process.stderr.write(`cannot write to standard output: ${messageOf(error)}\n`)
    process.exit(1)
  })
  const line = { flags: GLOBAL_FLAGS, endsAtWord: true }
  const input = reportUsage({ stderr: process.stderr, setExitCode }, PROGRAM, () =>
    parseInput(line, process.argv.slice(2)),
  )
  if (input === undefined) return
  const context = createContext(input, interrupted.signal)
  try {
    await run(context, input)
  } catch (error) {
    if (interrupted.signal.aborted) {
      if (error instanceof UnfinishedError) printError(context, ['\nInterrupted.', ...error.notes].join('\n'))
      setExitCode(EXIT_INTERRUPTED)
      return
    }
    const details = input.flags['debug'] === true && error instanceof Error ? `\n${error.stack ?? ''}` : ''
    const message = (await explainLostStream(context, error)) ?? explainFileError(error)
    const hint =
      (await unselectedClusterHint(context, error)) ||
      (await otherEngineHint(context, error)) ||
      (await nameHint(context, error, input.words))
    printError(context, `${message}${hint}${details}`)
    setExitCode(isUsage(error) ? EXIT_USAGE : 1)
  }
}

async function run(context: CliContext, { flags, words: given }: Input<Flags>): Promise<void> {
  // The docker CLI runs its plugin with all words: `docker shoal ps` is `shoal ps` here.
  const words = given[0] === PROGRAM ? given.slice(1) : given
  if (flags['version'] === true) return print(context, VERSION_LINE)
  const [first = ''] = words
  if (HOST_PROGRAMS.includes(first)) needWholeShoal(first)
  await runCommandLine(context, TABLE, flags['help'] === true ? [...words, '--help'] : words)
}

function createContext(input: Input<Flags>, signal: AbortSignal): CliContext {
  const connection = givenConnection(input)
  // Neither a stack file nor a child process may read it.
  const ageKey = process.env['SHOAL_AGE_KEY'] || undefined
  delete process.env['SHOAL_AGE_KEY']
  // --config also applies to registry credentials.
  const environment =
    connection.config === undefined ? process.env : { ...process.env, DOCKER_CONFIG: connection.config }
  let client: ApiClient | undefined
  const warn = (text: string): void => printError({ stderr: process.stderr }, `WARNING: ${text}`)
  return {
    api: () => (client ??= new ApiClient(async () => resolveEndpoint({ environment, connection }), warn)),
    clock: new SystemClock(),
    // Created on demand, since few commands read standard input.
    get stdin() {
      return process.stdin
    },
    stdout: process.stdout,
    stderr: process.stderr,
    environment,
    sops: { ageKey, values: new Set() },
    connection,
    signal,
    setExitCode,
  }
}

async function nameHint(context: CliContext, error: unknown, line: readonly string[]): Promise<string> {
  if (!(error instanceof ShoalError) || (error.kind !== 'not-found' && error.code !== 'some-failed')) return ''
  return (await import('./service/service-names.ts')).otherNameHint(context, error.message, line)
}

/** Whether an error is one of usage, such as conflicting flags, and not a precondition that fails now. */
function isUsage(error: unknown): boolean {
  return error instanceof ShoalError && error.code === 'bad-usage' && error.kind === 'invalid-argument'
}

function setExitCode(code: number): void {
  process.exitCode = code
}

/** A regular end would take a tenth of a short command's time, and wait for ever for an idle SSH connection. */
function exitOnceFlushed(): void {
  const unflushed = [process.stdout, process.stderr].find(stream => stream.writableLength > 0)
  if (unflushed === undefined) process.exit()
  // After a write error, the stream's error event sets the exit status.
  unflushed.write('', () => setImmediate(exitOnceFlushed))
}

nameSourceLines()
void main().finally(exitOnceFlushed)
