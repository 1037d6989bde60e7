import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { realpathSync } from 'node:fs'
import { join } from 'node:path'
import type { IngressReport } from './ingress-load-main.ts'
import type { Lab } from './lab.ts'
import { eventually } from './until.ts'

const START_MS = 60_000

/** Answers with the name of its task, to requests and to messages of WebSockets; ends when those under way are done. */
const SERVER = `
  const name = require('os').hostname()
  const server = require('http').createServer((request, response) =>
    request.resume().on('end', () => response.end(name)))
  new (require('/ws').WebSocketServer)({ server }).on('connection', socket =>
    socket.on('message', () => socket.send(name)))
  // By default it ends idle connections after 5 s, just when a POST may come.
  server.keepAliveTimeout = 60_000
  process.on('SIGTERM', () => server.close(() => process.exit()))
  server.listen(8080)`

/** Flags, image and command of a service that serves HTTP and WebSockets on port 8080, by this machine's Node. */
export function echoService(): readonly string[] {
  const folders = {
    '/usr': '/usr',
    '/usr/lib': '/lib',
    '/usr/lib64': '/lib64',
    [realpathSync('node_modules/ws')]: '/ws',
  }
  const mounts = Object.entries(folders).flatMap(([from, to]) => [
    '--mount',
    `type=bind,src=${from},dst=${to},readonly`,
  ])
  // The load balancers wait for it: a busy machine takes a while to start Node.
  const health = ['--health-cmd', 'wget -qO- 127.0.0.1:8080', '--health-start-period', '20s']
  const intervals = ['--health-start-interval', '200ms', '--health-interval', '10s']
  return [...mounts, ...health, ...intervals, 'busybox', process.execPath, '-e', SERVER]
}

export interface IngressLoadOptions {
  readonly addresses: readonly string[]
  /** Default 80. */
  readonly port?: number
  readonly perSecond: number
  readonly webSockets: number
  /** Host names of the services for requests and for WebSockets. */
  readonly names: readonly [requests: string, webSockets: string]
}

/**
 * Calls services of the HTTP ingress from beside the hosts while `action` runs.
 * @param action may tell the client to leave an address, whose host it then takes away
 */
export async function underIngressLoad(
  lab: Lab,
  { addresses, port = 80, perSecond, webSockets, names }: IngressLoadOptions,
  action: (leave: (address: string) => void) => Promise<void>,
): Promise<IngressReport> {
  const program = join(import.meta.dirname, 'ingress-load-main.js')
  const args = [String(perSecond), String(webSockets), ...names, ...addresses]
  // On a busy machine it must not be the one that waits: it would call its own lateness the proxy's.
  const child = spawn('nice', ['-n', '-10', 'bash', lab.script, 'client', process.execPath, program, ...args], {
    env: { ...process.env, LAB: lab.name, PORT: String(port) },
    stdio: ['pipe', 'pipe', 'inherit'],
  })
  const ended = once(child, 'close')
  let output = ''
  child.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()))
  try {
    await eventually('the client is connected', START_MS, async () => output !== '' || undefined)
    await action(address => child.stdin.write(`${address}\n`))
  } finally {
    child.stdin.end()
    await ended
  }
  return JSON.parse(output) as IngressReport
}
