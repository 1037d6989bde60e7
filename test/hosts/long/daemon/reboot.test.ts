import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { EngineClient } from '../../../support/engine-client.ts'
import { hostLeaks } from '../../../support/host-leaks.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const SOON_MS = 20_000
const SLEEP = ['busybox', 'sleep', '1000']

let lab: Lab
let api: EngineClient
before(async () => {
  if (skip !== false) return
  lab = await Lab.up('shoalboot', 1)
  api = new EngineClient(lab.socket(1))
})
after(async () => {
  await dispose(lab)
})

/** By name: status and exit code. */
async function states(): Promise<Readonly<Record<string, string>>> {
  const ids = (await lab.ok(1, 'ps', '-aq')).split('\n').filter(id => id !== '')
  const lines =
    ids.length === 0
      ? ''
      : await lab.ok(1, 'inspect', '-f', '{{.Name}} {{.State.Status}} {{.State.ExitCode}} {{.RestartCount}}', ...ids)
  return Object.fromEntries(
    lines
      .split('\n')
      .filter(line => line !== '')
      .map(line => [line.slice(1, line.indexOf(' ')), line.slice(line.indexOf(' ') + 1)]),
  )
}

test(
  'after a reboot the daemon starts the containers that dockerd starts, with networks and ports',
  { skip, timeout: 120_000 },
  async () => {
    await lab.ok(1, 'network', 'create', '--subnet', '10.88.7.0/24', 'inner')
    await lab.ok(1, 'volume', 'create', 'kept')
    for (const policy of ['no', 'always', 'unless-stopped', 'on-failure'])
      await lab.ok(
        1,
        'run',
        '-d',
        '--name',
        policy,
        '--restart',
        policy,
        '--network',
        'inner',
        '-v',
        'kept:/kept',
        ...SLEEP,
      )
    await lab.ok(
      1,
      'run',
      '-d',
      '--name',
      'web',
      '--restart',
      'always',
      '--network',
      'inner',
      '-p',
      '8080:80',
      'busybox',
      'sh',
      '-c',
      'mkdir -p /www && echo up >/www/index.html && exec httpd -f -h /www',
    )
    await lab.ok(1, 'run', '-d', '--name', 'stopped', '--restart', 'unless-stopped', ...SLEEP)
    await lab.ok(1, 'run', '-d', '--name', 'stopped-always', '--restart', 'always', ...SLEEP)
    await lab.ok(1, 'stop', '-t', '0', 'stopped', 'stopped-always')
    await lab.ok(1, 'run', '-d', '--name', 'paused', ...SLEEP)
    await lab.ok(1, 'pause', 'paused')
    await lab.ok(1, 'create', '--name', 'created', '--restart', 'always', ...SLEEP)
    await lab.ok(1, 'run', '-d', '--rm', '--name', 'passing', ...SLEEP)
    await lab.ok(1, 'run', '--name', 'ended', 'busybox', 'sh', '-c', 'echo said')
    await eventually('the page is there before', SOON_MS, () => lab.fetch(1, 8080))

    const rebooted = await lab.lab('reboot', '1')
    assert.equal(rebooted.status, 0, rebooted.stderr)
    await lab.start(1)

    // As seen with dockerd 20.10.
    const expected = {
      no: 'exited 255 0',
      paused: 'exited 255 0',
      always: 'running 0 0',
      'unless-stopped': 'running 0 0',
      'on-failure': 'running 0 0',
      web: 'running 0 0',
      stopped: 'exited 137 0',
      'stopped-always': 'running 0 0',
      created: 'created 0 0',
      ended: 'exited 0 0',
    }
    assert.deepEqual(await states(), expected)
    assert.equal(await eventually('the page is there again', SOON_MS, () => lab.fetch(1, 8080)), 'up')
    assert.match(await lab.ok(1, 'exec', 'always', 'nslookup', 'web'), /10\.88\.7\./)
    assert.equal(await lab.ok(1, 'logs', 'ended'), 'said')
    assert.deepEqual(await hostLeaks(lab, 1, api), [])

    await lab.ok(1, 'rm', '-f', ...Object.keys(expected))
    await lab.ok(1, 'network', 'rm', 'inner')
    await lab.ok(1, 'volume', 'rm', 'kept')
    assert.deepEqual(await hostLeaks(lab, 1, api), [])
  },
)

