/**
 * The protocol that transfers one blob between two nodes over one connection. The receiver sends a frame with the start
 * offset, in decimal. The sender answers with data frames, and with empty keepalive frames while it is still waiting
 * for the data itself.
 */
import { connect } from 'node:net'
import type { Duplex } from 'node:stream'
import { claimOffer } from '../../../../agent/node-port/node-port.ts'
import type { BlobOffer } from '../../../api/generated/shared-layers.ts'
import { afterRunning } from '../../../base/async/patient-timer.ts'
import type { Clock } from '../../../base/clock.ts'
import { frameOf, FrameReader } from '../../../platform/rpc/frames.ts'

export const FRAME_BYTES = 128 * 1024
const REQUEST_BYTES_MAX = 20
const CONNECT_TIMEOUT_MS = 2_000
/** Minimum that a peer must send in each THROUGHPUT_WINDOW_MS. Only time spent waiting for the peer counts. */
const THROUGHPUT_WINDOW_BYTES_MIN = 1024 * 1024
const THROUGHPUT_WINDOW_MS = 4_000
/** Longer window for a peer that is waiting for its own source, since the registry is probably no faster for us. */
const WAITING_PEER_WINDOW_MS = 15_000
/** Timeout after which the sender disconnects a receiver that reads nothing. */
const RECEIVER_TIMEOUT_MS = 60_000

/** Streams a blob from an offset, with empty chunks while no data is available. A chunk is valid until the next. */
export type OfferedBlobReader = (fromByte: number, signal: AbortSignal) => AsyncIterable<Uint8Array>

/** The error for a slow or unresponsive peer. Unlike an immediate refusal, it has cost the pull time. */
export class SlowPeerError extends Error {}

export async function sendBlob(connection: Duplex, read: OfferedBlobReader, clock: Clock): Promise<void> {
  const closed = new AbortController()
  connection.once('close', () => closed.abort(new Error('the receiver has gone')))
  const withTimeout = async <T>(work: Promise<T>): Promise<T> => {
    const timer = afterRunning(clock, RECEIVER_TIMEOUT_MS, () => connection.destroy())
    return work.finally(() => timer.cancel())
  }
  try {
    const fromByte = await withTimeout(readStartOffset(connection))
    for await (const chunk of read(fromByte, closed.signal))
      for (let at = 0; at === 0 || at < chunk.length; at += FRAME_BYTES)
        await withTimeout(write(connection, frameOf(chunk.subarray(at, at + FRAME_BYTES))))
    connection.end()
  } catch (error) {
    connection.destroy()
    throw error
  }
}

function readStartOffset(connection: Duplex): Promise<number> {
  return new Promise((resolve, reject) => {
    const reader = new FrameReader(REQUEST_BYTES_MAX, frame => {
      const text = Buffer.from(frame).toString()
      if (/^\d{1,15}$/.test(text)) resolve(Number(text))
      else connection.destroy()
    })
    connection.once('close', () => reject(new Error('the receiver has asked for nothing')))
    connection.on('data', (chunk: Buffer) => {
      try {
        reader.read(chunk)
      } catch {
        connection.destroy()
      }
    })
  })
}

function write(connection: Duplex, bytes: Uint8Array): Promise<void> {
  return new Promise((resolve, reject) => connection.write(bytes, error => (error ? reject(error) : resolve())))
}

/** Downloads a blob from a peer, unverified and possibly truncated. @throws SlowPeerError, or a connection error */
export async function* receiveBlob(
  { address, offer }: { readonly address: string; readonly offer: BlobOffer },
  fromByte: number,
  clock: Clock,
  signal: AbortSignal,
): AsyncGenerator<Buffer, void, undefined> {
  const late = new AbortController()
  const connecting = afterRunning(clock, CONNECT_TIMEOUT_MS, () => late.abort(new SlowPeerError('it does not answer')))
  const socket = connect({ host: address, port: offer.port, noDelay: true })
  const connection = await claimOffer(socket, offer, AbortSignal.any([signal, late.signal]), signal).finally(() =>
    connecting.cancel(),
  )
  using throughput = new ThroughputMonitor(clock, () => connection.destroy(new SlowPeerError('it is too slow')))
  const frames: Uint8Array[] = []
  const reader = new FrameReader(FRAME_BYTES, frame => frames.push(frame))
  connection.write(frameOf(Buffer.from(String(fromByte))))
  for await (const chunk of connection) {
    reader.read(chunk as Buffer)
    for (const frame of frames.splice(0)) {
      throughput.count(frame.length)
      if (frame.length === 0) continue
      throughput.isPaused = true
      yield Buffer.from(frame.buffer, frame.byteOffset, frame.length)
      throughput.isPaused = false
    }
  }
}

/**
 * Detects a slow peer. Counts timer ticks, so that time in which this process was stalled is not blamed on the peer.
 */
class ThroughputMonitor implements Disposable {
  static readonly #STEP_MS = 250
  /** Set while the receiver processes a chunk, so that this time does not count against the peer. */
  isPaused = false
  #window = { bytes: 0, ms: 0 }
  /** Time since the peer's last keepalive frame. */
  #quietMs = Infinity
  #timer

  constructor(clock: Clock, onSlow: () => void) {
    const poll = (): void => {
      if (!this.isPaused && this.#isSlow()) onSlow()
      else this.#timer = clock.after(ThroughputMonitor.#STEP_MS, poll)
    }
    this.#timer = clock.after(ThroughputMonitor.#STEP_MS, poll)
  }

  count(bytes: number): void {
    if (bytes === 0) this.#quietMs = 0
    this.#window.bytes += bytes
    if (this.#window.bytes >= THROUGHPUT_WINDOW_BYTES_MIN) this.#window = { bytes: 0, ms: 0 }
  }

  [Symbol.dispose](): void {
    this.#timer.cancel()
  }

  #isSlow(): boolean {
    this.#window.ms += ThroughputMonitor.#STEP_MS
    this.#quietMs += ThroughputMonitor.#STEP_MS
    return this.#window.ms >= (this.#quietMs < THROUGHPUT_WINDOW_MS ? WAITING_PEER_WINDOW_MS : THROUGHPUT_WINDOW_MS)
  }
}
