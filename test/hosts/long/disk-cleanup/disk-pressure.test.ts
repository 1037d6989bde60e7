/** Logs of tasks are capped, a nearly full node gets no new tasks and keeps those it has, and `system df` has all. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, statSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { ContextStore } from '../../../../src/client/context-store.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { SmallDisk } from '../../../support/small-disk.ts'
import { eventually } from '../../../support/until.ts'

/** The manager has the small disk. Its last 4 % must hold a segment of the log, and still not count as full. */
const [SMALL, OTHER] = [1, 2]
const DISK_MB = 1400
const WAIT_MS = 90_000
const ON_SMALL = ['--constraint', 'node.hostname==h1']
const SLEEP = ['busybox', 'sleep', '900']
const NEARLY_FULL = /gets no new tasks/
let lab: Lab
let disk: SmallDisk
let settings: string

before(async () => {
  lab = await Lab.up('shoalpressure', 0, { idleHosts: 2, images: false })
  disk = await SmallDisk.mount(lab, SMALL, DISK_MB)
  settings = join(lab.folder, 'daemon.json')
  writeFileSync(settings, '{}')
  await Promise.all([lab.start(SMALL, '--config-file', settings), lab.start(OTHER, '--log-opt', 'max-size=7m')])
  await lab.importBusybox([SMALL, OTHER])
  await lab.form(2, 1)
})
after(async () => dispose(lab))

const docker = (...args: readonly string[]): Promise<string> => lab.ok(SMALL, ...args)

async function shoal(...args: readonly string[]): Promise<string> {
  const env = { DOCKER_CONFIG: join(lab.folder, 'config') }
  const { status, stdout, stderr } = await run('deploy/bin/shoal', ['-H', `unix://${lab.socket(SMALL)}`, ...args], {
    env,
  })
  assert.equal(status, 0, stderr)
  return stdout
}

async function create(name: string, ...args: readonly string[]): Promise<void> {
  const quick = ['--stop-grace-period', '0s', '--restart-delay', '1s', '--no-resolve-image']
  await docker('service', 'create', '-d', ...quick, '--name', name, ...args)
}

async function untilMatches(what: string, expected: RegExp, read: () => Promise<string>): Promise<void> {
  await eventually(what, WAIT_MS, async () => {
    assert.match(await read(), expected)
    return true
  })
}

/** Lines of "NODE STATE ERROR", sorted. */
async function untilTasks(service: string, expected: RegExp): Promise<void> {
  const flags = ['--no-trunc', '-f', 'desired-state=running', '--format', '{{.Node}} {{.CurrentState}} {{.Error}}']
  await untilMatches(`the tasks of ${service}`, expected, async () =>
    (await docker('service', 'ps', ...flags, service)).split('\n').sort().join('\n'),
  )
}

async function containerOf(service: string, host = SMALL, other = ''): Promise<string> {
  return eventually(`a container of ${service}`, WAIT_MS, async () => {
    const id = await lab.ok(host, 'ps', '-q', '-f', `name=^${service}\\.`)
    return /^\w+$/.test(id) && id !== other ? id : undefined
  })
}

async function logOptions(id: string, host = SMALL): Promise<unknown> {
  return JSON.parse(await lab.ok(host, 'inspect', '-f', '{{json .HostConfig.LogConfig.Config}}', id))
}

async function untilStatus(expected: RegExp): Promise<void> {
  await untilMatches('the status of h1', expected, () => docker('node', 'inspect', '-f', '{{.Status.Message}}', 'h1'))
}

async function reload(given: object): Promise<void> {
  const reloads = (): number => lab.log(SMALL).split('the configuration was read again').length
  const before = reloads()
  writeFileSync(settings, JSON.stringify(given))
  process.kill(lab.pid(SMALL, 'daemon'), 'SIGHUP')
  await eventually('the reload', WAIT_MS, async () => reloads() > before || undefined)
}

test('a flood stays within the cap, and its last line is there', async () => {
  const flood = 'yes "$(printf %01000d 0)" | head -n 60000; echo last; exec sleep 900'
  await create('flood', ...ON_SMALL, 'busybox', 'sh', '-c', flood)
  const id = await containerOf('flood')
  await untilMatches('the last line', /last$/, () => docker('service', 'logs', '--tail', '1', 'flood'))
  assert.match(JSON.stringify(await logOptions(id)), /"max-size":"6\d00k"/)
  const folder = dirname(await docker('inspect', '-f', '{{.LogPath}}', id)).replace(/.*\/data/, disk.folder)
  const bytes = readdirSync(folder).reduce((sum, name) => sum + statSync(join(folder, name)).size, 0)
  assert.ok(bytes > 12_000_000 && bytes < 21_000_000, `${bytes} bytes`)
})

