/** A user of a forwarded port, in the namespace of the lab's network: `client.js ACTION PORT [COUNT [BYTES]]`. */
import { createHash, randomBytes } from 'node:crypto'
import { once } from 'node:events'
import { connect, type Socket } from 'node:net'
import { messageOf } from '../../../../../src/base/errors.ts'

const [action = '', ...numbers] = process.argv.slice(2)
const [port = 0, count = 1, bytes = 0] = numbers.map(Number)
const BLOCK = randomBytes(64 * 1024)

async function open(): Promise<Socket> {
  const socket = connect({ host: '127.0.0.1', port, allowHalfOpen: true })
  await once(socket, 'connect')
  return socket
}

async function read(socket: Socket): Promise<string> {
  let text = ''
  await once(
    socket.on('data', (chunk: Buffer) => (text += String(chunk))),
    'end',
  )
  return text
}

/** Sends while it reads, and ends its half first. */
async function isEchoed(socket: Socket, number: number): Promise<boolean> {
  const [sent, received] = [createHash('sha1'), createHash('sha1')]
  const ended = once(
    socket.on('data', (chunk: Buffer) => received.update(chunk)),
    'end',
  )
  for (let at = 0; at < bytes; at += BLOCK.length) {
    const chunk = Buffer.concat([Buffer.from(`${number} ${at}`), BLOCK]).subarray(0, bytes - at)
    sent.update(chunk)
    if (!socket.write(chunk)) await once(socket, 'drain')
  }
  socket.end()
  await ended
  return sent.digest('hex') === received.digest('hex')
}

const ACTIONS: Readonly<Record<string, () => Promise<unknown>>> = {
  read: async () => read((await open()).end()),
  ask: async () => {
    const socket = await open()
    socket.write('?')
    return read(socket)
  },
  echo: async () => {
    const sockets = await Promise.all(Array.from({ length: count }, open))
    return (await Promise.all(sockets.map(isEchoed))).filter(Boolean).length
  },
  'send-last': async () => {
    const socket = await open()
    const text = await read(socket)
    await once(socket.end(Buffer.alloc(bytes)), 'close')
    return text
  },
  /** Reads nothing until its own input ends. */
  stall: async () => {
    const socket = await open()
    await once(process.stdin.resume(), 'end')
    return socket.destroy().bytesRead
  },
}

process.stdout.write(String(await ACTIONS[action]?.().catch(messageOf)), () => process.exit())
