/**
 * `npm run bench -- idle CHECKOUT [seconds]`: memory and processor time of an idle manager node and an idle worker,
 * beside those of another checkout that is built. Both clusters run at once, with the HTTP ingress and a few tasks.
 * This one also has a channel, a heartbeat and the dashboard, which the other may not know.
 */
import { readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { certificatePair } from '../support/certificate-pair.ts'
import { listener, WebReceiver } from '../support/channel-servers.ts'
import { shoalOk } from '../support/dashboard-lab.ts'
import { Lab, run } from '../support/lab.ts'
import { processorMs, quantile } from './measure.ts'

const [checkout, seconds = '180'] = process.argv.slice(2)
if (checkout === undefined) throw new Error('give the folder of another checkout that is built')
/** Until the heaps have been trimmed. */
const SETTLE_MS = 120_000
const SAMPLES = 12
const HOST = 'shoal.example.test'
/** Numbers of the manager and the worker. */
const [OURS, THEIRS] = [
  [1, 2],
  [3, 4],
] as const

async function formCluster(lab: Lab, [manager, worker]: readonly [number, number]): Promise<void> {
  await lab.ok(manager, 'swarm', 'init', '--advertise-addr', `10.99.0.${manager}`)
  const token = await lab.ok(manager, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(worker, 'swarm', 'join', '--token', token, '--advertise-addr', `10.99.0.${worker}`, `10.99.0.${manager}`)
  await shoalOk(lab, manager, 'swarm', 'update', '--http-ingress', 'true')
  const create = ['service', 'create', '--no-resolve-image', '--init', '--name']
  const labels = ['shoal.http=app.example.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(each => [
    '-l',
    each,
  ])
  await shoalOk(lab, manager, ...create, 'web', '--replicas', '6', ...labels, 'busybox', 'httpd', '-f')
  await shoalOk(lab, manager, ...create, 'db', '--mount', 'src=db,dst=/data', 'busybox', 'sleep', '9999')
}

/** Anonymous memory: the pages of programs are shared, and count by chance for one process or another. */
function memoryMiB(pid: number): number {
  return Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024
}

async function measure(pid: number): Promise<readonly [mebibytes: number, percent: number]> {
  const [beganMs, usedMs, memory] = [performance.now(), processorMs(pid), [] as number[]]
  while (memory.length < SAMPLES) {
    await sleep((Number(seconds) * 1000) / SAMPLES)
    memory.push(memoryMiB(pid))
  }
  return [quantile(memory, 0.5), (100 * (processorMs(pid) - usedMs)) / (performance.now() - beganMs)]
}

await using lab = await Lab.up('shoalidle', OURS.length, { idleHosts: THEIRS.length })
for (const host of THEIRS) {
  const script = join(resolve(checkout), 'deploy/lab/lab.sh')
  const { status, stderr } = await run('bash', [script, 'start', String(host)], { env: { LAB: lab.name } })
  if (status !== 0) throw new Error(stderr)
}
await lab.importBusybox(THEIRS)
await Promise.all([OURS, THEIRS].map(async hosts => formCluster(lab, hosts)))
await using receiver = new WebReceiver(await listener(lab))
await lab.dockerWith({ input: certificatePair(HOST, 'rsa:2048') }, 1, 'secret', 'create', 'dashboard', '-')
await shoalOk(lab, 1, 'swarm', 'update', '--dashboard', HOST, '--dashboard-secret', 'dashboard')
await shoalOk(lab, 1, 'alert', 'add', 'ops', `http://${receiver.place}/ops`)
await shoalOk(lab, 1, 'alert', 'add', '--kind', 'heartbeat', 'pulse', `http://${receiver.place}/pulse`)
await shoalOk(lab, 1, 'alert', 'test', 'ops')
await sleep(SETTLE_MS)

const rows = await Promise.all(
  (
    [
      ['daemon of the manager', 0, 'daemon'],
      ['manager', 0, 'manager'],
      ['daemon of the worker', 1, 'daemon'],
    ] as const
  ).map(async ([name, at, what]) => {
    const [ours, theirs] = await Promise.all([measure(lab.pid(OURS[at], what)), measure(lab.pid(THEIRS[at], what))])
    return { name, figures: [ours[0], theirs[0], ours[0] - theirs[0], ours[1], theirs[1], ours[1] - theirs[1]] }
  }),
)
const sum = rows[0]?.figures.map((figure, at) => figure + (rows[1]?.figures[at] ?? 0)) ?? []
const print = (name: string, cells: readonly string[]): void =>
  console.log(name.padEnd(24) + cells.map(cell => cell.padStart(12)).join(''))
print('', ['MiB', 'other', 'more', '% of a core', 'other', 'more'])
for (const { name, figures } of [...rows, { name: 'both of the manager', figures: sum }])
  print(
    name,
    figures.map((figure, at) => figure.toFixed(at < 3 ? 1 : 3)),
  )
