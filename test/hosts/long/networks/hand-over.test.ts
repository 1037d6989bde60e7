/**
 * Tasks hand their clients over: updates in both orders, a drained host and scaling down lose no request of a steady
 * load through the routing mesh, and none of a container that calls the virtual IP. `HAND_OVERS=20` repeats each that
 * often (once otherwise), `HAND_OVER_RATE` sets requests a second (default 100).
 */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import type { HttpReport } from '../../../support/http-load-main.ts'
import { underHttpLoad } from '../../../support/http-load.ts'
import { KEEPING_SERVER } from '../../../support/keeping-server.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3, 4, 5]
const MANAGERS = 3
const TIMES = Number(process.env['HAND_OVERS'] ?? 1)
const PER_SECOND = Number(process.env['HAND_OVER_RATE'] ?? 100)
const INSIDE_PER_SECOND = 20
/** The host of the container that calls the virtual IP. */
const CLIENT = 5
const SOON_MS = 60_000
let lab: Lab
before(async () => {
  lab = await Lab.up('shoalhand', HOSTS.length)
  await lab.form(HOSTS.length, MANAGERS)
  const health = ['--health-cmd', 'wget -qO- 127.0.0.1 && wget -qO- 127.0.0.1:81', '--health-start-period', '10s']
  const flags = '--health-start-interval 200ms --health-interval 10s --stop-grace-period 1s --update-monitor 100ms'
  const ports = ['-p', '8080:80', '-p', '8081:81', '--network', 'front', '--replicas', '6', '--update-parallelism', '2']
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', '--subnet', '10.7.0.0/16', 'front')
  await lab.ok(CLIENT, 'run', '-d', '--name', 'client', '--network', 'front', 'busybox', 'sleep', '3600')
  const command = ['busybox', 'sh', '-c', KEEPING_SERVER]
  await lab.ok(1, 'service', 'create', '-q', '--name', 'web', ...ports, ...health, ...flags.split(' '), ...command)
})
after(async () => {
  await dispose(lab)
})

async function loseNothing(t: TestContext, action: () => Promise<void>): Promise<void> {
  const addresses = HOSTS.map(host => `10.99.0.${host}`)
  const outside = { addresses, perSecond: PER_SECOND, ports: { new: 8080, kept: 8081 } }
  const ips = await lab.ok(
    1,
    'service',
    'inspect',
    '--format',
    '{{range .Endpoint.VirtualIPs}}{{.Addr}} {{end}}',
    'web',
  )
  const virtualIp = /10\.7\.0\.\d+/.exec(ips)?.[0] ?? ''
  const pid = Number(await lab.ok(CLIENT, 'inspect', '--format', '{{.State.Pid}}', 'client'))
  const inside = { addresses: [virtualIp], perSecond: INSIDE_PER_SECOND, ports: { new: 80, kept: 81 }, pid }
  let byVirtualIp: HttpReport | undefined
  const byMesh = await underHttpLoad(lab, outside, async () => {
    byVirtualIp = await underHttpLoad(lab, inside, action)
  })
  for (const [way, report] of Object.entries({ byMesh, byVirtualIp })) {
    const { answers = {}, ...seen } = report ?? {}
    t.diagnostic(`${way}: ${Object.keys(answers).length} tasks, ${JSON.stringify(seen)}`)
  }
  assert.deepEqual([byMesh.failures, byVirtualIp?.failures], [[], []])
}

for (const order of ['start-first', 'stop-first']) {
  test(`updates ${order} lose no request`, async t => {
    await loseNothing(t, async () => {
      for (let time = 0; time < TIMES; time++)
        await lab.ok(1, 'service', 'update', '-q', '--force', '--update-order', order, 'web')
    })
  })
}

test('drained hosts lose no request', async t => {
  await loseNothing(t, async () => {
    for (let time = 0; time < TIMES; time++) {
      const host = `h${2 + (time % 4)}`
      await lab.ok(1, 'node', 'update', '--availability', 'drain', host)
      await eventually(`${host} is empty and the service whole`, SOON_MS, async () => {
        const left = await lab.ok(1, 'node', 'ps', '-q', '--filter', 'desired-state=running', host)
        const running = await lab.ok(1, 'service', 'ls', '--format', '{{.Replicas}}')
        return left === '' && running === '6/6' ? true : undefined
      })
      await lab.ok(1, 'node', 'update', '--availability', 'active', host)
    }
  })
})

test('scaling down loses no request', async t => {
  await loseNothing(t, async () => {
    for (let time = 0; time < TIMES; time++)
      for (const replicas of [2, 6]) await lab.ok(1, 'service', 'scale', `web=${replicas}`)
  })
})
