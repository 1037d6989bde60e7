/** The program of a task. It has a port for each behaviour, none of them on all addresses. */
import { createServer, type Socket } from 'node:net'
import { hostname, networkInterfaces } from 'node:os'

const LIFE_MS = 600_000
const CHUNK = Buffer.alloc(64 * 1024)
let [flooded, heard] = [0, 0]

function serve(port: number, host: string, accept: (socket: Socket) => void): void {
  createServer({ allowHalfOpen: true }, socket => accept(socket.on('error', () => undefined))).listen(port, host, 2_000)
}

function flood(socket: Socket): void {
  while (socket.write(CHUNK, () => (flooded += CHUNK.length)));
  socket.once('drain', () => flood(socket))
}

serve(7, '127.0.0.1', socket => socket.pipe(socket))
serve(8, '::1', socket => socket.end(JSON.stringify({ hostname: hostname(), flooded, heard })).resume())
serve(9, networkInterfaces()['eth0']?.[0]?.address ?? '', socket => socket.end('own address').resume())
serve(10, '127.0.0.1', flood)
serve(11, '127.0.0.1', socket => socket.once('data', () => socket.resetAndDestroy()))
serve(12, '127.0.0.1', socket => socket.end('first').on('data', (chunk: Buffer) => (heard += chunk.length)))
process.on('SIGTERM', () => process.exit())
setTimeout(() => process.exit(), LIFE_MS)
