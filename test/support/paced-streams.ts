/** Sends data through a filter, such as `docker run -i busybox cat`, with a writer and a reader of chosen speeds. */
import { spawn } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import type { Readable, Writable } from 'node:stream'
import { setTimeout as sleep } from 'node:timers/promises'

const PIECE_BYTES = 500_000
/** A slow side waits this long after each piece, and stops for a while after every `STOP_BYTES` from the first on. */
const PIECE_MS = 3
const STOP_MS = 500
const STOP_BYTES = 40_000_000
/** Without any progress for this long, a filter hangs. */
const HANG_MS = 60_000

export interface Filter {
  readonly input: Writable
  readonly output: Readable
  /** How the client ended, and what it said. */
  readonly ended: Promise<string>
  readonly isConnection?: boolean
  kill(): void
}

export interface Pace {
  readonly isReaderSlow?: boolean
  readonly isWriterSlow?: boolean
  /** How long a slow reader stops, if not for a moment. */
  readonly stopMs?: number
  /** The reader closes its end after so many bytes. */
  readonly readerLeavesAt?: number
  /** For attachments whose output ends with their input. */
  readonly keepsInputOpen?: boolean
}

/** Random text, which has no key that a terminal or the daemon would act on. */
export function textOf(bytes: number): Buffer {
  return Buffer.from(randomBytes(Math.ceil(bytes * 0.75)).toString('base64'), 'latin1').subarray(0, bytes)
}

export function commandFilter([program = '', ...args]: readonly string[], env: NodeJS.ProcessEnv = {}): Filter {
  const child = spawn(program, args, { env: { ...process.env, ...env } })
  let said = ''
  child.stderr.on('data', chunk => (said += String(chunk)))
  const ended = new Promise<string>(resolve => {
    child.once('close', (status, signal) => resolve(`${signal ?? `status ${status}`} ${said}`.trim()))
  })
  return { input: child.stdin, output: child.stdout, ended, kill: () => void child.kill('SIGKILL') }
}

/** @returns how many bytes of the data came back in order, and how the client ended, or that it hangs */
export async function sendThrough(
  filter: Filter,
  data: Buffer,
  pace: Pace,
): Promise<{ readonly bytes: number; readonly end: string }> {
  let bytes = 0
  let fault: string | undefined
  const watchdog = setTimeout(() => {
    fault = 'hangs'
    filter.kill()
  }, HANG_MS)
  const writing = new AbortController()
  const written = write(filter.input, data, pace, writing.signal)
  const wait = pauses(pace.isReaderSlow, pace.stopMs)
  try {
    for await (const chunk of filter.output as AsyncIterable<Buffer>) {
      if (!chunk.equals(data.subarray(bytes, bytes + chunk.length))) fault ??= `other bytes from ${bytes} on`
      bytes = Math.min(bytes + chunk.length, pace.readerLeavesAt ?? Infinity)
      if (bytes === pace.readerLeavesAt) break
      watchdog.refresh()
      await wait(bytes)
    }
  } catch (error) {
    fault ??= String(error)
  }
  // A connection has no pipe whose end the client could notice.
  if (filter.isConnection === true) filter.kill()
  const end = await filter.ended
  clearTimeout(watchdog)
  writing.abort()
  await written
  filter.input.destroy()
  return { bytes, end: fault ?? end }
}

async function write(input: Writable, data: Buffer, pace: Pace, signal: AbortSignal): Promise<void> {
  const wait = pauses(pace.isWriterSlow)
  const aborted = new Promise<false>(resolve => signal.addEventListener('abort', () => resolve(false)))
  // A filter may end before its input does.
  input.on('error', () => undefined)
  for (let at = 0; at < data.length; at += PIECE_BYTES) {
    const taken = new Promise<boolean>(resolve => {
      input.write(data.subarray(at, at + PIECE_BYTES), error => resolve(!error))
    })
    if (!(await Promise.race([taken, aborted]))) return
    await wait(at)
  }
  if (pace.keepsInputOpen !== true) input.end()
}

/** @returns what waits as a side of this speed does once it has passed so many bytes */
function pauses(isSlow = false, stopMs = STOP_MS): (bytes: number) => Promise<void> {
  let [nextPiece, nextStop] = [0, 0]
  return async bytes => {
    if (!isSlow || bytes < nextPiece) return
    nextPiece += PIECE_BYTES
    const stops = bytes >= nextStop
    if (stops) nextStop += STOP_BYTES
    await sleep(stops ? stopMs : PIECE_MS)
  }
}
