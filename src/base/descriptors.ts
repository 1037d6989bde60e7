import { handleOf } from './node-internals.ts'

/** A stream to another process, which can read its input directly from a file descriptor instead. */
export interface DescriptorTaker {
  /**
   * Lets the other process read from `fd`, after all that the caller has written so far. Meanwhile the caller must
   * write nothing and keep `fd` open. Resolves when that process stops reading, or at once if it cannot; the caller
   * then resumes reading.
   */
  takeInput(fd: number): Promise<void>
}

/** A stream whose output another process can write to a descriptor. */
export interface OutputGiver {
  /**
   * Lets the other process write further output directly to `fd`.
   * @param passedOn resolves to true once the caller has flushed all earlier output, or to false if its connection has
   * ended
   */
  giveOutput(fd: number, passedOn: () => Promise<boolean>): void
}

export function givesOutput(stream: object): stream is OutputGiver {
  return 'giveOutput' in stream
}

export function takesDescriptors(stream: object): stream is DescriptorTaker {
  return 'takeInput' in stream
}

/** The descriptor of a socket or pipe. Undefined for streams without one of their own, such as TLS connections. */
export function descriptorOf(stream: object): number | undefined {
  if ('encrypted' in stream) return undefined
  const handle = handleOf(stream)
  return handle?.fd !== undefined && handle.fd >= 0 ? handle.fd : undefined
}

/** The unread rest of an HTTP request's body, which another process reads directly from the connection's descriptor. */
export interface LentBody {
  readonly fd: number
  /** The part of the body that precedes what `fd` delivers. Together they are a chunked body (RFC 9112, 7.1). */
  readonly head: Buffer
  /** Call it when the other process has ended. */
  giveBack(): void
}

export interface BodyLender {
  /** Stops reading in this process. Undefined if the body cannot be handed over; the stream then continues as usual. */
  lend(): LentBody | undefined
}

/** A stream produced by another process, which can write it directly to a connection. */
export interface ChunkSender {
  /**
   * Writes the whole stream as HTTP chunks (RFC 9112, 7.1), without the final empty chunk. The caller then destroys the
   * stream. Returns undefined if reading has already begun.
   */
  sendChunks(fd: number, signal: AbortSignal): Promise<void> | undefined
}

export function sendsChunks(stream: object): stream is ChunkSender {
  return 'sendChunks' in stream
}

export function lendsBody(stream: object): stream is BodyLender {
  return 'lend' in stream
}
