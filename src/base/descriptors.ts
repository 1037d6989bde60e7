import { handleOf } from './node-internals.ts'

/** A stream that can have its input read from a descriptor by another process. */
export interface DescriptorTaker {
  /**
   * Resolves when no more is read there: at the end, or at once if that is not possible. The caller then reads on. All
   * that it wrote before comes first; meanwhile it writes nothing, and keeps the descriptor open.
   */
  takeInput(fd: number): Promise<void>
}

/** A stream whose output another process can write to a descriptor. */
export interface OutputGiver {
  /** @param passedOn resolves when all output of the stream so far is written; false if that is impossible */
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

/** The rest of a request's body, for another process. */
export interface LentBody {
  readonly fd: number
  /** Comes before the bytes of the descriptor. Together they are a chunked body (RFC 9112, 7.1). */
  readonly head: Buffer
  /** Call it when the other process has ended. */
  giveBack(): void
}

export interface BodyLender {
  /** Stops reading here. Undefined if the rest cannot be read elsewhere; the stream then goes on. */
  lend(): LentBody | undefined
}

/** A stream that another process makes, which can write it to a connection itself. */
export interface ChunkSender {
  /**
   * Writes all of it as chunks (RFC 9112, 7.1), without the empty one at the end. The caller then destroys the stream.
   * Undefined if it has been read from.
   */
  sendChunks(fd: number, signal: AbortSignal): Promise<void> | undefined
}

export function sendsChunks(stream: object): stream is ChunkSender {
  return 'sendChunks' in stream
}

export function lendsBody(stream: object): stream is BodyLender {
  return 'lend' in stream
}
