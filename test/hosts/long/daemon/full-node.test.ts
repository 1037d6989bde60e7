/** A worker whose disk a service fills with its log still obeys, says what is wrong, and recovers by itself. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { CURL, Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const ON_FULL = ['--constraint', 'node.hostname==h2']
const UNCAPPED = ['--log-driver', 'json-file', '--log-opt', 'max-size=1g']
const SLEEP = ['busybox', 'sleep', '900']
const SERVE = ['busybox', 'sh', '-c', 'echo served >/tmp/index.html; exec httpd -f -p 80 -h /tmp']
/** Writes more than the disk holds, and goes on writing. */
const FLOOD = 'echo first; yes "$(printf %04000d 0)" | head -c 220000000; while :; do seq 2000; sleep 0.2; done'
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalfullnode', 1, { idleHosts: 1 })
  await onWorker('truncate -s 200M disk; mkfs.ext4 -q -m 0 disk; mkdir data; mount -o loop disk data')
  await onWorker('mkdir exec; mount -t tmpfs -o size=8m none exec')
  await lab.start(2)
  await lab.importBusybox([2])
  await lab.form(2, 1)
  await shoal('swarm', 'update', '--http-ingress=true')
})
after(async () => dispose(lab))

async function onWorker(script: string): Promise<void> {
  const { status, stderr } = await lab.lab('exec', '2', 'sh', '-ec', `cd "$0"; ${script}`, join(lab.folder, 'h2'))
  assert.equal(status, 0, stderr)
}

async function shoal(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(1, ...args)
  assert.equal(status, 0, stderr)
  return stdout
}

async function create(name: string, ...args: readonly string[]): Promise<void> {
  await lab.ok(1, 'service', 'create', '-d', '--init', '--no-resolve-image', '--name', name, ...args)
}

async function untilShows(expected: RegExp, host: number, ...args: readonly string[]): Promise<void> {
  await eventually(`docker ${args.join(' ')}`, WAIT_MS, async () => {
    assert.match(await lab.ok(host, ...args), expected)
    return true
  })
}

async function untilTasks(service: string, expected: RegExp): Promise<void> {
  const format = '{{.Node}} {{.CurrentState}} {{.Error}}'
  await untilShows(
    expected,
    1,
    'service',
    'ps',
    '--no-trunc',
    '-f',
    'desired-state=running',
    '--format',
    format,
    service,
  )
}

async function untilContainers(service: string, count: number): Promise<void> {
  await untilShows(new RegExp(`^(\\w+\\b\\n?){${count}}$`), 2, 'ps', '-q', '-f', `name=^${service}\\.`)
}

async function untilStatus(expected: RegExp): Promise<void> {
  await untilShows(expected, 1, 'node', 'inspect', '-f', '{{.Status.State}} {{.Status.Message}}', 'h2')
}

async function untilWorkerServes(port: number, ...flags: readonly string[]): Promise<void> {
  await eventually(`h2 answers on port ${port}`, WAIT_MS, async () => {
    const { stdout, stderr } = await lab.lab('client', ...CURL, ...flags, `http://10.99.0.2:${port}/`)
    assert.equal(stdout, 'served\n', stderr)
    return true
  })
}

const sessions = (): number => lab.log(2).split('session begins').length

test('the node reports its full disk, and system df names the log', async () => {
  await create('quiet', ...ON_FULL, '--replicas', '3', ...SLEEP)
  await untilContainers('quiet', 3)
  await create('flood', ...ON_FULL, ...UNCAPPED, 'busybox', 'sh', '-c', FLOOD)
  await untilStatus(/^ready disk full: no space left on the disk of .*h2\/data$/)
  assert.match(await shoal('node', 'ls'), /h2 +Ready \(disk full\) +Active/)
  assert.match((await lab.docker(1, 'info')).stderr, /WARNING: Node h2 gets no new tasks: no space left/)
  assert.match((await lab.docker(2, 'info')).stderr, /WARNING: This host gets no new tasks: no space left/)
  await untilShows(/^Containers 1\d\d(\.\d+)?MB$/m, 2, 'system', 'df', '--format', '{{.Type}} {{.Size}}')
  // What logs leave free.
  await onWorker('cat /dev/zero >data/ballast || true')
})

