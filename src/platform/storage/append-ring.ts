const HEAD_BYTES = 8
/** Frame length that marks the rest of the ring as unused: the next frame is at its start. */
const SKIP = 0xffff_ffff
const LENGTH_BYTES = 4
/**
 * Fields of the control block: a counter of requests, the positions of writer and reader (bytes since the start, modulo
 * 2^32), and how long the reader spins before it sleeps.
 */
const SIGNAL = 0
const WRITTEN = 1
const READ = 2
const AWAKE_US = 3
const CONTROL_BYTES = 16
/** Polls of the signal between two reads of the clock. */
const LOOKS = 64

/** Capacity. Appends that do not fit are posted as messages. */
export const RING_BYTES = 1024 * 1024

/** Shared by both threads. */
export type RingMemory = SharedArrayBuffer

export function createRingMemory(): RingMemory {
  return new SharedArrayBuffer(CONTROL_BYTES + RING_BYTES)
}

/** Common part of writer and reader. */
class RingEnd {
  protected readonly control: Int32Array
  protected readonly bytes: Uint8Array
  protected readonly view: DataView

  constructor(memory: RingMemory) {
    this.control = new Int32Array(memory, 0, CONTROL_BYTES / 4)
    this.bytes = new Uint8Array(memory, CONTROL_BYTES)
    this.view = new DataView(memory, CONTROL_BYTES)
  }
}

/**
 * A ring buffer for appends from one thread to another. Posting a message for the few hundred bytes of a write costs
 * more than the write (D-683). Single writer, single reader. A frame: u32 length, u32 id, then records, each u32 length
 * and bytes; all padded to 8 bytes.
 */
export class RingWriter extends RingEnd {
  /** Returns false when the ring is full. The reader is only notified by wake(). */
  write(id: number, records: readonly Uint8Array[]): boolean {
    let length = 0
    for (const record of records) length += LENGTH_BYTES + record.length
    const bytes = steps(HEAD_BYTES + length)
    if (bytes > RING_BYTES / 2) return false
    const written = (this.control[WRITTEN] as number) >>> 0
    const free = RING_BYTES - ((written - Atomics.load(this.control, READ)) >>> 0)
    const at = written % RING_BYTES
    const skipped = at + bytes > RING_BYTES ? RING_BYTES - at : 0
    if (skipped + bytes > free) return false
    if (skipped > 0) this.view.setUint32(at, SKIP, true)
    this.#fill(skipped > 0 ? 0 : at, id, length, records)
    Atomics.store(this.control, WRITTEN, (written + skipped + bytes) | 0)
    return true
  }

  /**
   * Notifies the reader of new work, in the ring or elsewhere.
   * @param awakeMs how long the reader may spin before it sleeps
   */
  wake(awakeMs = 0): void {
    Atomics.store(this.control, AWAKE_US, awakeMs * 1000)
    Atomics.add(this.control, SIGNAL, 1)
    Atomics.notify(this.control, SIGNAL)
  }

  #fill(start: number, id: number, length: number, records: readonly Uint8Array[]): void {
    this.view.setUint32(start, length, true)
    this.view.setUint32(start + LENGTH_BYTES, id, true)
    let at = start + HEAD_BYTES
    for (const record of records) {
      this.view.setUint32(at, record.length, true)
      this.bytes.set(record, at + LENGTH_BYTES)
      at += LENGTH_BYTES + record.length
    }
  }
}

/** The reading end, which blocks its thread while there is no work. */
export class RingReader extends RingEnd {
  /** Must be read before looking for work: wait() returns at once if more has arrived since. */
  get signal(): number {
    return Atomics.load(this.control, SIGNAL)
  }

  /** Blocks until wake() is called after `signal` was read. @returns false after the timeout */
  wait(signal: number, timeoutMs = Infinity): boolean {
    const awakeMs = Atomics.load(this.control, AWAKE_US) / 1000
    const endMs = awakeMs > 0 ? performance.now() + awakeMs : 0
    for (let look = 1; awakeMs > 0 && (look % LOOKS !== 0 || performance.now() < endMs); look++)
      if (this.signal !== signal) return true
    return Atomics.wait(this.control, SIGNAL, signal, timeoutMs) !== 'timed-out'
  }

  /** Returns copies of the records if the next append has this id. */
  take(id: number): readonly Uint8Array[] | undefined {
    let read = (this.control[READ] as number) >>> 0
    if (read === Atomics.load(this.control, WRITTEN) >>> 0) return undefined
    if (this.view.getUint32(read % RING_BYTES, true) === SKIP) read = (read + RING_BYTES - (read % RING_BYTES)) >>> 0
    const start = read % RING_BYTES
    if (this.view.getUint32(start + LENGTH_BYTES, true) !== id >>> 0) return undefined
    const length = this.view.getUint32(start, true)
    const records: Uint8Array[] = []
    for (let at = start + HEAD_BYTES; at < start + HEAD_BYTES + length;) {
      const end = at + LENGTH_BYTES + this.view.getUint32(at, true)
      records.push(this.bytes.slice(at + LENGTH_BYTES, end))
      at = end
    }
    Atomics.store(this.control, READ, (read + steps(HEAD_BYTES + length)) | 0)
    return records
  }
}

function steps(bytes: number): number {
  return Math.ceil(bytes / 8) * 8
}
