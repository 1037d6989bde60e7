import { Readable, Writable } from 'node:stream'
import type { Clock } from '../../src/base/clock.ts'
import { messageOf } from '../../src/base/errors.ts'
import { ApiClient } from '../../src/client/api-client.ts'
import { runCommandLine } from '../../src/cli/command/run-command-line.ts'
import { TABLE } from '../../src/cli/command-table.ts'
import { SystemClock } from '../../src/platform/clock/system-clock.ts'

/** What a command printed, and with which status it ended. */
export interface Said {
  readonly stdout: string
  readonly stderr: string
  readonly status: number
}

class Text extends Writable {
  text = ''
  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.text += chunk.toString()
    done()
  }
}

/** Runs a command of `shoal` in this process, against a daemon's socket. */
export async function runLine(
  words: readonly string[],
  options: {
    readonly socketPath?: string
    readonly clock?: Clock
    readonly environment?: Readonly<Record<string, string>>
  } = {},
): Promise<Said> {
  const client = new ApiClient({ kind: 'unix', path: options.socketPath ?? '/nowhere' })
  const [stdout, stderr] = [new Text(), new Text()]
  let status = 0
  const context = {
    api: () => client,
    clock: options.clock ?? new SystemClock(),
    stdin: Readable.from([]),
    stdout,
    stderr,
    environment: options.environment ?? {},
    signal: new AbortController().signal,
    setExitCode: (code: number) => void (status = code),
  }
  await runCommandLine(context, TABLE, words).catch((error: unknown) => {
    stderr.write(`${messageOf(error)}\n`)
    status = 1
  })
  return { stdout: stdout.text, stderr: stderr.text, status }
}
