import { Duplex, PassThrough } from 'node:stream'
import type { BytesMessage } from '../../../../src/api/generated/buildkit/filesync.ts'

/** Tunnels a byte stream through the messages of a streaming call. Closing either one closes the other. */
export function tunnelConnection(
  messages: AsyncIterable<BytesMessage>,
  signal: AbortSignal,
): { readonly connection: Duplex; readonly answers: AsyncIterable<BytesMessage> } {
  const output = new PassThrough()
  let resume = (): void => undefined
  const connection = new Duplex({
    read: () => resume(),
    write: (chunk: Buffer, _encoding, done) => {
      if (output.write(chunk)) done()
      else output.once('drain', done)
    },
    final: done => {
      output.end()
      done()
    },
    destroy: (error, done) => {
      output.destroy()
      resume()
      done(error)
    },
  })
  const receive = async (): Promise<void> => {
    for await (const { data } of messages) {
      if (connection.destroyed) return
      if (data.length > 0 && !connection.push(data)) await new Promise<void>(resolve => (resume = resolve))
    }
    connection.push(null)
  }
  receive().catch((error: unknown) => connection.destroy(error as Error))
  // The calls that use the connection report its errors.
  connection.on('error', () => undefined)
  const close = (): void => void connection.destroy()
  signal.addEventListener('abort', close, { once: true })
  const answers = async function* (): AsyncIterable<BytesMessage> {
    try {
      for await (const data of output) yield { data: data as Buffer }
    } catch (error) {
      if (!connection.destroyed) throw error
    } finally {
      close()
    }
  }
  return { connection, answers: answers() }
}
