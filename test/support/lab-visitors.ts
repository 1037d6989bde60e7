/** Visitors of the HTTP ingress, beside the hosts of a lab. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { createInterface } from 'node:readline'
import type { Lab } from './lab.ts'
import { outside, shell, WAIT_MS } from './network-lab.ts'
import { eventually } from './until.ts'

/** Makes each request on a new connection, until its input ends. */
const VISITORS = `
  const [host, ...urls] = process.argv.slice(1), failures = []
  let [count, isOver] = [0, false]
  const get = url => new Promise(done => {
    const options = { agent: false, headers: { host }, signal: AbortSignal.timeout(10_000) }
    require('http').get(url, options, response => done(response.resume().statusCode)).on('error', done)
  })
  process.stdin.resume().on('end', () => (isOver = true))
  console.log('started')
  Promise.all(urls.map(async url => {
    for (; !isOver; count++, await new Promise(done => setTimeout(done, 50))) {
      const result = await get(url)
      if (result !== 200) failures.push(new Date().toISOString() + ' ' + url + ': ' + result)
    }
  })).then(() => console.log(JSON.stringify({ count, failures })))`

/** The flags of a service with a route for plain HTTP. @param more labels below `shoal.http.` */
export function routeFlags(host: string, ...more: readonly string[]): readonly string[] {
  return [`host=${host}`, 'port=80', 'tls=off', ...more].flatMap(label => ['--label', `shoal.http.${label}`])
}

export async function statusAt(lab: Lab, address: string, host: string): Promise<number> {
  return Number(
    await shell(
      outside(lab),
      `curl -gs -m 3 -o /dev/null -w '%{http_code}' -H Host:${host} 'http://${address}' || true`,
    ),
  )
}

export async function awaitStatus(lab: Lab, address: string, host: string, status: number): Promise<void> {
  await eventually(
    `${host} answers ${status} at ${address}`,
    WAIT_MS,
    async () => (await statusAt(lab, address, host)) === status || undefined,
  )
}

/** Checks that no request fails during `action`. @returns their number */
export async function withoutFailedVisits(
  lab: Lab,
  host: string,
  addresses: readonly string[],
  action: () => Promise<unknown>,
): Promise<number> {
  const words = [...outside(lab), process.execPath, '-e', VISITORS, host, ...addresses.map(each => `http://${each}`)]
  const child = spawn('env', words, { stdio: ['pipe', 'pipe', 'inherit'] })
  const lines = createInterface(child.stdout)
  await once(lines, 'line')
  await action().finally(() => child.stdin.end())
  const [line] = (await once(lines, 'line')) as [string]
  const { count, failures } = JSON.parse(line) as { readonly count: number; readonly failures: readonly string[] }
  assert.deepEqual(failures.slice(0, 10), [])
  assert(count > 0)
  return count
}
