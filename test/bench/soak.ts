/**
 * `npm run bench -- soak [MINUTES]`: three managers with data roots of 300 MB live under steady churn for an hour.
 * Prints a line for each minute and host, and at the end how each column has grown. Fails if a disk got nearly full, a
 * request or command failed, or the last rollback, for which the registry is down. A trailing `--light` leaves out the
 * flood of logs and the new image of each deployment, and backs the cluster up every ten minutes.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { AppRegistry } from '../support/app-registry.ts'
import { Lab } from '../support/lab.ts'
import { SmallDisk } from '../support/small-disk.ts'
import { Churn, HOSTS } from './soak/churn.ts'
import { COLUMNS, formatRow, sample, summarize, type Sample } from './soak/samples.ts'

const REGISTRY_HOST = 4
const DISK_MB = 300
const NEARLY_FULL_PERCENT = 95
const ROUND_MS = 30_000

const minutes = Number(process.argv[2] ?? 60)
if (!Number.isInteger(minutes) || minutes < 1) throw new Error('give the duration in whole minutes, such as 60')
const print = (line: string): void => void process.stdout.write(`${line}\n`)

await using lab = await Lab.up('shoalsoak', 0, { idleHosts: REGISTRY_HOST, images: false })
const disks = await Promise.all(HOSTS.map(host => SmallDisk.mount(lab, host, DISK_MB)))
await Promise.all(HOSTS.map(host => lab.start(host, ...AppRegistry.flags(REGISTRY_HOST))))
await lab.importBusybox(HOSTS)
await lab.form(HOSTS.length, HOSTS.length)
await using registry = await AppRegistry.start(lab, REGISTRY_HOST)
await using churn = await Churn.start(lab, registry, process.argv[3] === '--light')

let fullest = 0
const watch = setInterval(() => (fullest = Math.max(fullest, ...disks.map(({ use }) => use.percent))), 500).unref()
const samples: Sample[] = []
const startedMs = performance.now()
print(formatRow(['minute', 'host', ...COLUMNS]))
for (let round = 1; round <= 2 * minutes; round++) {
  await churn.round(round)
  await sleep(Math.max(0, startedMs + round * ROUND_MS - performance.now()))
  if (round % 2 === 1) continue
  for (const [at, disk] of disks.entries()) {
    const taken = await sample(lab, at + 1, disk, round / 2)
    samples.push(taken)
    print(formatRow([taken.minute, `h${taken.host}`, ...COLUMNS.map(column => taken.values[column])]))
  }
}
await churn.rollBackWithoutRegistry()
clearInterval(watch)

const answers = await churn.endRequests()
const cleanings = HOSTS.map(host => lab.log(host).split('cleaned the disk').length - 1)
const failures = [
  ...churn.failures,
  ...[...answers].flatMap(([status, count]) => (status === '200' ? [] : `${count} requests ended with ${status}`)),
  ...(answers.has('200') ? [] : ['no request was answered']),
  ...(fullest < NEARLY_FULL_PERCENT ? [] : ['a disk was nearly full']),
]
print(`\n${summarize(samples, minutes)}\n`)
print(`fullest disk: ${fullest.toFixed(1)} %; cleanings: ${cleanings.join(', ')}`)
print(`requests answered: ${answers.get('200') ?? 0}`)
print(failures.length === 0 ? 'passed, with the rollback' : `FAILED\n${failures.join('\n')}`)
process.exitCode = failures.length === 0 ? 0 : 1
