import type { Duplex } from 'node:stream'
import { pipeline } from 'node:stream/promises'
import type { CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'

export const DIAL_STDIO = command({
  usage: '',
  examples: ['ssh root@192.0.2.11 shoal system dial-stdio'],
  words: [0, 0],
  flags: {},
  run: async context => joinStdio(context, await context.api().dial()),
})

/** Pipes stdio to and from the daemon until its output ends. The end of standard input only half-closes the socket. */
async function joinStdio({ stdin, stdout }: CliContext, connection: Duplex): Promise<void> {
  const sending = pipeline(stdin, connection).catch((error: NodeJS.ErrnoException) => {
    if (error.code !== 'ERR_STREAM_PREMATURE_CLOSE' && error.code !== 'EPIPE') throw error
  })
  await new Promise<void>((resolve, reject) => {
    connection.on('data', (chunk: Buffer) => {
      if (!stdout.write(chunk)) {
        connection.pause()
        stdout.once('drain', () => connection.resume())
      }
    })
    connection.on('end', resolve)
    connection.on('error', reject)
  })
  stdin.destroy()
  connection.destroy()
  await sending
}