test(
  'after a reboot containers have their addresses and shared namespaces, and wait for their mounts',
  { skip, timeout: 120_000 },
  async () => {
    const disk = join(lab.folder, 'disk')
    mkdirSync(disk)
    await lab.ok(1, 'network', 'create', '--subnet', '10.88.8.0/24', 'fixed')
    const run = async (name: string, ...args: readonly string[]): Promise<void> => {
      await lab.ok(1, 'run', '-d', '--name', name, '--restart', 'always', ...args, ...SLEEP)
    }
    await run('own', '--network', 'fixed', '--ip', '10.88.8.2')
    // Several of each: the daemon finds them in any order.
    const others = ['any-1', 'any-2', 'any-3']
    for (const name of others) await run(name, '--network', 'fixed')
    await run('vpn')
    const joining = ['in-1', 'in-2', 'in-3']
    for (const name of joining) await run(name, '--network', 'container:vpn', '--pid', 'container:any-1')
    await run('late', '--mount', `type=bind,source=${disk},target=/disk`)
    await lab.ok(1, 'stop', '-t', '0', 'late')

    rmSync(disk, { recursive: true })
    await lab.lab('reboot', '1')
    await lab.start(1)

    const up = Object.fromEntries(['own', ...others, 'vpn', ...joining].map(name => [name, 'running 0 0']))
    const { late, ...rest } = await states()
    assert.deepEqual(rest, up)
    assert.match(late ?? '', /^restarting 128 /)
    mkdirSync(disk)
    await eventually('its disk is there', SOON_MS, async () =>
      (await states())['late']?.startsWith('running') === true ? true : undefined,
    )
    await lab.ok(1, 'rm', '-f', 'late', ...Object.keys(up))
    await lab.ok(1, 'network', 'rm', 'fixed')
  },
)

/** Writes the name of a signal to /told, then ends with `code`. */
const answers = (signal: string, code: number): readonly string[] => [
  'busybox',
  'sh',
  '-c',
  `trap 'echo "$HOSTNAME ${signal}" >>/told/signals; exit ${code}' ${signal}; echo ready; while :; do sleep 1 & ` +
    'wait $!; done',
]

/**
 * A daemon that reads the machine's state from a systemctl in its PATH. Containers write their signals to the folder
 * `told`.
 */
async function startUnderSystemd(): Promise<{ readonly told: string; readonly say: (state: string) => void }> {
  const [bin, told, state] = [join(lab.folder, 'bin'), join(lab.folder, 'told'), join(lab.folder, 'system-state')]
  for (const folder of [bin, told]) mkdirSync(folder, { recursive: true })
  const say = (text: string): void => writeFileSync(state, text)
  say('running')
  writeFileSync(
    join(bin, 'systemctl'),
    `#!/bin/sh\n[ "$1" = is-system-running ] && cat ${state} && [ "$(cat ${state})" = running ]\n`,
    { mode: 0o755 },
  )
  await lab.lab('stop', '1')
  const { PATH: path = '' } = process.env
  process.env['PATH'] = `${bin}:${path}`
  await lab.start(1).finally(() => {
    process.env['PATH'] = path
  })
  return { told, say }
}

async function runAll(told: string): Promise<Readonly<Record<string, number>>> {
  const run = async (name: string, ...args: readonly string[]): Promise<void> => {
    await lab.ok(1, 'run', '-d', '--name', name, '--hostname', name, '-v', `${told}:/told`, ...args)
  }
  await run('own', '--restart', 'unless-stopped', '--stop-signal', 'INT', '--stop-timeout', '15', ...answers('INT', 3))
  await run('stubborn', '--restart', 'always', '--stop-timeout', '1', ...SLEEP)
  await run('fails', '--restart', 'on-failure:1', ...answers('TERM', 4))
  await run('ends', '--restart', 'on-failure', ...answers('TERM', 0))
  await run('once', ...answers('TERM', 5))
  await run('passing', '--rm', ...answers('TERM', 6))
  await run('paused', ...answers('TERM', 7))
  for (const name of ['own', 'fails', 'ends', 'once', 'passing', 'paused'])
    await eventually(`${name} is ready`, SOON_MS, async () =>
      (await lab.ok(1, 'logs', name)) === 'ready' ? true : undefined,
    )
  await lab.ok(1, 'pause', 'paused')
  const lines = (
    await lab.ok(
      1,
      'inspect',
      '-f',
      '{{.Name}} {{.State.Pid}}',
      'own',
      'stubborn',
      'fails',
      'ends',
      'once',
      'passing',
      'paused',
    )
  ).split('\n')
  return Object.fromEntries(
    lines.map(line => [line.slice(1, line.indexOf(' ')), Number(line.slice(line.indexOf(' ') + 1))]),
  )
}

/** A zombie has no command line. */
function isAlive(pid: number): boolean {
  return existsSync(`/proc/${pid}`) && readFileSync(`/proc/${pid}/cmdline`, 'utf8') !== ''
}

/** As systemd does with the unit. */
async function endDaemon(): Promise<void> {
  const pid = lab.pid(1, 'daemon')
  process.kill(pid, 'SIGTERM')
  await eventually('the daemon has ended', SOON_MS, async () => (isAlive(pid) ? undefined : true))
}

