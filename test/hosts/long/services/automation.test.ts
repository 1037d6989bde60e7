/** What managers do by themselves because labels of a service say so, with the stock docker CLI and real containers. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = process.getuid?.() === 0 && existsSync('/bin/busybox') ? false : 'needs root and busybox'
const WAIT_MS = 20_000
const PERIOD_S = 4

let lab: Lab
/** A manager that is there. */
let host = 2
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalauto', 3)
  await lab.form(3, 3)
})
after(async () => {
  await dispose(lab)
})

const labels = (...values: readonly string[]): readonly string[] => values.flatMap(value => ['--label', value])
const SCHEDULED = ['--replicas', '0', '--restart-condition', 'none', ...labels('swarm.cronjob.enable=true')]

/** When the runs of a service began, by the leader's clock. */
async function runs(service: string): Promise<readonly number[]> {
  const ids = (await lab.ok(host, 'service', 'ps', '-q', '--no-trunc', service)).split('\n').filter(id => id !== '')
  if (ids.length === 0) return []
  const times = await lab.ok(host, 'inspect', '--type', 'task', '-f', '{{json .CreatedAt}}', ...ids)
  return times.split('\n').map(text => Date.parse(JSON.parse(text) as string))
}

async function untilReplicas(service: string, expected: RegExp): Promise<void> {
  await eventually(`${service} has ${String(expected)} replicas`, WAIT_MS, async () =>
    expected.test(await lab.ok(2, 'service', 'ls', '--filter', `name=${service}`, '--format', '{{.Replicas}}'))
      ? true
      : undefined,
  )
}
const SCALED = ['swarm.autoscaler=true', 'swarm.autoscaler.maximum=3', 'swarm.autoscaler.period=2s']
const QUICK = ['swarm.autoscaler.up-cooldown=2s', 'swarm.autoscaler.down-cooldown=4s']

test('the autoscaler adds replicas for busy containers and removes them when they are idle', { skip }, async () => {
  await lab.ok(2, 'swarm', 'update', '--dispatcher-heartbeat', '2s')
  const sinceS = Math.floor(Date.now() / 1_000)
  const folder = join(lab.folder, 'load')
  mkdirSync(folder)
  writeFileSync(join(folder, 'on'), '')
  const busy = 'timeout 20 sh -c "while [ -e /load/on ]; do :; done"; exec sleep 1000'
  const mount = ['--mount', `type=bind,source=${folder},target=/load`]
  const limits = ['--limit-cpu', '0.1', '--stop-grace-period', '1s', ...mount]
  const args = ['-d', '--name', 'busy', ...limits, ...labels(...SCALED, ...QUICK), 'busybox', 'sh', '-c', busy]
  await lab.ok(2, 'service', 'create', ...args)
  await untilReplicas('busy', /^[23]\/[23]$/)
  rmSync(join(folder, 'on'))
  await untilReplicas('busy', /^1\/1$/)
  assert.match(
    await lab.ok(2, 'service', 'inspect', '--pretty', 'busy'),
    /Message:\s+scaled from [23] to 1: cpu at \d+%, 70% wanted/,
  )
  const until = ['--since', String(sinceS), '--until', String(Math.floor(Date.now() / 1_000))]
  assert.match(
    await lab.ok(2, 'events', '--filter', 'type=service', ...until),
    /name=busy, reason=scaled from 1 to 2: cpu at \d+%, 70% wanted, replicas\.new=2, replicas\.old=1/,
  )
  await lab.ok(2, 'service', 'rm', 'busy')
})

test(
  'the autoscaler follows a Prometheus query, and a new deployment keeps its number of replicas',
  { skip },
  async () => {
    const folder = join(lab.folder, 'prometheus')
    mkdirSync(join(folder, 'api/v1'), { recursive: true })
    const answer = (value: string): void => {
      const body = { status: 'success', data: { resultType: 'vector', result: [{ metric: {}, value: [0, value] }] } }
      writeFileSync(join(folder, 'api/v1/query'), JSON.stringify(body))
    }
    answer('290')
    const serve = ['busybox', 'httpd', '-f', '-p', '127.0.0.1:9090', '-h', '/www']
    // Each manager may lead, and asks on its own host.
    for (const on of [1, 2, 3])
      await lab.ok(on, 'run', '-d', '--name', 'prometheus', '--network', 'host', '-v', `${folder}:/www:ro`, ...serve)
    const file = join(lab.folder, 'queue.yaml')
    const own = ['prometheus=http://127.0.0.1:9090', 'query=sum(jobs{queue="mail"})', 'query-target=100']
    const all = [...SCALED, ...QUICK, ...own.map(text => `swarm.autoscaler.${text}`)]
    const deploy = { labels: all }
    const service = { image: 'busybox', command: 'sleep 1000', stop_grace_period: '1s', deploy }
    writeFileSync(file, JSON.stringify({ version: '3.8', services: { worker: service } }))
    await lab.ok(2, 'stack', 'deploy', '-c', file, 'queue')
    await untilReplicas('queue_worker', /^3\/3$/)
    await lab.ok(2, 'stack', 'deploy', '-c', file, 'queue')
    assert.match(await lab.ok(2, 'service', 'inspect', '--pretty', 'queue_worker'), /Replicas:\s+3/)
    writeFileSync(join(folder, 'api/v1/query'), '')
    await eventually('service inspect names the silent Prometheus', WAIT_MS, async () =>
      /does not answer as Prometheus does/.test(await lab.ok(2, 'service', 'inspect', '--pretty', 'queue_worker'))
        ? true
        : undefined,
    )
    await untilReplicas('queue_worker', /^3\/3$/)
    await lab.ok(2, 'service', 'scale', '-d', 'queue_worker=9')
    assert.match(await lab.ok(2, 'service', 'inspect', '--pretty', 'queue_worker'), /Replicas:\s+3/)
    await lab.ok(2, 'stack', 'rm', 'queue')
    for (const on of [1, 2, 3]) await lab.ok(on, 'rm', '-f', 'prometheus')
  },
)