test('options of the spec and of the daemon win over the cap, and docker run has none', async () => {
  await create('own', ...ON_SMALL, '--log-driver', 'json-file', '--log-opt', 'max-size=1g', ...SLEEP)
  assert.deepEqual(await logOptions(await containerOf('own')), { 'max-size': '1g' })
  const file = join(lab.folder, 'stack.yaml')
  const web = {
    image: 'busybox',
    command: 'sleep 900',
    stop_grace_period: '0s',
    logging: { options: { 'max-size': '2m' } },
  }
  writeFileSync(file, JSON.stringify({ services: { web: { ...web, deploy: { mode: 'global' } } } }))
  await shoal('stack', 'deploy', '--detach', '--resolve-image', 'never', '-c', file, 'bare')
  assert.deepEqual(await logOptions(await containerOf('bare_web')), { 'max-size': '2m' })
  await create('elsewhere', '--constraint', 'node.hostname==h2', ...SLEEP)
  assert.deepEqual(await logOptions(await containerOf('elsewhere', OTHER), OTHER), { 'max-size': '7m' })
  assert.deepEqual(await logOptions(await docker('create', 'busybox')), {})
  await reload({ 'task-log-cap': false })
  await create('unlimited', ...ON_SMALL, ...SLEEP)
  assert.deepEqual(await logOptions(await containerOf('unlimited')), {})
  await reload({ 'task-log-cap': true })
  await docker('service', 'rm', 'own', 'elsewhere', 'unlimited')
})

test('system df counts logs, kept logs, copies of volumes and pushed images; docker shows its four rows', async () => {
  const noise = 'head -c 2000000 /dev/urandom | base64; exec sleep 900'
  await create('noise', ...ON_SMALL, 'busybox', 'sh', '-c', noise)
  const first = await containerOf('noise')
  await untilMatches('the noise', /=$/, () => docker('logs', '--tail', '1', first))
  // Cleaning spares the newest kept log of each service.
  await docker('service', 'update', '-d', '--force', 'noise')
  const second = await containerOf('noise', SMALL, first)
  await untilMatches('more noise', /=$/, () => docker('logs', '--tail', '1', second))
  await docker('service', 'rm', 'noise')
  const copied = ['--label', 'shoal.volume.copies=1', '--label', 'shoal.volume.every=10s', '--mount', 'src=far,dst=/d']
  await docker('node', 'update', '--availability', 'pause', 'h1')
  await create('far', ...copied, 'busybox', 'sh', '-c', 'head -c 3000000 /dev/urandom >/d/a; exec sleep 900')
  await containerOf('far', OTHER)
  await docker('node', 'update', '--availability', 'active', 'h1')
  const Endpoints = { docker: { Host: `unix://${lab.socket(SMALL)}`, SkipTLSVerify: false } }
  await new ContextStore(join(lab.folder, 'config')).save(
    { Name: 'hub', Metadata: { ShoalCluster: 'hub' }, Endpoints },
    {},
  )
  await push('spare', 60_000_000)
  const rows = [
    /Logs \(in Containers\) +\d+ +- +\d.*MB/,
    /Kept Logs +\d+ +- +[\d.]+MB/,
    /Volume Copies +1 +- +[36].*MB/,
  ]
  for (const row of [...rows, /Pushed Images +\d +- +6\d.*MB/])
    await untilMatches('system df', row, () => shoal('system', 'df'))
  assert.match(await shoal('system', 'df', '-v'), /Other space usage:[^]*Kept Logs/)
  assert.equal((await docker('system', 'df')).split('\n').length, 5)
})

/** Pushes another version of app:1, which only the other host's engine has. @returns its digest */
async function push(version: string, bytes: number): Promise<string> {
  const folder = join(lab.folder, 'app')
  mkdirSync(folder, { recursive: true })
  writeFileSync(join(folder, 'data'), randomBytes(bytes))
  writeFileSync(join(folder, 'Dockerfile'), `FROM busybox\nCOPY data /${version}\nCMD ["sleep", "900"]`)
  await lab.ok(OTHER, 'build', '-q', '-t', 'app:1', folder)
  const env = { DOCKER_CONFIG: join(lab.folder, 'config') }
  const pushed = await run('deploy/bin/shoal', ['-H', `unix://${lab.socket(OTHER)}`, 'machine', 'push', 'app:1'], {
    env,
  })
  assert.equal(pushed.status, 0, pushed.stderr)
  return /@(\S+) is stored on/.exec(pushed.stdout)?.[1] ?? ''
}

