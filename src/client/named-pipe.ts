import type { Duplex } from 'node:stream'

/**
 * A named pipe cannot be half-closed: Node closes it completely soon after end(), which would cut off the output of
 * `run -i`. Docker's pipes are in message mode, and treat an empty message as the end of the input.
 */
export function endByEmptyMessage<Pipe extends Duplex>(pipe: Pipe): Pipe {
  // The other side may have closed the pipe already.
  pipe._final = done => pipe._write(Buffer.alloc(0), 'buffer' as BufferEncoding, () => done())
  return pipe
}