test(
  "a stack with swarm-cronjob's labels runs once at each time, also when the leader is killed",
  { skip },
  async () => {
    const file = join(lab.folder, 'date.yaml')
    writeFileSync(
      file,
      `version: "3.8"
services:
  test:
    image: busybox
    command: date
    deploy:
      mode: replicated
      replicas: 0
      labels:
        - "swarm.cronjob.enable=true"
        - "swarm.cronjob.schedule=*/${PERIOD_S} * * * * *"
        - "swarm.cronjob.skip-running=false"
      restart_policy:
        condition: none
`,
    )
    await lab.ok(2, 'stack', 'deploy', '-c', file, 'cron')
    assert.match(await lab.ok(2, 'service', 'inspect', '--pretty', 'cron_test'), /Message:\s+next run at \d{4}-/)
    await eventually('it has run', WAIT_MS, async () => ((await runs('cron_test')).length > 0 ? true : undefined))
    const leader = await lab.ok(2, 'node', 'ls', '--format', '{{if eq .ManagerStatus "Leader"}}{{.Hostname}}{{end}}')
    const killed = Number(leader.trim().slice(1))
    host = killed === 2 ? 3 : 2
    const before = await runs('cron_test')
    await lab.lab('kill', String(killed))
    const all = await eventually('the next leader goes on', WAIT_MS, async () => {
      const now = await runs('cron_test')
      return now.length >= before.length + 2 ? now : undefined
    })
    const due = all.map(ms => Math.floor(ms / 1_000 / PERIOD_S))
    assert.equal(new Set(due).size, due.length, `each time is due once: ${all.join(' ')}`)
    // Nodes offer their logs to the next leader some seconds later.
    await eventually('the runs have logs', WAIT_MS, async () =>
      /cron_test\.1\.\w+@h\d +\| .*UTC 20/.test(await lab.ok(host, 'service', 'logs', 'cron_test')) ? true : undefined,
    )
    await lab.ok(host, 'stack', 'rm', 'cron')
  },
)

test('service run starts a scheduled service at once, and an invalid schedule is refused', { skip }, async () => {
  const daily = [...SCHEDULED, ...labels('swarm.cronjob.schedule=CRON_TZ=Europe/Paris 30 2 * * *')]
  await lab.ok(host, 'service', 'create', '--name', 'daily', ...daily, 'busybox', 'date')
  const untilRuns = async (count: number): Promise<void> => {
    await eventually(`${count} runs are complete`, WAIT_MS, async () => {
      const states = await lab.ok(host, 'service', 'ps', '--format', '{{.CurrentState}}', 'daily')
      return (states.match(/Complete/g) ?? []).length === count ? true : undefined
    })
  }
  await lab.ok(host, 'service', 'update', '--force', 'daily')
  await untilRuns(1)
  const run = await lab.shoal(host, 'service', 'run', 'daily')
  assert.equal(run.status, 0, run.stderr)
  await untilRuns(2)
  const wrong = [...SCHEDULED, ...labels('swarm.cronjob.schedule=0 25 * * *')]
  assert.match(
    (await lab.docker(host, 'service', 'create', '--name', 'wrong', ...wrong, 'busybox', 'date')).stderr,
    /the schedule "0 25 \* \* \*" is not valid: Invalid value for hour: 25/,
  )
  assert.match(
    (await lab.docker(host, 'service', 'update', '--label-add', 'swarm.cronjob.replicas=none', 'daily')).stderr,
    /label swarm\.cronjob\.replicas: "none" is not a number of 1 or more/,
  )
  await lab.ok(host, 'service', 'rm', 'daily')
})
