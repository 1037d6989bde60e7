/**
 * Runs on a machine: silent-starts-main.js COUNT OTHER SILENT... Starts the containers SILENT, whose file server does
 * not answer, and OTHER when COUNT mounts wait. Prints the answers in the order of their arrival. It is one process,
 * because an emulated machine needs seconds to start a client.
 */
import { readdirSync, readFileSync } from 'node:fs'
import { request } from 'node:http'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'

export interface SilentStarts {
  /** Mount processes that waited when OTHER was started. */
  readonly waiting: number
  readonly answers: readonly { readonly name: string; readonly seconds: number; readonly body: string }[]
}

const [count, other = '', ...silent] = process.argv.slice(2)
const answers: SilentStarts['answers'][number][] = []

async function start(name: string): Promise<void> {
  const beganMs = performance.now()
  const body = await new Promise<string>((resolve, reject) => {
    const options = { socketPath: '/run/shoal.sock', method: 'POST', path: `/containers/${name}/start`, agent: false }
    request(options, response => resolve(text(response)))
      .on('error', reject)
      .end()
  })
  answers.push({ name, seconds: Math.round((performance.now() - beganMs) / 1000), body })
}

function isMounting(pid: string): boolean {
  try {
    return readFileSync(`/proc/${pid}/cmdline`, 'utf8').includes('shoal-monitor\0--mount\0')
  } catch {
    return false // No process, or one that has ended.
  }
}

const starts = silent.map(start)
let waiting = 0
while (waiting < Number(count) && answers.length < silent.length) {
  await sleep(200)
  waiting = readdirSync('/proc').filter(isMounting).length
}
await Promise.all([...starts, start(other)])
console.log(JSON.stringify({ waiting, answers } satisfies SilentStarts))
