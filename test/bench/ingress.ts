/**
 * `npm run bench -- ingress CHECKOUT [rounds] [seconds]`: throughput and CPU time of the HTTP ingress, beside that
 * of another checkout that is built. Each has a host of its own, and they take turns.
 */
import { join, resolve } from 'node:path'
import { shoalOk } from '../support/dashboard-lab.ts'
import { Lab, run } from '../support/lab.ts'
import { eventually } from '../support/until.ts'
import { cpuUs, serveWeb } from './http.ts'
import { processorMs, quantile } from './measure.ts'

// A round lasts as long as a step of the request counts, so that it includes the daemon's work.
const [checkout, rounds = '10', seconds = '10'] = process.argv.slice(2)
if (checkout === undefined) throw new Error('give the folder of another checkout that is built')
const [OURS, THEIRS] = [1, 2]
const PATH = '/api/orders/12345/items'
const FIGURES = ['requests/s', 'µs in all', 'µs of HAProxy', 'µs of its supervisor', 'µs of the daemon'] as const

/** Processor time so far, of HAProxy, its supervisor and the daemon. */
function usedUs(lab: Lab, host: number): readonly number[] {
  const folder = `${lab.folder}/h${host}/exec/http-ingress`
  // The supervisor's command line ends with HAProxy's.
  const supervisor = cpuUs(`--log\0${folder}`)
  return [cpuUs(`${folder}/haproxy.cfg`) - supervisor, supervisor, processorMs(lab.pid(host, 'daemon')) * 1000]
}

/** @returns the values of FIGURES; the times are per request */
async function measure(lab: Lab, host: number, duration: string): Promise<readonly number[]> {
  const before = usedUs(lab, host)
  const how = ['-t', '1', '-c', '32', '-d', `${duration}s`, '-H', 'Host: web.test']
  const { stdout, stderr } = await lab.lab('client', 'wrk', ...how, `http://10.99.0.${host}${PATH}`)
  const requests = Number(/(\d+) requests in/.exec(stdout)?.[1])
  if (!(requests > 0) || stdout.includes('Non-2xx')) throw new Error(stdout + stderr)
  const times = usedUs(lab, host).map((us, at) => (us - (before[at] ?? 0)) / requests)
  return [requests / Number(duration), times.reduce((sum, us) => sum + us), ...times]
}

await using lab = await Lab.up('shoalingress', 1, { idleHosts: 1 })
const script = join(resolve(checkout), 'deploy/lab/lab.sh')
const started = await run('bash', [script, 'start', String(THEIRS)], { env: { LAB: lab.name } })
if (started.status !== 0) throw new Error(started.stderr)
await lab.importBusybox([THEIRS])
for (const host of [OURS, THEIRS]) {
  await lab.ok(host, 'swarm', 'init', '--advertise-addr', `10.99.0.${host}`)
  await shoalOk(lab, host, 'swarm', 'update', '--http-ingress', 'true')
  await serveWeb(lab, host)
  await eventually('an answer', 60_000, async () => {
    const { stdout } = await lab.lab('client', 'curl', '-sf', '-H', 'Host: web.test', `http://10.99.0.${host}/`)
    return stdout === 'ok' || undefined
  })
  await measure(lab, host, '2')
}
const pairs: ReadonlyMap<number, readonly number[]>[] = []
for (let round = 0; round < Number(rounds); round++) {
  const pair = new Map<number, readonly number[]>()
  for (const host of round % 2 === 0 ? [OURS, THEIRS] : [THEIRS, OURS])
    pair.set(host, await measure(lab, host, seconds))
  pairs.push(pair)
}
const row = (name: string, ...cells: readonly string[]): void =>
  void process.stdout.write(`${name.padEnd(22)}${cells.map(cell => cell.padStart(12)).join('')}\n`)
row('medians', 'this', 'other', 'ratio', 'lowest', 'highest')
for (const [at, name] of FIGURES.entries()) {
  const valuesOf = (host: number): number[] => pairs.map(pair => pair.get(host)?.[at] ?? NaN)
  const ratios = valuesOf(OURS).map((value, round) => value / (valuesOf(THEIRS)[round] ?? NaN))
  const medians = [OURS, THEIRS].map(host => quantile(valuesOf(host), 0.5).toFixed(2))
  row(name, ...medians, ...[quantile(ratios, 0.5), Math.min(...ratios), Math.max(...ratios)].map(x => x.toFixed(3)))
}
