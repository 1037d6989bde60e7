/** What a node has when its daemon ends: everything goes on, or everything ends. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { dispose } from '../../../support/dispose.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { hostLeaks } from '../../../support/host-leaks.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const SOON_MS = 20_000
const QUICK = ['--update-monitor', '100ms', '--stop-grace-period', '1s']
/** Writes down the name of the signal that it gets, and ends with 3. */
const TELLS = [
  'sh',
  '-c',
  'for s in INT TERM; do trap "echo $HOSTNAME $s >>/told/signals; exit 3" $s; done; echo ready; ' +
    'while :; do sleep 1 & wait $!; done',
]

let lab: Lab
before(async () => {
  if (skip === false) lab = await Lab.up('shoale2eend', 1)
})
after(async () => {
  await dispose(lab)
})

const folder = (): string => join(lab.folder, 'h1')
const inside = async (...command: readonly string[]): Promise<string> => (await lab.lab('exec', '1', ...command)).stdout
/** A zombie has no command line. */
const isAlive = (pid: number): boolean =>
  existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`, 'utf8') !== ''

async function isReady(name: string): Promise<void> {
  await eventually(`${name} is ready`, SOON_MS, async () =>
    (await lab.ok(1, 'logs', name)) === 'ready' ? true : undefined,
  )
}

/** A container of each kind, on a network of its own, and a service with a published port. @returns processes */
async function runSome(told: string): Promise<readonly number[]> {
  mkdirSync(told, { recursive: true })
  const bind = ['-v', `${told}:/told`]
  await lab.ok(1, 'network', 'create', 'inner')
  await lab.ok(1, 'run', '-d', '--name', 'plain', '-h', 'plain', '--network', 'inner', ...bind, 'busybox', ...TELLS)
  await lab.ok(
    1,
    ...['run', '-d', '--name', 'back', '-h', 'back', '--restart', 'always', '--stop-signal', 'INT'],
    ...['-p', '8080:80', ...bind, 'busybox', ...TELLS],
  )
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  await lab.ok(
    1,
    ...['service', 'create', '-q', '--name', 'web', '--hostname', 'task', '-p', '9000:80', '--restart-delay', '0s'],
    ...['--update-monitor', '100ms', '--mount', `type=bind,source=${told},target=/told`, 'busybox', ...TELLS],
  )
  const task = await lab.ok(1, 'ps', '-q', '--filter', 'label=com.docker.swarm.service.name=web')
  for (const name of ['plain', 'back', task]) await isReady(name)
  const pids = await lab.ok(1, 'inspect', '-f', '{{.State.Pid}}', 'plain', 'back', task)
  return [...pids.split('\n').map(Number), lab.pid(1, 'manager')]
}

async function expectNothingLeft(told: string, pids: readonly number[]): Promise<void> {
  assert.deepEqual(pids.filter(isAlive), [], 'processes that still run')
  assert.deepEqual(readFileSync(join(told, 'signals'), 'utf8').trim().split('\n').sort(), [
    'back INT',
    'plain TERM',
    'task TERM',
  ])
  const links = (await inside('ip', '-o', 'link')).split('\n').flatMap(line => /^\d+: ([^:@]+)/.exec(line)?.[1] ?? [])
  assert.deepEqual(links, ['lo', 'eth0'])
  assert.doesNotMatch(await inside('nft', 'list', 'ruleset'), /shoal/)
  assert.equal(await inside('ss', '-Hln', 'sport', '=', ':2377', 'or', 'sport', '=', ':4789'), '')
  const mounts = (await inside('cat', '/proc/self/mounts')).split('\n').map(line => line.split(' ')[1] ?? '')
  assert.deepEqual(
    mounts.filter(path => path.startsWith(`${folder()}/data/`) || path.startsWith(`${folder()}/exec/netns/`)),
    [],
  )
}

/** What comes back with the next daemon; then everything is removed. */
async function expectBack(): Promise<void> {
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.State.Status}} {{.State.ExitCode}}', 'plain'), 'exited 3')
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.State.Status}} {{.RestartCount}}', 'back'), 'running 0')
  await eventually('the service runs again', SOON_MS, async () =>
    (await lab.ok(1, 'service', 'ls', '--format', '{{.Replicas}}')) === '1/1' ? true : undefined,
  )
  await lab.ok(1, 'start', 'plain')
  assert.match(await lab.ok(1, 'exec', 'plain', 'nslookup', 'plain'), /Address/)
  await lab.ok(1, 'swarm', 'leave', '--force')
  await lab.ok(1, 'rm', '-f', 'plain', 'back')
  await lab.ok(1, 'network', 'rm', 'inner')
  // The overlays of a cluster that was left go by themselves.
  await eventually('nothing is left over', SOON_MS, async () => {
    assert.deepEqual(await hostLeaks(lab, 1, new EngineClient(lab.socket(1))), [])
    return true
  })
}

/** `shoal down` for the daemon of the lab. */
const down = async (): Promise<Output> =>
  lab.lab(
    ...['exec', '1', join(process.cwd(), 'deploy/bin/shoal'), 'down', '--cgroup-parent', `/${lab.name}-lab/h1`],
    ...['--data-root', join(folder(), 'data'), '--exec-root', join(folder(), 'exec')],
    ...['--pidfile', join(folder(), 'shoal.pid')],
  )

test(
  'live-restore false ends containers, networks and the manager with the daemon',
  { skip, timeout: 240_000 },
  async () => {
    const [file, told] = [join(folder(), 'daemon.json'), join(folder(), 'told')]
    const isLive = (): Promise<string> => lab.ok(1, 'info', '-f', '{{.LiveRestoreEnabled}}')
    writeFileSync(file, '{}')
    await lab.lab('stop', '1')
    await lab.start(1, '--config-file', file)
    assert.equal(await isLive(), 'true')
    const pids = await runSome(told)
    writeFileSync(file, '{"live-restore": false}')
    process.kill(lab.pid(1, 'daemon'), 'SIGHUP')
    await eventually('the reload', SOON_MS, async () => ((await isLive()) === 'false' ? true : undefined))
    await lab.lab('stop', '1')
    await expectNothingLeft(told, pids)
    await lab.start(1)
    await expectBack()
  },
)

test('live-restore false stops what a killed daemon left, at the next start', { skip, timeout: 240_000 }, async () => {
  const told = join(folder(), 'told-4')
  const pids = (await runSome(told)).slice(0, -1)
  await lab.lab('kill', '1')
  await lab.start(1, '--live-restore=false')
  assert.deepEqual(pids.filter(isAlive), [], 'processes that still run')
  const signals = readFileSync(join(told, 'signals'), 'utf8').trim().split('\n')
  assert.deepEqual(signals.sort(), ['back INT', 'plain TERM', 'task TERM'])
  await expectBack()
  await lab.lab('stop', '1')
  await lab.start(1)
})

test('shoal down ends everything on a host, the daemon too', { skip, timeout: 240_000 }, async () => {
  const told = join(folder(), 'told-2')
  const pids = await runSome(told)
  const daemon = lab.pid(1, 'daemon')
  const { status, stdout, stderr } = await down()
  assert.deepEqual([status, stderr], [0, ''])
  assert.match(stdout, /^Stopped all containers of this host/)
  assert.equal(isAlive(daemon), false)
  await expectNothingLeft(told, pids)
  await lab.start(1)
  await expectBack()
})

test('shoal down ends what a killed daemon left, and may be run again', { skip, timeout: 240_000 }, async () => {
  const told = join(folder(), 'told-3')
  const pids = await runSome(told)
  process.kill(lab.pid(1, 'daemon'), 'SIGKILL')
  await eventually('the killed daemon is gone', SOON_MS, async () => {
    const { status, stderr } = await down()
    // What was killed holds its folder for a moment.
    if (/another daemon uses/.test(stderr)) return undefined
    assert.equal(status, 0, stderr)
    return true
  })
  await expectNothingLeft(told, pids)
  assert.equal((await down()).status, 0)
  await lab.start(1)
  await expectBack()
})

test('tasks keep running on a node that was declared down and came back', { skip, timeout: 240_000 }, async () => {
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1', '--dispatcher-heartbeat', '1s')
  for (const mode of [
    ['--replicas', '2'],
    ['--mode', 'global'],
  ])
    await lab.ok(1, 'service', 'create', '-q', ...mode, ...QUICK, 'busybox', 'sleep', '1000')
  const running = async (): Promise<readonly string[]> => (await lab.ok(1, 'ps', '-q')).split('\n').sort()
  const before = await running()
  assert.equal(before.length, 3)
  process.kill(lab.pid(1, 'daemon'), 'SIGKILL')
  await eventually('the node is given up', SOON_MS, async () =>
    lab.log(1).includes('node is down') ? true : undefined,
  )
  // Until its tasks are to be replaced.
  await sleep(2_000)
  await lab.start(1)
  await eventually('the node is ready', SOON_MS, async () =>
    (await lab.ok(1, 'node', 'ls', '--format', '{{.Status}}')) === 'Ready' ? true : undefined,
  )
  // Whatever is to be stopped would be by then.
  await sleep(5_000)
  assert.deepEqual(await running(), before)
  const services = await lab.ok(1, 'service', 'ls', '--format', '{{.Replicas}}')
  assert.deepEqual(services.split('\n').sort(), ['1/1', '2/2'])
  await lab.ok(1, 'swarm', 'leave', '--force')
})