test('switched off, cleaning takes nothing; on, it frees a node before that loses a task', async () => {
  const digests = [await push('previous', 1000), await push('current', 1000), await push('newest', 1000)]
  await create('pushed', ...ON_SMALL, `app:1@${digests[0]}`)
  const first = await containerOf('pushed')
  await docker('service', 'update', '-d', '--no-resolve-image', '--image', `app:1@${digests[1]}`, 'pushed')
  await containerOf('pushed', SMALL, first)
  await reload({ 'disk-cleaning': false })
  await disk.press(90)
  assert.doesNotMatch(lab.log(SMALL), /cleaned the disk/)
  await disk.relieve()
  await reload({ 'disk-cleaning': true })
  await disk.fillTo(96)
  await untilMatches('the cleaning', /cleaned the disk/, async () => lab.log(SMALL))
  assert.match(lab.log(SMALL), /pushed-images\W+app:1@sha256:\w+"/)
  await disk.fillTo(94.5)
  await untilMatches('the cleaning of logs', /kept-log-bytes/, async () => lab.log(SMALL))
  await untilStatus(/^disk filling: the disk of .*h1\/data is more than 80 % full$/)
  assert.doesNotMatch(lab.log(SMALL), /nearly full/)
  assert.match(await shoal('system', 'df'), /Pushed Images +\d+ +- +\d\.\d+MB/)
  const left = await shoal('machine', 'images', '--format', 'json')
  for (const digest of digests) assert.ok(left.includes(digest.slice(7, 19)), left)
  await disk.relieve()
})

test('a nearly full node says so, keeps its tasks, and gets no new ones', async () => {
  await create(
    'db',
    ...ON_SMALL,
    '--mount',
    'src=data,dst=/d',
    'busybox',
    'sh',
    '-c',
    'echo start >>/d/a; exec sleep 900',
  )
  await containerOf('db')
  const running = await docker('ps', '-q')
  await disk.press(95.5, NEARLY_FULL)
  await untilStatus(/^disk nearly full: the disk of .*h1\/data is more than 95 % full$/)
  const version = await docker('node', 'inspect', '-f', '{{.Version.Index}}', 'h1')
  assert.match(await shoal('node', 'ls'), /h1 +Ready \(disk nearly full\) +Active/)
  assert.match((await lab.docker(SMALL, 'info')).stderr, /WARNING: Node h1 gets no new tasks: .*95 % full/)
  await disk.fillTo(96)
  await create('free', '--replicas', '2', ...SLEEP)
  await untilTasks('free', /^h2 Running.*\nh2 Running.*$/)
  await create('bound', ...ON_SMALL, ...SLEEP)
  await untilTasks('bound', /Pending.*disk nearly full on 1 node/)
  assert.match(await shoal('task', 'why', await docker('service', 'ps', '-q', 'bound')), /h1 .*more than 95 % full/)
  await create('everywhere', '--mode', 'global', ...SLEEP)
  await untilTasks('everywhere', /^h1 Pending.*disk nearly full.*\nh2 Running/)
  assert.equal(await docker('ps', '-q'), running)
  assert.equal(await docker('node', 'inspect', '-f', '{{.Version.Index}}', 'h1'), version)
})

test('tasks that can run nowhere else are restarted and updated there', async () => {
  for (const service of ['db', 'bare_web']) {
    const crashed = await containerOf(service)
    await docker('kill', crashed)
    const restarted = await containerOf(service, SMALL, crashed)
    await docker('service', 'update', '-d', '--force', service)
    await containerOf(service, SMALL, restarted)
  }
  await untilMatches('the starts', /^start\nstart\nstart$/, async () =>
    docker('exec', await containerOf('db'), 'cat', '/d/a'),
  )
})

test('when it is the only node left, it takes the tasks of the others', async () => {
  await docker('node', 'update', '--availability', 'drain', 'h2')
  await untilTasks('free', /^h1 Running.*\nh1 Running.*$/)
  await untilTasks('bound', /Pending/)
})

test('after a reboot it runs the same services', async () => {
  await lab.lab('reboot', String(SMALL))
  await disk.remount()
  await lab.start(SMALL, '--config-file', settings)
  for (const service of ['db', 'bare_web']) await containerOf(service)
  await untilTasks('free', /^h1 Running.*\nh1 Running.*$/)
  await untilStatus(/^disk nearly full/)
  await untilTasks('bound', /Pending/)
})

test('with room again, the waiting tasks start', async () => {
  await disk.relieve()
  await untilStatus(/^$/)
  await untilTasks('bound', /^h1 Running/)
  await untilTasks('everywhere', /^h1 Running/)
})
