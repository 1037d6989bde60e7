import type { Duplex } from 'node:stream'
import type { TerminalMessage } from '../../api/dashboard/live.ts'
import type { Clock, Timer } from '../../base/clock.ts'
import { messageOf, ShoalError } from '../../base/errors.ts'
import type { Backends } from '../backends.ts'
import type { TerminalSize } from '../routes/terminal-size.ts'
import { requireWebSocket, type ApiRequest } from '../server/api-request.ts'

const SHELLS = ['bash', 'sh']
/** Searched after the container's own PATH. */
const USUAL_FOLDERS = ['/bin', '/usr/bin', '/usr/local/bin']
/** Input that may wait for the shell before the connection is paused. */
const INPUT_BYTES_MAX = 1024 * 1024
/**
 * The terminal fails if unread input keeps its connection paused this long, because a disconnect is not noticed while
 * it is paused.
 */
const INPUT_STALL_MS = 20_000
/**
 * The exit code is polled for, because it may arrive after the output has ended: the two use separate connections to
 * the container's monitor.
 */
const EXIT_POLL_MS = 20
const EXIT_POLLS_MAX = 250

/** The kernel stores a terminal's width and height in 16 bits each. */
const SIDE_MAX = 0xffff

export interface ShellDeps extends Pick<Backends, 'containers' | 'execs'> {
  readonly clock: Clock
}

/** Sends the last message of a terminal, and closes its connection. */
export function endTerminal(client: Duplex, last: TerminalMessage): void {
  if (client.writable) client.end(JSON.stringify(last))
  // Discard further input, because the client's close frame may be queued behind it.
  client.unpipe().removeAllListeners('data').resume()
}

/** Runs a shell in a container of this host until it exits or the client disconnects. */
export async function runShell(
  deps: ShellDeps,
  containerId: string,
  size: TerminalSize,
  client: Duplex,
): Promise<void> {
  const { Id } = await deps.execs.create(containerId, {
    cmd: [await findShell(deps, containerId)],
    attachStdin: true,
    attachStdout: true,
    attachStderr: true,
    tty: true,
    env: ['TERM=xterm-256color'],
    privileged: false,
    endsWithClient: true,
  })
  const shell = (await deps.execs.start(Id, { detach: false, tty: true, size }))?.stream
  if (shell === undefined || client.destroyed) return void shell?.destroy()
  try {
    await new Promise<void>((resolve, reject) => {
      shell.once('end', resolve).on('error', reject)
      client.once('close', resolve)
      passInput(client, shell, { clock: deps.clock, resize: to => deps.execs.resize(Id, to), fail: reject })
      shell.pipe(client, { end: false })
    })
    if (client.writable) endTerminal(client, await exitOf(deps, Id))
  } finally {
    shell.unpipe().destroy()
  }
}

interface InputDeps {
  readonly clock: Clock
  readonly resize: (size: TerminalSize) => Promise<void>
  readonly fail: (error: unknown) => void
}

function passInput(client: Duplex, shell: Duplex, { clock, resize, fail }: InputDeps): void {
  let stall: Timer | undefined
  const resumeInput = (): void => {
    stall?.cancel()
    stall = undefined
    client.resume()
  }
  shell.on('drain', resumeInput).once('close', resumeInput)
  client.on('data', (message: Buffer | string) => {
    try {
      // A resize fails only after the shell has ended, which its output reports.
      if (typeof message === 'string') return void resize(readResize(message)).catch(() => undefined)
    } catch (error) {
      return fail(error)
    }
    shell.write(message)
    if (shell.writableLength < INPUT_BYTES_MAX) return
    client.pause()
    stall ??= clock.after(INPUT_STALL_MS, () => fail(inputStalled()))
  })
}

function inputStalled(): ShoalError {
  return new ShoalError(
    'resource-exhausted',
    'terminal-stalled',
    `the program in the terminal has not read its input for ${INPUT_STALL_MS / 1000} s; use "docker cp" for files`,
  )
}

/** @throws ShoalError `no-shell` (failed-precondition) */
async function findShell({ containers }: ShellDeps, containerId: string): Promise<string> {
  const { Config } = await containers.inspect(containerId, { size: false })
  const containerPath = Config?.Env?.findLast(entry => entry.startsWith('PATH='))?.slice('PATH='.length) ?? ''
  const folders = new Set([...containerPath.split(':').filter(folder => folder.startsWith('/')), ...USUAL_FOLDERS])
  for (const path of SHELLS.flatMap(name => [...folders].map(folder => `${folder}/${name}`)))
    if ((await containers.statPath?.(containerId, path).catch(() => undefined)) !== undefined) return path
  throw new ShoalError(
    'failed-precondition',
    'no-shell',
    'the task has neither bash nor sh: add a shell to its image, or run another program with "docker exec"',
  )
}

async function exitOf({ execs, clock }: ShellDeps, execId: string): Promise<TerminalMessage> {
  try {
    for (let polls = 0; polls < EXIT_POLLS_MAX; polls++) {
      const code = (await execs.inspect(execId))['ExitCode']
      if (typeof code === 'number') return { exit: code }
      await clock.sleep(EXIT_POLL_MS)
    }
    return { error: 'the connection to the shell was lost' }
  } catch (error) {
    return { error: `the task has ended: ${messageOf(error)}` }
  }
}

/** Reads the terminal's initial size. @throws ShoalError `not-a-websocket`, `bad-parameter` (invalid-argument) */
export function readTerminalRequest(request: ApiRequest): TerminalSize {
  requireWebSocket(request)
  return sizeOf(request.query.integer('cols') ?? 80, request.query.integer('rows') ?? 24)
}

/** Parses a TerminalRequest. @throws ShoalError `bad-parameter` (invalid-argument) */
function readResize(text: string): TerminalSize {
  const resize = parsed(text)?.resize
  if (Array.isArray(resize)) return sizeOf(resize[0], resize[1])
  throw new ShoalError(
    'invalid-argument',
    'bad-parameter',
    'a text message must be {"resize":[cols,rows]}; send input as binary messages',
  )
}

function parsed(text: string): { readonly resize?: unknown } | null {
  try {
    return JSON.parse(text) as { readonly resize?: unknown } | null
  } catch {
    return null
  }
}

function sizeOf(width: unknown, height: unknown): TerminalSize {
  if (isSide(width) && isSide(height)) return { width, height }
  throw new ShoalError('invalid-argument', 'bad-parameter', `cols and rows must be whole numbers from 1 to ${SIDE_MAX}`)
}

function isSide(value: unknown): value is number {
  return typeof value === 'number' && Number.isInteger(value) && value >= 1 && value <= SIDE_MAX
}
