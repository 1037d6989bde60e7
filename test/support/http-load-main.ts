/**
 * Calls a service as HTTP clients do until its input ends, half of the requests on new connections and half on kept
 * ones, then prints what it saw as HttpReport: http-load-main.js PER_SECOND NEW_PORT KEPT_PORT ADDRESS…
 */
import { Agent, get } from 'node:http'
import type { Socket } from 'node:net'
import { text as textOf } from 'node:stream/consumers'
import { monitorEventLoopDelay } from 'node:perf_hooks'
import { setTimeout as sleep } from 'node:timers/promises'

export interface HttpReport {
  readonly requests: number
  readonly failures: readonly string[]
  /** Kept connections that the server had closed when the next request came: it was sent again on a new one. */
  readonly renewed: number
  /** Requests that took longer than a second: a packet was lost, or the machine is busy. */
  readonly slow: readonly string[]
  readonly slowestMs: number
  /** Requests that were not sent, since UNDER_WAY_MAX had no answer yet: the machine cannot keep up with the load. */
  readonly heldBack: number
  /** The longest that this process had no turn: what fails then may be its own fault. */
  readonly starvedMs: number
  /** Requests that each task answered. */
  readonly answers: Readonly<Record<string, number>>
}

const PATIENCE_MS = 10_000
const SLOW_MS = 1_000
const UNDER_WAY_MAX = 50
/** In one direction, as pools of HTTP clients have them. */
const KEPT_OF_EACH = 4
const [perSecond = '', newPort = '', keptPort = '', ...hosts] = process.argv.slice(2)
const agent = new Agent({ keepAlive: true, maxSockets: KEPT_OF_EACH, scheduling: 'fifo' })
/** Sockets that have had a response. Node's `reusedSocket` is false for a request that had to queue for one. */
const usedSockets = new WeakSet<Socket>()
const delay = monitorEventLoopDelay({ resolution: 10 })
const answers: Record<string, number> = {}
const failures: string[] = []
const open = new Set<Promise<void>>()
const slow: string[] = []
const seen = { requests: 0, heldBack: 0, renewed: 0, slowestMs: 0 }

/**
 * RFC 9112, 9.3.1: a client may repeat a request if its connection ends before any of the response came. Browsers and
 * HTTP libraries do so on connections that they had kept.
 */
async function ask(host: string, pool: Agent | false): Promise<string> {
  return await new Promise((resolve, reject) => {
    let hasAnswer = false
    const port = pool === false ? newPort : keptPort
    const request = get({ host, port, agent: pool, timeout: PATIENCE_MS }, response => {
      hasAnswer = true
      usedSockets.add(response.socket)
      textOf(response).then(text => resolve(text.trim()), reject)
    })
    request
      .on('timeout', () => {
        const { connecting, localPort } = request.socket ?? {}
        request.destroy(new Error(`no answer in time to the ${connecting ? 'SYN' : 'request'} from port ${localPort}`))
      })
      .on('error', error => {
        const isClosed = ['ECONNRESET', 'EPIPE'].includes((error as NodeJS.ErrnoException).code ?? '')
        if (request.socket === null || !usedSockets.has(request.socket) || hasAnswer || !isClosed) return reject(error)
        seen.renewed++
        ask(host, pool).then(resolve, reject)
      })
  })
}

async function count(host: string, pool: Agent | false): Promise<void> {
  seen.requests++
  const beganMs = performance.now()
  const kind = `${new Date().toISOString()} ${pool === false ? 'new' : 'kept'} connection to ${host}`
  let name = ''
  try {
    name = await ask(host, pool)
    // An empty line reports the begin.
    if (Object.keys(answers).length === 0) console.log()
    answers[name] = (answers[name] ?? 0) + 1
  } catch (error) {
    const starvedMs = Math.round(delay.max / 1e6)
    failures.push(`${kind}: ${String(error)}; this process had no turn for ${starvedMs} ms at most`)
  }
  const tookMs = Math.round(performance.now() - beganMs)
  if (tookMs > SLOW_MS) slow.push(`${kind}, answered by ${name}: ${tookMs} ms`)
  seen.slowestMs = Math.max(seen.slowestMs, tookMs)
}

let isOver = false
process.stdin.on('end', () => (isOver = true)).resume()
delay.enable()
const beganMs = performance.now()
for (let round = 0; !isOver; round++) {
  const host = hosts[(round >> 1) % hosts.length] ?? ''
  if (open.size < UNDER_WAY_MAX) {
    const request = count(host, round % 2 === 0 ? false : agent)
    open.add(request)
    void request.then(() => open.delete(request))
  } else seen.heldBack++
  await sleep(beganMs + ((round + 1) * 1000) / Number(perSecond) - performance.now())
}
await Promise.all(open)
agent.destroy()
const starvedMs = Math.round(delay.max / 1e6)
console.log(JSON.stringify({ ...seen, failures, slow, starvedMs, answers } satisfies HttpReport))
