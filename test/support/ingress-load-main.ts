/**
 * Calls services of the HTTP ingress until its input ends, and repeats nothing: GET and POST, on new and kept
 * connections in turn, while WebSockets stay open. A line of input is an address that it leaves from then on. Prints an
 * empty line once all is connected, then what it saw as IngressReport:
 * [PORT=80] ingress-load-main.js PER_SECOND WEBSOCKETS NAME WEBSOCKET_NAME ADDRESS…
 */
import { Agent, request } from 'node:http'
import { createInterface } from 'node:readline'
import { text as textOf } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'

export interface IngressReport {
  readonly requests: number
  readonly failures: readonly string[]
  /** Responses of each task. */
  readonly answers: Readonly<Record<string, number>>
  readonly slowestMs: number
  /** Open WebSockets at the end that still answered. */
  readonly webSockets: number
  /** Of addresses that were not left, each with its task. */
  readonly lostWebSockets: readonly string[]
}

const PATIENCE_MS = 20_000
const KEPT_FOR_EACH = 4
const BODY = 'x'.repeat(1000)
const ASK_EACH_MS = 500
const [perSecond = '', webSockets = '', name = '', webSocketName = '', ...addresses] = process.argv.slice(2)
const port = Number(process.env['PORT'] ?? 80)
const agent = new Agent({ keepAlive: true, maxSockets: KEPT_FOR_EACH, scheduling: 'fifo' })
const answers: Record<string, number> = {}
const failures: string[] = []
const lostWebSockets: string[] = []
const left = new Set<string>()
const seen = { requests: 0, slowestMs: 0 }

async function ask(host: string, method: string, isKept: boolean): Promise<string> {
  return await new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(PATIENCE_MS)
    const call = request({ host, port, method, agent: isKept && agent, signal, headers: { host: name } })
    call.on('error', reject)
    call.on('response', response => {
      textOf(response).then(text => {
        if (response.statusCode === 200) resolve(text)
        else reject(new Error(`${response.statusCode} ${text.slice(0, 100)}`))
      }, reject)
    })
    call.end(method === 'POST' ? BODY : undefined)
  })
}

async function count(host: string, method: string, isKept: boolean): Promise<void> {
  seen.requests++
  const beganMs = performance.now()
  try {
    const task = await ask(host, method, isKept)
    answers[task] = (answers[task] ?? 0) + 1
  } catch (error) {
    const tookMs = Math.round(performance.now() - beganMs)
    const kind = `${method} on a ${isKept ? 'kept' : 'new'} connection to ${host}`
    if (!left.has(host)) failures.push(`${new Date().toISOString()} ${kind}: ${String(error)} after ${tookMs} ms`)
  }
  if (!left.has(host)) seen.slowestMs = Math.max(seen.slowestMs, Math.round(performance.now() - beganMs))
}

/** Resolves when the first message has come back. */
async function openWebSocket(host: string): Promise<WebSocket> {
  const socket = new WebSocket(`ws://${host}/`, { headers: { host: webSocketName } })
  let task = ''
  const lost = (why: string): void => {
    if (!left.has(host) && !isOver) lostWebSockets.push(`${new Date().toISOString()} ${task} by ${host}: ${why}`)
  }
  return await new Promise((resolve, reject) => {
    socket.on('error', reject).on('close', code => lost(`closed with ${code}`))
    socket.on('open', () => socket.send(''))
    socket.on('message', data => {
      task = (data as Buffer).toString()
      resolve(socket)
    })
  })
}

async function answersStill(socket: WebSocket): Promise<boolean> {
  if (socket.readyState !== WebSocket.OPEN) return false
  socket.send('')
  return await Promise.race([
    new Promise<boolean>(resolve => socket.once('message', () => resolve(true))),
    sleep(PATIENCE_MS, false, { ref: false }),
  ])
}

let isOver = false
createInterface(process.stdin)
  .on('line', address => left.add(address))
  .on('close', () => (isOver = true))
const sockets = await Promise.all(
  Array.from({ length: Number(webSockets) }, (_, at) => openWebSocket(addresses[at % addresses.length] ?? '')),
)
const talk = setInterval(() => {
  for (const socket of sockets) if (socket.readyState === WebSocket.OPEN) socket.send('')
}, ASK_EACH_MS)
console.log()
const open = new Set<Promise<void>>()
const beganMs = performance.now()
for (let round = 0; !isOver; round++) {
  const hosts = addresses.filter(address => !left.has(address))
  const host = hosts[(round >> 2) % hosts.length] ?? ''
  const call = count(host, round % 2 === 0 ? 'GET' : 'POST', (round & 2) === 0)
  open.add(call)
  void call.then(() => open.delete(call))
  await sleep(beganMs + ((round + 1) * 1000) / Number(perSecond) - performance.now())
}
clearInterval(talk)
await Promise.all(open)
const alive = await Promise.all(sockets.map(answersStill))
console.log(
  JSON.stringify({
    ...seen,
    failures,
    answers,
    webSockets: alive.filter(Boolean).length,
    lostWebSockets,
  } satisfies IngressReport),
)
process.exit()
