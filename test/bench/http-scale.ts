import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { certificatePair } from '../support/certificate-pair.ts'
import { IngressWorld } from '../support/ingress-world.ts'
import { until } from '../support/until.ts'
import type { ClientReport } from './http-scale-client.ts'
import { memoryMiB, quantile, timed, type Row } from './measure.ts'

/** The ingress reloads at most once a second; that wait is not the cost of a change. */
const RELOAD_PAUSE_MS = 1_100
const RENEWALS_OF_ROUND = 5
const RENEWAL_PAUSE_MS = 100
const LOADED_HOSTS = 4
/** Stands for all tasks, on every loopback address. Prints a line once it listens, and ends with its input. */
const TASKS = `
  process.stdin.on('end', () => process.exit()).resume()
  require('http').createServer((_, answer) => answer.end('ok')).listen(8080, '0.0.0.0', () => console.log())`

const hostOf = (index: number): string => `app${index}.test`

/** The services of a node, and their certificates. */
class Table {
  readonly #world: IngressWorld
  readonly #signal: AbortSignal
  readonly #services: Record<string, readonly string[]> = {}
  readonly #certificates: Record<string, string> = {}

  constructor(world: IngressWorld, signal: AbortSignal) {
    this.#world = world
    this.#signal = signal
  }

  add(host: string): void {
    this.#services[host] = ['127.0.0.2', '127.0.0.3']
    this.renew(host)
  }

  renew(host: string): void {
    this.#certificates[host] = certificatePair(host)
  }

  replaceTask(host: string): void {
    this.#services[host] = ['127.0.0.2', this.#services[host]?.[1] === '127.0.0.3' ? '127.0.0.4' : '127.0.0.3']
  }

  async apply(): Promise<void> {
    this.#signal.throwIfAborted()
    await this.#world.serve(this.#services, this.#certificates)
  }
}

/** The HTTP ingress of one node with many services: the cost of one change, memory, and renewals under load. */
export async function httpScale(count: number, rounds: number): Promise<readonly Row[]> {
  using interrupt = catchInterrupt()
  await using world = await IngressWorld.start('shoalhttpscale')
  const table = new Table(world, interrupt.signal)
  for (let index = 0; index < count; index++) table.add(hostOf(index))
  await once(world.spawn(process.execPath, '-e', TASKS).stdout, 'data')
  const memory = (): number => memoryMiB(new RegExp(world.files))
  const rows: Row[] = [
    { name: 'start', value: await timed(() => table.apply()), unit: 'ms' },
    { name: 'memory.idle', value: memory(), unit: 'MiB' },
    ...(await changes('unchanged', table, rounds, () => undefined)),
    ...(await changes('address', table, rounds, round => table.replaceTask(hostOf(round % count)))),
    ...(await changes('certificate', table, rounds, round => table.renew(hostOf(round % count)))),
    ...(await renewUnderLoad(world, table, Math.min(count, LOADED_HOSTS), rounds * RENEWALS_OF_ROUND)),
    { name: 'memory.loaded', value: memory(), unit: 'MiB' },
    ...(await changes('service', table, rounds, async round => {
      table.add(hostOf(count + round))
      await sleep(RELOAD_PAUSE_MS)
    })),
  ]
  return rows.map(row => ({ ...row, name: `http-scale.${row.name}` }))
}

/** The proxy outlives this process unless it is stopped, so ctrl-C has to unwind the run. */
function catchInterrupt(): Disposable & { readonly signal: AbortSignal } {
  const controller = new AbortController()
  const abort = (): void => controller.abort()
  process.once('SIGINT', abort).once('SIGTERM', abort)
  return { signal: controller.signal, [Symbol.dispose]: () => process.off('SIGINT', abort).off('SIGTERM', abort) }
}

/** Medians of the time until the proxy has a change, and of this process's CPU time for it. */
async function changes(
  name: string,
  table: Table,
  rounds: number,
  change: (round: number) => Promise<void> | void,
): Promise<readonly Row[]> {
  const timesMs: number[] = []
  const cpuMs: number[] = []
  for (let round = 0; round < rounds; round++) {
    await change(round)
    const before = process.cpuUsage()
    timesMs.push(await timed(() => table.apply()))
    const { user, system } = process.cpuUsage(before)
    cpuMs.push((user + system) / 1_000)
  }
  return [
    { name, value: quantile(timesMs, 0.5), unit: 'ms' },
    { name: `${name}.cpu`, value: quantile(cpuMs, 0.5), unit: 'ms' },
  ]
}

async function renewUnderLoad(world: IngressWorld, table: Table, hosts: number, renewals: number): Promise<Row[]> {
  const names = Array.from({ length: hosts }, (_, index) => hostOf(index))
  const client = world.spawn(process.execPath, join(import.meta.dirname, 'http-scale-client.js'), ...names)
  const ended = once(client.stdout, 'end')
  let output = ''
  client.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()))
  await until(() => output !== '')
  for (let renewal = 0; renewal < renewals; renewal++) {
    await sleep(RENEWAL_PAUSE_MS)
    table.renew(hostOf(renewal % hosts))
    await table.apply()
  }
  client.stdin.end()
  await ended
  const { requests, failures, certificates } = JSON.parse(output) as ClientReport
  for (const failure of new Set(failures)) process.stderr.write(`http-scale: ${failure}\n`)
  if (certificates <= hosts) throw new Error('the client saw no renewed certificate')
  return [
    { name: 'renewal.requests', value: requests, unit: 'requests' },
    { name: 'renewal.failed', value: failures.length, unit: 'requests' },
  ]
}
