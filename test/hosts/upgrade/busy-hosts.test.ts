/**
 * Three managers with a fifth of a core each, beside a task that takes all it can get. BUSY_ROUNDS sets the number of
 * restarts, updates and drains.
 */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { ApiClient } from '../../../src/client/api-client.ts'
import { lengthenHeartbeat, restoreHeartbeat } from '../../../src/machine/upgrade-heartbeat.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { underLoad } from '../../support/mesh-load.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_3 } from './released-build.ts'

// As packages ship it: without bundles, a daemon's start takes four times the processor time.
process.env['SHOAL_BUNDLES'] = '1'

const HOSTS = [1, 2, 3]
const CPU_PERCENT = 20
const STEP_MS = 240_000
const POLL_MS = 2_000
/** The host of each round. */
const ROUNDS = Array.from({ length: Number(process.env['BUSY_ROUNDS'] ?? 3) }, (_, at) => (at % HOSTS.length) + 1)
let lab: Lab

async function docker(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.dockerWith({ timeoutMs: STEP_MS }, 1, ...args)
  assert.equal(status, 0, `${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

before(async () => {
  const released = await releasedBuild(VERSION_0_3)
  lab = await Lab.up('shoalbusy', 0, { idleHosts: HOSTS.length, images: false })
  for (const host of HOSTS) await lab.lab('slow', String(host), String(CPU_PERCENT))
  await Promise.all(HOSTS.map(async host => startBuild(lab, released, host)))
  await lab.importBusybox(HOSTS)
  await docker('swarm', 'init', '--advertise-addr', '10.99.0.1')
  const join = ['swarm', 'join', '--token', await docker('swarm', 'join-token', '-q', 'manager'), '10.99.0.1:2377']
  await Promise.all([2, 3].map(async host => lab.dockerWith({ timeoutMs: STEP_MS }, host, ...join)))
  await untilReady()
  const create = ['service', 'create', '-q', '--init', '--no-resolve-image']
  const serve = 'hostname >/tmp/index.html; exec httpd -f -p 80 -h /tmp'
  await docker(...create, '--name', 'web', '--replicas', '3', '-p', '8080:80', 'busybox', 'sh', '-c', serve)
  await docker(...create, '--name', 'busy', '--mode', 'global', 'busybox', 'sh', '-c', 'while :; do :; done')
})
after(async () => dispose(lab))

async function untilReady(): Promise<void> {
  const format = '{{.Status.State}}{{.Status.Message}} {{.ManagerStatus.Reachability}}'
  const probe = async (): Promise<true> => {
    assert.match(await docker('node', 'inspect', '-f', format, 'h1', 'h2', 'h3'), /^(ready reachable\n?){3}$/)
    return true
  }
  await eventually('all managers are ready', STEP_MS, probe, POLL_MS)
}

async function assertNoRequestFails(action: () => Promise<void>): Promise<void> {
  const { requests, failures } = await underLoad(lab, { hosts: HOSTS, httpPort: 8080, perSecond: 10 }, action)
  console.log(`${requests} requests, ${failures.length} failed`)
  assert.deepEqual(failures, [])
}

async function restartKeepingTasks(hosts: readonly number[]): Promise<void> {
  const tasks = async (): Promise<string> =>
    docker('service', 'ps', '--format', '{{.ID}} {{.DesiredState}}', 'web', 'busy')
  const before = await tasks()
  await assertNoRequestFails(async () => {
    for (const host of hosts) {
      await lab.lab('stop', String(host))
      await lab.start(host)
      await untilReady()
    }
  })
  assert.equal(await tasks(), before)
}

test('a rolling upgrade from 0.3.0 replaces no task, and leaves the settings as they were', async ({ signal }) => {
  const api = new ApiClient({ kind: 'unix', path: lab.socket(1) })
  const deps = { clock: new SystemClock(), signal }
  await lengthenHeartbeat(api, deps)
  // An interrupted upgrade is repeated.
  await lengthenHeartbeat(api, deps)
  await restartKeepingTasks(HOSTS.toReversed())
  await restoreHeartbeat(api, deps)
  const { Spec } = await api.get('/swarm')
  assert.deepEqual([Spec?.Dispatcher, Spec?.Labels], [{ HeartbeatPeriod: 5e9 }, {}])
})

test('restarts of the daemons replace no task', async () => restartKeepingTasks(ROUNDS))

test('updates in both orders and drains fail no request', async () =>
  assertNoRequestFails(async () => {
    for (const [round, host] of ROUNDS.entries()) {
      const order = round % 2 === 0 ? 'start-first' : 'stop-first'
      await docker('service', 'update', '-q', '--update-order', order, '--env-add', `ROUND=${round}`, 'web')
      await docker('node', 'update', '--availability', 'drain', `h${host}`)
      await eventually('the drain', STEP_MS, async () => (await lab.ok(host, 'ps', '-q')) === '' || undefined, POLL_MS)
      await docker('node', 'update', '--availability', 'active', `h${host}`)
    }
  }))

test('a node whose containers are stopped after its daemon is down at once', async () => {
  const folder = `${lab.folder}/h3`
  await lab.lab('stop', '3')
  const { stdout } = await lab.dockerWith({ program: 'deploy/bin/shoal' }, 1, 'node', 'ls')
  assert.match(stdout, /h3 +Ready \(the daemon is restarting\)/)
  const noted = async (): Promise<void> =>
    assert.match((await lab.shoal(1, 'status')).stdout, /Waiting for the daemon to restart on h3/)
  await eventually('status names the node', 30_000, () => noted().then(() => true))
  await lab.lab(
    ...['exec', '3', `${process.cwd()}/deploy/bin/shoal`, 'daemon', '--stop-containers'],
    ...['--data-root', `${folder}/data`, '--exec-root', `${folder}/exec`, '--cgroup-parent', `/${lab.name}-lab/h3`],
  )
  const message = await eventually('a leader', STEP_MS, () =>
    docker('node', 'inspect', '-f', '{{.Status.Message}}', 'h3'),
  )
  assert.equal(message, 'the machine is going down')
})