test('new tasks go to other nodes, or say why they wait', async () => {
  await create('free', '--replicas', '2', ...SLEEP)
  await untilTasks('free', /^h1 Running.*\nh1 Running.*$/)
  await create('bound', ...ON_FULL, ...SLEEP)
  await untilTasks('bound', /Pending.*no space left on the disk of 1 node/)
  assert.match(await shoal('task', 'why', await lab.ok(1, 'service', 'ps', '-q', 'bound')), /no space left on the disk/)
})

test('the node scales down, serves logs, new ports and new host names, and keeps its session', async () => {
  // The report of a failed cleaning changes the node's description, which takes a new session.
  await eventually('h2 has reported that cleaning does not help', WAIT_MS, async () =>
    /the disk is nearly full[^]*session begins/.test(lab.log(2)) ? true : undefined,
  )
  const before = sessions()
  // Larger than the free part of the last block of the agent's store.
  await lab.ok(1, 'service', 'update', '-d', '--replicas', '2', '--label-add', `pad=${'x'.repeat(9000)}`, 'quiet')
  await untilContainers('quiet', 2)
  const logs = await lab.docker(1, 'service', 'logs', '--tail', '1', 'flood')
  assert.match(logs.stdout + logs.stderr, /^flood\.1\.\w+@h2 +\| .*\d/)
  await create('web', '-p', '8080:80', '--label', 'shoal.http=web.example', '--label', 'shoal.http.port=80', ...SERVE)
  await untilWorkerServes(8080)
  await untilWorkerServes(80, '-H', 'Host: web.example')
  assert.equal(sessions(), before)
})

test('network tables are applied also when the run-time folder is full', async t => {
  t.after(async () => onWorker('rm exec/ballast'))
  await onWorker('cat /dev/zero >exec/ballast || true')
  await lab.ok(1, 'service', 'update', '-d', '--publish-add', '8081:80', 'web')
  await untilWorkerServes(8081)
})

test('the daemon starts on the full disk, and removes a service that was removed meanwhile', async () => {
  await lab.lab('stop', '2')
  await lab.ok(1, 'service', 'rm', 'quiet')
  await onWorker('cat /dev/zero >>data/ballast || true')
  await lab.start(2)
  await untilShows(/^$/, 2, 'ps', '-aq', '-f', 'name=^quiet')
  await untilContainers('flood', 1)
})

test('removing the service frees the disk, and the waiting task starts', async () => {
  await onWorker('cat /dev/zero >>data/ballast || true')
  await lab.ok(1, 'service', 'rm', 'flood')
  await untilStatus(/^ready$/)
  await untilTasks('bound', /^h2 Running/)
  assert.doesNotMatch((await lab.docker(1, 'info')).stderr, /no space/)
})

test('the task that started after the recovery was stored', async () => {
  await lab.lab('kill', '2')
  await lab.ok(1, 'service', 'rm', 'bound')
  await lab.start(2)
  await untilShows(/^$/, 2, 'ps', '-aq')
})

test('the only manager of a cluster can remove the service whose log has filled its disk', async () => {
  await lab.ok(2, 'swarm', 'leave')
  await onWorker('rm data/ballast')
  await lab.ok(2, 'swarm', 'init', '--advertise-addr', '10.99.0.2')
  await lab.ok(
    2,
    'service',
    'create',
    '-d',
    '--init',
    '--no-resolve-image',
    '--name',
    'flood',
    ...UNCAPPED,
    'busybox',
    'yes',
    'x'.repeat(4000),
  )
  const status = ['node', 'inspect', '-f', '{{.Status.State}} {{.Status.Message}}', 'self']
  await untilShows(/^ready disk full/, 2, ...status)
  await lab.ok(2, 'service', 'update', '-d', '--label-add', `pad=${'x'.repeat(100_000)}`, 'flood')
  await lab.ok(2, 'service', 'rm', 'flood')
  await untilShows(/^ready$/, 2, ...status)
  assert.doesNotMatch(lab.log(2), /the manager process ended/)
})
