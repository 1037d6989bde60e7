/**
 * The README's promises on machines as users have them: bare Debian 12 and 13, the package, three commands. One cluster
 * of two machines serves all tests, since each installation takes minutes there. Prints the time of each step.
 */
import assert from 'node:assert/strict'
import { after, before, test, type TestContext } from 'node:test'
import type { LoadMessage } from '../../../src/api/dashboard/live.ts'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { encryptionTests } from './encryption-tests.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'
import { END_MS, killedAfterMs, signalsOf, startSignalLoggers } from './stop-signals.ts'

const [MANAGER, WORKER] = [1, 2]
const KINDS = { [MANAGER]: 'debian12', [WORKER]: 'debian13' }
const WAIT_MS = 180_000
const PORT = 8080

const skip = await whyNoMachines()
const options = { skip, timeout: TEST_MS }
let machines: Machines
before(async () => {
  if (skip === false) machines = await Machines.up('shoalcluster')
})
after(async () => {
  await dispose(machines)
})

async function timed<T>(t: TestContext, what: string, work: () => Promise<T>): Promise<T> {
  const beganMs = performance.now()
  const result = await work()
  t.diagnostic(`${what}: ${((performance.now() - beganMs) / 1000).toFixed(1)} s`)
  return result
}
const onAll = async <T>(work: (machine: number) => Promise<T>): Promise<readonly T[]> =>
  Promise.all([MANAGER, WORKER].map(work))
/** The example page through a machine, from any task. */
async function page(machine: number): Promise<string> {
  return eventually(`the page through machine ${machine}`, WAIT_MS, async () => machines.fetch(machine, PORT), 1000)
}

test('bare machines with Debian 12 and 13 become a cluster that serves the example stack', options, async t => {
  await timed(t, 'the machines boot', async () => onAll(async i => machines.machine(['boot', i, KINDS[i] ?? ''])))
  await timed(t, 'the package and images on both', async () =>
    onAll(async i => {
      await machines.install(i)
      await machines.importImages(i, 'busybox', 'example/web:1', 'example/worker:1')
    }),
  )
  await timed(t, 'docker swarm init', async () => machines.sh(MANAGER, 'docker swarm init'))
  await timed(t, 'docker swarm join', async () => {
    const token = await machines.sh(MANAGER, 'docker swarm join-token -q worker')
    await machines.sh(WORKER, `docker swarm join --token ${token} ${machines.address(MANAGER)}:2377`)
  })
  await machines.machine(['put', MANAGER, 'test/hosts/machines/stack.yaml', '/tmp/stack.yaml'])
  await timed(t, 'the example stack, until its page comes through each machine', async () => {
    await machines.sh(MANAGER, 'docker stack deploy -c /tmp/stack.yaml shop')
    for (const text of await onAll(page)) assert.match(text, /^hello from \w+ on m[12]$/)
  })
})

test('the load of nodes and services is read from cgroup v2', options, async () => {
  const stream = "curl -sN -m 60 --unix-socket /run/shoal.sock 'http://shoal/shoal/load?latest=service:*&latest=node:*'"
  const line = await eventually('the load of a service', WAIT_MS, async () =>
    machines.sh(MANAGER, `grep -m 1 '"service:' < <(${stream} 2>/dev/null </dev/null)`),
  )
  const samples = Object.values((JSON.parse(line) as LoadMessage).latest ?? {})
  assert.ok(
    samples.some(([, , bytes, disk]) => disk === undefined && bytes > 0),
    line,
  )
})

encryptionTests(() => machines, options)

test('all machines reboot: containers end by their own signals, and the cluster is back', options, async t => {
  await onAll(async i => machines.sh(i, startSignalLoggers()))
  await timed(t, 'reboot, until the page comes through each machine again', async () => {
    const seconds = await Promise.all([
      machines.reboot(MANAGER),
      // Containers of a daemon that was stopped before end the same way.
      machines.reboot(WORKER, 'systemctl stop shoal.service 2>/dev/null'),
    ])
    t.diagnostic(`off after ${seconds.map(each => each.toFixed(1)).join(', ')} s`)
    await onAll(page)
  })
  for (const i of [MANAGER, WORKER]) {
    const lines = await signalsOf(machines, i)
    t.diagnostic(`machine ${i}: ${lines.join('; ')}`)
    assert.deepEqual(lines.map(line => line.slice(line.indexOf(' ') + 1)).sort(), [
      'database INT',
      'database ended',
      'once TERM',
      'once ended',
      'web QUIT',
      'web ended',
    ])
    const states = 'docker inspect -f "{{.Name}} {{.State.Status}} {{.State.ExitCode}}" database web once stubborn'
    assert.equal(
      await machines.sh(i, states),
      '/database running 0\n/web running 0\n/once exited 5\n/stubborn running 0',
    )
  }
  const killedMs = await killedAfterMs(machines, MANAGER)
  assert(killedMs >= 8000 && killedMs < END_MS, `stubborn was killed after ${killedMs} ms`)
  await eventually('all nodes are ready and the stack is whole', WAIT_MS, async () => {
    const list = `docker node ls --format '{{.Status}}'; docker stack services shop --format '{{.Replicas}}'`
    const nodes = await machines.sh(MANAGER, list)
    return nodes === 'Ready\nReady\n4/4\n1/1' ? true : assert.fail(nodes)
  })
})
