/**
 * Requests a page from each address in turn until its input ends, and prints each answer, or `failed` and the reason:
 * deploy-client.js PORT ADDRESS…
 */
import { get } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

const INTERVAL_MS = 30
const PATIENCE_MS = 20_000
const [port, ...addresses] = process.argv.slice(2)
process.stdin.resume().on('end', () => process.exit())

async function ask(host: string | undefined): Promise<string> {
  return new Promise((resolve, reject) => {
    get({ host, port, agent: false, signal: AbortSignal.timeout(PATIENCE_MS) }, response =>
      response.statusCode === 200 ? resolve(text(response)) : reject(new Error(`status ${response.statusCode}`)),
    ).on('error', reject)
  })
}

for (let turn = 0; ; turn++) {
  void ask(addresses[turn % addresses.length]).then(
    answer => console.log(answer.trim()),
    (error: unknown) => console.log(`failed ${String(error)}`),
  )
  await sleep(INTERVAL_MS)
}
