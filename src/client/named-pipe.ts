import type { Duplex } from 'node:stream'

/**
 * Makes end() on a Windows named pipe write an empty message, which Docker's message-mode pipes treat as the end of the
 * input. A named pipe cannot be half-closed: Node would close it completely soon after end(), and cut off the output of
 * `run -i`.
 */
export function endByEmptyMessage<Pipe extends Duplex>(pipe: Pipe): Pipe {
  // The other side may have closed the pipe already.
  pipe._final = done => pipe._write(Buffer.alloc(0), 'buffer' as BufferEncoding, () => done())
  return pipe
}
