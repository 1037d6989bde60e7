/** A join or promotion that fails leaves nothing behind, and a manager that is refused backs off. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, readdirSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalfailedjoins', 3)
  await lab.form(1, 1)
  const flags = ['-d', '--init', '--no-resolve-image', '--mode', 'global', '--name', 'everywhere']
  await lab.ok(1, 'service', 'create', ...flags, 'busybox', 'sleep', '900')
})
after(async () => dispose(lab))

const swarmFolder = (host: number): string => join(lab.folder, `h${host}/data/swarm`)

async function joinAs(role: string, host: number, ...flags: readonly string[]): Promise<Output> {
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', role)
  return lab.docker(host, 'swarm', 'join', '--token', token, ...flags, '10.99.0.1:2377')
}

async function untilNodes(...expected: readonly string[]): Promise<void> {
  await eventually('the list of nodes', WAIT_MS, async () => {
    const nodes = await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}} {{.Status}} {{.ManagerStatus}}')
    assert.equal(nodes.replaceAll(/ $/gm, ''), expected.join('\n'))
    return true
  })
}

async function assertNothingLeft(): Promise<void> {
  assert.equal(await lab.ok(1, 'node', 'ls', '--format', '{{.Hostname}}.'), 'h1.')
  assert.equal(await lab.ok(2, 'info', '--format', '{{.Swarm.LocalNodeState}} {{.Containers}}'), 'inactive 0')
  assert.equal(existsSync(swarmFolder(2)), false)
}

/** Another program listens on the managers' port of host 2. */
async function takePort(): Promise<AsyncDisposable> {
  const script =
    "require('net').createServer().listen(2377, '0.0.0.0', () => console.log()); setTimeout(process.exit, 2e5)"
  const server = spawn('bash', [lab.script, 'exec', '2', process.execPath, '-e', script], {
    env: { ...process.env, LAB: lab.name },
  })
  await once(server.stdout, 'data')
  return {
    async [Symbol.asyncDispose]() {
      server.kill()
      await once(server, 'exit')
    },
  }
}

test('a manager that cannot be reached at its address is refused, and leaves nothing behind', async () => {
  const { stderr } = await joinAs('manager', 2, '--advertise-addr', '10.99.0.3')
  assert.match(stderr, /the joining manager can not be reached at 10\.99\.0\.3:2377/)
  await assertNothingLeft()
})

test('a manager whose port is in use leaves nothing behind', async () => {
  await using _ = await takePort()
  assert.match((await joinAs('manager', 2)).stderr, /did not start: cannot listen on .*2377/)
  await assertNothingLeft()
})

test('a worker that cannot store its certificate leaves no node behind', async () => {
  const script = 'mkdir -p "$0"; mount -t tmpfs -o size=4k none "$0"; cat /dev/zero >"$0/ballast"'
  await lab.lab('exec', '2', 'sh', '-c', script, swarmFolder(2))
  const { stderr } = await joinAs('worker', 2)
  await lab.lab('exec', '2', 'umount', swarmFolder(2))
  rmSync(swarmFolder(2), { recursive: true, force: true })
  assert.match(stderr, /no space left on device/)
  await assertNothingLeft()
})

test('a promotion that fails says why, and a demotion removes every trace of it', async () => {
  assert.equal((await joinAs('worker', 2)).stderr, '')
  await using _ = await takePort()
  const untilInfo = async (expected: RegExp): Promise<boolean> =>
    eventually('docker info', WAIT_MS, async () => {
      assert.match(await lab.ok(2, 'info', '--format', '{{.Swarm.ControlAvailable}} {{.Swarm.Error}}'), expected)
      return true
    })
  await lab.ok(1, 'node', 'promote', 'h2')
  await untilInfo(/^true cannot listen on .*2377/)
  await lab.ok(1, 'node', 'demote', 'h2')
  await untilInfo(/^false$/)
  await untilNodes('h1 Ready Leader', 'h2 Ready')
  assert.deepEqual(
    readdirSync(swarmFolder(2)).filter(name => name.startsWith('manager')),
    [],
  )
})

test('a leader that was frozen for longer than the heartbeats take marks nobody down', async () => {
  await lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '2s')
  // Their next sessions begin with the new period.
  await lab.lab('stop', '2')
  await lab.start(2)
  await eventually(
    'h2 has a session',
    WAIT_MS,
    async () => /the daemon is ready(?!.*the daemon is ready).*session begins/s.test(lab.log(2)) || undefined,
  )
  const logged = lab.log(1).length
  process.kill(lab.pid(1, 'manager'), 'SIGSTOP')
  await lab.lab('client', 'sleep', '8')
  process.kill(lab.pid(1, 'manager'), 'SIGCONT')
  await lab.ok(1, 'swarm', 'update', '--dispatcher-heartbeat', '5s')
  await untilNodes('h1 Ready Leader', 'h2 Ready')
  const nodeId = await lab.ok(2, 'info', '--format', '{{.Swarm.NodeID}}')
  assert.doesNotMatch(lab.log(1).slice(logged), new RegExp(`${nodeId}.*node is down`))
})

test('managers log once that a host which was installed anew refuses them at its old address', async () => {
  await lab.ok(1, 'node', 'promote', 'h2')
  assert.equal((await joinAs('manager', 3)).stderr, '')
  await untilNodes('h1 Ready Leader', 'h2 Ready Reachable', 'h3 Ready Reachable')
  await lab.lab('reboot', '3')
  rmSync(join(lab.folder, 'h3/data'), { recursive: true })
  await lab.start(3)
  assert.equal((await joinAs('manager', 3)).stderr, '')
  await eventually('the old entry is down', WAIT_MS, async () =>
    (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')).includes('Down') &&
    lab.log(1).includes('refuses this one')
      ? true
      : undefined,
  )
  assert.equal(lab.log(1).match(/refuses this one/g)?.length, 1)
})
