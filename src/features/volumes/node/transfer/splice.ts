import type { Duplex } from 'node:stream'
import type { Clock, Timer } from '../../../../base/clock.ts'

/** TLS yields 16 KiB at a time, and a system call for each would cost more than the encryption. */
const BATCH_BYTES = 256 * 1024
const BATCH_MS = 1
const BUFFER_BYTES_MAX = 4 * BATCH_BYTES

/** Joins two connections. When one closes, the other gets what is left and ends. */
export function splice(a: Duplex, b: Duplex, clock: Clock): void {
  pump(a, b, clock)
  pump(b, a, clock)
}

function pump(from: Duplex, to: Duplex, clock: Clock): void {
  let batch: { bytes: number; readonly timer: Timer } | undefined
  const flush = (): void => {
    batch?.timer.cancel()
    batch = undefined
    to.uncork()
  }
  const end = (): void => {
    flush()
    to.end().resume()
  }
  if (from.destroyed) return void to.destroy()
  to.on('drain', () => from.resume())
  from
    .on('error', () => to.destroy())
    .once('end', end)
    .once('close', end)
  from.on('data', (chunk: Buffer) => {
    if (!to.writable) return
    if (batch === undefined) to.cork()
    batch ??= { bytes: 0, timer: clock.after(BATCH_MS, flush) }
    batch.bytes += chunk.length
    to.write(chunk)
    if (batch.bytes >= BATCH_BYTES) flush()
    if (to.writableLength > BUFFER_BYTES_MAX) from.pause()
  })
  from.resume()
}
