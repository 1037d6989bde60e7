import type { Socket } from 'node:net'
import { untilAligned } from '../../base/async/until-aligned.ts'
import { handleOf } from '../../base/node-internals.ts'
import { WINDOW_BYTES } from './rpc-limits.ts'

/** Intervals between checks of a quiet connection, and of one that sends much. */
const QUIET_MS = 500
const BUSY_MS = 5
const BUSY_BYTES = 64 * 1024
/** Maximum bytes read while a write is blocked. A peer that respects HTTP/2 flow control cannot send this much. */
const READ_AHEAD_MAX = 2 * WINDOW_BYTES

/**
 * Node's HTTP/2 does not read while a write is unfinished. With windows that are larger than the kernel's buffers, two
 * peers that both send much then wait for each other until the keepalive fails. This side therefore reads on.
 */
export function keepReading(socket: Socket): void {
  let written = 0
  let readBefore = 0
  let intervalMs = BUSY_MS
  const check = (): void => {
    const handle = handleOf(socket)
    if (socket.destroyed || !handle) return
    const sent = handle.bytesWritten - written
    if (sent > 0) [written, readBefore] = [handle.bytesWritten, handle.bytesRead]
    const isStuck = handle.writeQueueSize > 0
    if (isStuck && handle.bytesRead - readBefore < READ_AHEAD_MAX) handle.readStart()
    else if (isStuck) handle.readStop()
    // Lengthen the interval gradually, because a busy connection has short pauses too.
    intervalMs = isStuck || sent >= BUSY_BYTES ? BUSY_MS : Math.min(2 * intervalMs, QUIET_MS)
    // Quiet connections are checked at the same moment, so that a thousand of them wake the process once.
    const delayMs = intervalMs < QUIET_MS ? intervalMs : untilAligned(performance.now(), QUIET_MS)
    timer = setTimeout(check, delayMs).unref()
  }
  let timer = setTimeout(check, intervalMs).unref()
  socket.once('close', () => clearTimeout(timer))
}