/** The state when the machine is off, and after its boot. */
async function expectEnded(told: string, pids: Readonly<Record<string, number>>): Promise<void> {
  assert.deepEqual(
    Object.keys(pids).filter(name => isAlive(pids[name] ?? 0)),
    [],
    'containers that still run',
  )
  assert.deepEqual(readFileSync(join(told, 'signals'), 'utf8').trim().split('\n').sort(), [
    'ends TERM',
    'fails TERM',
    'once TERM',
    'own INT',
    'passing TERM',
    'paused TERM',
  ])
  const rebooted = await lab.lab('reboot', '1')
  assert.equal(rebooted.status, 0, rebooted.stderr)
  await lab.start(1)
  assert.deepEqual(await states(), {
    own: 'running 0 0',
    stubborn: 'running 0 0',
    fails: 'running 0 0',
    ends: 'exited 0 0',
    once: 'exited 5 0',
    paused: 'exited 7 0',
  })
  assert.equal(await lab.ok(1, 'logs', 'once'), 'ready')
  await lab.ok(1, 'rm', '-f', 'own', 'stubborn', 'fails', 'ends', 'once', 'paused')
  if ((await lab.ok(1, 'info', '-f', '{{.Swarm.LocalNodeState}}')) !== 'inactive')
    await lab.ok(1, 'swarm', 'leave', '--force')
  assert.deepEqual(await hostLeaks(lab, 1, api), [])
}

test(
  'on shutdown the daemon stops each container by its own signal and timeout',
  { skip, timeout: 120_000 },
  async () => {
    const { told, say } = await startUnderSystemd()
    const pids = await runAll(told)
    say('stopping')
    await endDaemon()
    await expectEnded(told, pids)
  },
)

test(
  'on shutdown tasks of services stop before their manager, and the next boot replaces them',
  { skip, timeout: 120_000 },
  async () => {
    const { told, say } = await startUnderSystemd()
    await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
    await lab.ok(
      1,
      'service',
      'create',
      '-q',
      '--name',
      'web',
      '--restart-condition',
      'on-failure',
      '--update-monitor',
      '100ms',
      '--hostname',
      'task',
      '--mount',
      `type=bind,source=${told},target=/told`,
      ...answers('TERM', 0),
    )
    const tasks = async (): Promise<readonly string[]> =>
      (await lab.ok(1, 'service', 'ps', '--format', '{{.DesiredState}} {{.CurrentState}}', 'web'))
        .split('\n')
        .map(line => line.split(' ').slice(0, 2).join(' '))
    await eventually('the task is ready', SOON_MS, async () =>
      (await lab.ok(1, 'service', 'logs', '--raw', 'web')) === 'ready' ? true : undefined,
    )
    const manager = lab.pid(1, 'manager')
    say('stopping')
    await endDaemon()
    assert.match(readFileSync(join(told, 'signals'), 'utf8'), /^task TERM$/m)
    assert.equal(isAlive(manager), false, 'the manager has ended')
    await lab.lab('reboot', '1')
    await lab.start(1)
    assert.deepEqual(
      await eventually('another task runs', SOON_MS, async () => {
        const now = await tasks()
        return now.includes('Running Running') ? now : undefined
      }),
      ['Running Running', 'Shutdown Shutdown'],
    )
    const stopped = await lab.ok(1, 'service', 'ps', '-q', '--filter', 'desired-state=shutdown', 'web')
    assert.equal(await lab.ok(1, 'inspect', '-f', '{{.Status.Message}}', stopped), 'stopped by a shutdown of its host')
    await lab.ok(1, 'swarm', 'leave', '--force')
  },
)

test(
  'shoal daemon --stop-containers ends the containers of a daemon that was killed before',
  { skip, timeout: 120_000 },
  async () => {
    const told = join(lab.folder, 'told-2')
    mkdirSync(told)
    await lab.lab('stop', '1')
    await lab.start(1)
    const pids = await runAll(told)
    const home = join(lab.folder, 'h1')
    const stopContainers = async (): Promise<Output> =>
      lab.lab(
        'exec',
        '1',
        join(process.cwd(), 'deploy/bin/shoal'),
        'daemon',
        '--stop-containers',
        '--data-root',
        join(home, 'data'),
        '--exec-root',
        join(home, 'exec'),
        '--pidfile',
        join(home, 'shoal.pid'),
        '--cgroup-parent',
        `/${lab.name}-lab/h1`,
      )
    assert.match((await stopContainers()).stderr, /another daemon uses/)
    await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
    const manager = lab.pid(1, 'manager')
    process.kill(lab.pid(1, 'daemon'), 'SIGKILL')
    await eventually('the containers are ended', SOON_MS, async () => {
      const { status, stderr } = await stopContainers()
      // What was killed holds its folder for a moment.
      if (/another daemon uses/.test(stderr)) return undefined
      assert.equal(status, 0, stderr)
      return true
    })
    assert.equal(isAlive(manager), false, 'the manager has ended')
    await expectEnded(told, pids)
  },
)
