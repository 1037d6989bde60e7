import type { Duplex, Readable } from 'node:stream'
import { brokenOutput } from '../../api/engine/stream-frame.ts'
import { messageOf } from '../../base/errors.ts'
import { isAtLeast, type ApiVersion } from '../server/api-version.ts'

const OUTPUT = /^application\/vnd\.docker\.(raw|multiplexed)-stream/

/** A connection to another node that can report its failure within a container's output. */
export interface NodeConnection extends Duplex {
  /** Formats a connection error as the last chunk of output. If absent, the stream fails with the error instead. */
  formatError?: (error: unknown) => Buffer
}

/** Returns the format for errors in a container's output; undefined for other content. */
export function errorFormatFor(contentType: string, version: ApiVersion): ((error: unknown) => Buffer) | undefined {
  const [, kind] = OUTPUT.exec(contentType) ?? []
  if (kind === undefined) return undefined
  // Before API 1.42, raw and multiplexed streams had the same content type. Assume multiplexed, as most are.
  const hasFrames = kind === 'multiplexed' || !isAtLeast(version, 42)
  return error => brokenOutput(messageOf(error), hasFrames)
}

/** Streams a response's body. If it breaks off, appends the reason before it fails. */
export async function* withErrorAtEnd(
  body: Readable,
  connection: Duplex,
  formatError: (error: unknown) => Buffer,
): AsyncIterable<Buffer> {
  try {
    yield* body as AsyncIterable<Buffer>
  } catch (error) {
    yield formatError(connection.errored ?? error)
    throw error
  }
}
