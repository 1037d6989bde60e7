/**
 * Services of a cluster whose only manager stops or is away for long, and of one that loses a host: names, virtual IPs
 * and published ports keep working, and are right again soon after the manager is back.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../support/dispose.ts'
import { underHttpLoad } from '../../../support/http-load.ts'
import { Lab } from '../../../support/lab.ts'
import { KEEPING_SERVER } from '../../../support/keeping-server.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const LOST = 3
const REPLICAS = 6
const SOON_MS = 60_000
/** Longer than managers wait for a heartbeat, and than the longest pause between an agent's attempts to connect. */
const AWAY_MS = Number(process.env['AWAY_MS'] ?? 20_000)
const POLL_MS = 200
const PER_SECOND = 50
const PORTS = { new: 8080, kept: 8081 }

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalalone', HOSTS.length)
  await lab.form(HOSTS.length, 1)
  const flags =
    `--replicas ${REPLICAS} --replicas-max-per-node 2 -p 8080:80 -p 8081:81 --network front --restart-delay 0s ` +
    '--update-monitor 100ms'
  await lab.ok(1, 'network', 'create', '-d', 'overlay', 'front')
  const command = ['busybox', 'sh', '-c', KEEPING_SERVER]
  await lab.ok(1, 'service', 'create', '-q', '--name', 'web', ...flags.split(' '), ...command)
})
after(async () => {
  await dispose(lab)
})

const tasksOn = async (host: number): Promise<readonly string[]> =>
  (await lab.ok(host, 'ps', '-q')).split('\n').filter(id => id !== '')

/** Waits until the service's name leads to this many tasks, for a container of host 2. */
async function untilNamed(client: string, count: number): Promise<void> {
  await eventually(`${count} tasks have the name`, SOON_MS, async () => {
    const found = await lab.ok(2, 'exec', client, 'nslookup', 'tasks.web')
    return found.match(/^Address.*: 10\./gm)?.length === count ? true : undefined
  })
}

test('names, virtual IPs and published ports work without a manager, and leave out ended tasks', async t => {
  const [victim = '', client = ''] = await tasksOn(2)
  const manager = lab.pid(1, 'manager')
  const endedSessions = (): number => lab.log(2).split('session ended').length
  const before = endedSessions()
  process.kill(manager, 'SIGSTOP')
  try {
    const load = { addresses: ['10.99.0.2'], perSecond: PER_SECOND, ports: PORTS }
    let withdrawnAt = ''
    const { answers, failures, ...report } = await underHttpLoad(lab, load, async () => {
      await lab.ok(2, 'kill', victim)
      await untilNamed(client, REPLICAS - 1)
      withdrawnAt = new Date().toISOString()
      for (let time = 0; time < REPLICAS; time++) await lab.ok(2, 'exec', client, 'wget', '-qO-', 'http://web/')
    })
    t.diagnostic(`${Object.keys(answers).length} tasks answered, ${failures.length} failed, ${JSON.stringify(report)}`)
    assert.deepEqual(
      failures.filter(failure => failure > withdrawnAt),
      [],
    )
    await eventually('the agent of h2 loses its session', SOON_MS, async () => endedSessions() > before || undefined)
  } finally {
    process.kill(manager, 'SIGCONT')
  }
  const beganMs = performance.now()
  await untilNamed(client, REPLICAS)
  t.diagnostic(`with the manager back, all was right after ${Math.round(performance.now() - beganMs)} ms`)
})

/** Runs a program in a task of the host. */
async function inTask(host: number, program: string): Promise<string> {
  const [task = ''] = await tasksOn(host)
  return lab.ok(host, 'exec', task, 'sh', '-c', program)
}

const isEachThere = (answers: string): boolean => new Set(answers.trim().split('\n')).size === REPLICAS
const TWICE = 'x '.repeat(2 * REPLICAS)

/** True when all is right; a check that throws is tried again. */
const CHECKS: Readonly<Record<string, (host: number) => Promise<boolean>>> = {
  async states() {
    const format = '{{.Node}} {{.CurrentState}}'
    const tasks = await lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', format, 'web')
    const nodes = await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')
    return nodes === 'Ready\nReady\nReady' && tasks.match(/^h\d Running/gm)?.length === REPLICAS
  },
  /** Fails when the name leads to a task that has ended. */
  async names(host) {
    const addresses = "nslookup tasks.web | sed -n 's/^Address.*: \\(10\\.[0-9.]*\\)$/\\1/p'"
    return isEachThere(
      await inTask(host, `for to in $(${addresses}); do timeout 1 wget -qO- http://$to/ || exit 1; done`),
    )
  },
  async 'virtual IP'(host) {
    return isEachThere(await inTask(host, `for i in ${TWICE}; do timeout 1 wget -qO- http://web/ || exit 1; done`))
  },
  async mesh(host) {
    const urls = TWICE.trim()
      .split(' ')
      .map(() => `http://10.99.0.${host}:8080/`)
    const { status, stdout } = await lab.lab('client', 'curl', '-sS', '--fail', '--max-time', '1', ...urls)
    return status === 0 && isEachThere(stdout)
  },
}

test('a manager that was away while tasks ended and a host rebooted sets all services right soon', async t => {
  await lab.lab('kill', '1')
  for (const id of (await tasksOn(2)).slice(0, 1)) await lab.ok(2, 'kill', id)
  await lab.lab('reboot', '3')
  await lab.start(3)
  await sleep(AWAY_MS)
  await lab.start(1)
  await eventually('a manager leads', SOON_MS, async () => lab.ok(1, 'node', 'ls', '-q'), POLL_MS)
  const ledMs = performance.now()
  const times = await Promise.all(
    Object.entries(CHECKS).flatMap(([name, check]) =>
      HOSTS.map(async host => {
        await eventually(`${name} on h${host}`, SOON_MS, async () => (await check(host)) || undefined, POLL_MS)
        return `${name} on h${host} ${Math.round(performance.now() - ledMs)} ms`
      }),
    ),
  )
  t.diagnostic(times.join(', '))
  assert.equal(times.length, HOSTS.length * Object.keys(CHECKS).length)
})

test('requests to a lost host fail until it is declared down, and none that begins later', async t => {
  let noticedAt = ''
  const load = { addresses: ['10.99.0.1', '10.99.0.2'], perSecond: PER_SECOND, ports: PORTS }
  const { failures } = await underHttpLoad(lab, load, async () => {
    await lab.lab('cut', String(LOST))
    await eventually('the host is down', SOON_MS, async () =>
      (await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.Status}}')).includes(`h${LOST} Down`)
        ? true
        : undefined,
    )
    noticedAt = new Date().toISOString()
    await sleep(2_000)
  })
  t.diagnostic(`${failures.length} requests failed`)
  assert.deepEqual(
    failures.filter(failure => failure > noticedAt),
    [],
  )
})
