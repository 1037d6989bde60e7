import { Readable } from 'node:stream'

/**
 * Peeks at more than `bytes` of a stream, if it has that many, and returns a source that still yields everything. A
 * Readable stays a Readable, since each wrapping generator costs as much as reading the data.
 */
export async function peekStream(
  stream: AsyncIterable<Uint8Array>,
  bytes: number,
): Promise<{ readonly head: Buffer; readonly source: AsyncIterable<Uint8Array> }> {
  if (stream instanceof Readable) {
    const head = await readHead(stream, bytes)
    if (!stream.readableEnded && stream.errored === null) {
      stream.unshift(head)
      return { head, source: stream }
    }
    const rest = async function* (): AsyncIterable<Uint8Array> {
      yield head
      if (stream.errored !== null) throw stream.errored
    }
    return { head, source: rest() }
  }
  const iterator = stream[Symbol.asyncIterator]()
  const head: Uint8Array[] = []
  let length = 0
  let hasEnded = false
  let failure: { readonly reason: unknown } | undefined
  while (!hasEnded && length <= bytes) {
    try {
      const next = await iterator.next()
      if (next.done === true) hasEnded = true
      else {
        head.push(next.value)
        length += next.value.length
      }
    } catch (reason) {
      failure = { reason }
      hasEnded = true
    }
  }
  const source = async function* (): AsyncIterable<Uint8Array> {
    try {
      yield* head.splice(0)
      // An error during the peek is thrown to the stream's reader, like any later error.
      if (failure !== undefined) throw failure.reason
      for (let next = await iterator.next(); next.done !== true; next = await iterator.next()) yield next.value
    } finally {
      await iterator.return?.()
    }
  }
  return { head: Buffer.concat(head), source: source() }
}

async function readHead(stream: Readable, bytes: number): Promise<Buffer> {
  const head: Buffer[] = []
  let length = 0
  while (length <= bytes && !stream.readableEnded && !stream.destroyed) {
    const piece = stream.read() as Buffer | null
    if (piece === null) await nextEvent(stream)
    else {
      head.push(piece)
      length += piece.length
    }
  }
  return Buffer.concat(head)
}

const STREAM_EVENTS = ['readable', 'end', 'error', 'close']

function nextEvent(stream: Readable): Promise<void> {
  return new Promise(resolve => {
    const done = (): void => {
      for (const event of STREAM_EVENTS) stream.off(event, done)
      resolve()
    }
    for (const event of STREAM_EVENTS) stream.on(event, done)
  })
}
