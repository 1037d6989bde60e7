/** Three managers of each released build become the present one, one after the other, while a client writes. */
import assert from 'node:assert/strict'
import { test, type TestContext } from 'node:test'
import { ApiClient } from '../../../src/client/api-client.ts'
import { lengthenHeartbeat } from '../../../src/machine/upgrade-heartbeat.ts'
import { SystemClock } from '../../../src/platform/clock/system-clock.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, RELEASES, startBuild, VERSION_0_4 } from './released-build.ts'
import { SteadyWriter } from './steady-writer.ts'

// As packages ship it: without bundles, a daemon's start takes four times the processor time.
process.env['SHOAL_BUNDLES'] = '1'

const HOSTS = [1, 2, 3]
const WRITES_PER_SECOND = 20
const READY_MS = 60_000

/** The state of `docker node ls` that docs/guide/upgrade.md asks for before the next host. */
async function untilReady(lab: Lab, asked: number): Promise<void> {
  await eventually('all managers are there', READY_MS, async () => {
    const nodes = await lab.ok(asked, 'node', 'ls', '--format', '{{.Status}} {{.ManagerStatus}}')
    return nodes.split('\n').sort().join() === 'Ready Leader,Ready Reachable,Ready Reachable' ? true : undefined
  })
}
const leader = async (lab: Lab): Promise<number> =>
  Number(/^h(\d) Leader/m.exec(await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}'))?.[1])

test('a rolling upgrade of three managers loses none of 20 writes a second, and restarts no task', async t => {
  for (const commit of RELEASES) await t.test(`from ${commit}`, each => upgrade(commit, each))
})

async function upgrade(commit: string, t: TestContext): Promise<void> {
  const released = await releasedBuild(commit)
  await using lab = await Lab.up('shoalrolling', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(async host => startBuild(lab, released, host)))
  await lab.importBusybox(HOSTS)
  await lab.form(HOSTS.length, HOSTS.length)
  await lab.ok(1, 'service', 'create', '--name', 'web', '--replicas', '6', 'busybox', 'sleep', '10000')
  await untilReady(lab, 1)
  const tasks = async (): Promise<string> => lab.ok(1, 'service', 'ps', '-q', '--no-trunc', 'web')
  const before = await tasks()
  // As `shoal machine upgrade` does, since daemons before 0.4.0 do not announce their restart.
  if (RELEASES.indexOf(commit) < RELEASES.indexOf(VERSION_0_4))
    await lengthenHeartbeat(new ApiClient({ kind: 'unix', path: lab.socket(1) }), {
      clock: new SystemClock(),
      signal: t.signal,
    })
  const first = await leader(lab)
  using writer = new SteadyWriter(
    HOSTS.map(host => lab.socket(host)),
    WRITES_PER_SECOND,
  )
  writer.start()
  for (const host of [...HOSTS.filter(host => host !== first), first]) {
    await lab.lab('stop', String(host))
    await lab.start(host)
    await untilReady(lab, host)
  }
  const written = await writer.end()
  for (const host of HOSTS) {
    const there = new Set((await lab.ok(host, 'config', 'ls', '--format', '{{.Name}}')).split('\n'))
    assert.deepEqual(
      written.filter(({ name }) => !there.has(name)),
      [],
    )
  }
  // Reported, not judged: they depend on the machine's load.
  const times = written.map(({ tookMs }) => Math.round(tookMs)).sort((a, b) => a - b)
  const at = (part: number): number => times[Math.floor(part * (times.length - 1))] ?? 0
  t.diagnostic(`${written.length} writes: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms`)
  const slowest = written.toSorted((a, b) => b.tookMs - a.tookMs)[0]
  t.diagnostic(`the longest began ${Math.round(slowest?.atMs ?? 0)} ms after the first: ${slowest?.tries.join('; ')}`)
  assert.equal(await tasks(), before)
}
