/**
 * Calls hosts over HTTPS on the loopback interface until its input ends, on new and kept connections, and repeats
 * nothing. Prints an empty line after the first request, then a ClientReport: http-scale-client.js HOST…
 */
import { Agent, get } from 'node:https'
import { finished } from 'node:stream/promises'
import type { TLSSocket } from 'node:tls'

export interface ClientReport {
  readonly requests: number
  readonly failures: readonly string[]
  /** How many different ones it saw. */
  readonly certificates: number
}

const CALLERS = 8
const PATIENCE_MS = 10_000
const hosts = process.argv.slice(2)
const agent = new Agent({ keepAlive: true })
const failures: string[] = []
const certificates = new Set<string>()
let requests = 0

async function call(host: string, isKept: boolean): Promise<void> {
  const where = { host: '127.0.0.1', servername: host, headers: { host } }
  const how = { agent: isKept && agent, rejectUnauthorized: false, signal: AbortSignal.timeout(PATIENCE_MS) }
  await new Promise<void>((resolve, reject) => {
    get({ ...where, ...how }, response => {
      if (!isKept) certificates.add((response.socket as TLSSocket).getPeerCertificate().fingerprint256)
      if (response.statusCode !== 200) reject(new Error(`status ${response.statusCode}`))
      finished(response.resume()).then(resolve, reject)
    }).on('error', reject)
  })
}

async function keepCalling(host: string, isKept: boolean): Promise<void> {
  while (!process.stdin.readableEnded) {
    await call(host, isKept).catch((error: unknown) => failures.push(`${host}: ${String(error)}`))
    if (++requests === 1) console.log()
  }
}

process.stdin.resume()
await Promise.all(
  Array.from({ length: CALLERS }, (_, at) => keepCalling(hosts[(at >> 1) % hosts.length] ?? '', at % 2 === 0)),
)
agent.destroy()
console.log(JSON.stringify({ requests, failures, certificates: certificates.size } satisfies ClientReport))
