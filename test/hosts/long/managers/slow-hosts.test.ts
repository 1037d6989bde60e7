/** Three hosts with a tenth of a core each: no deadline may fail because of that. */
import assert from 'node:assert/strict'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { VolumeLab } from '../../../support/volume-lab.ts'

const HOSTS = [1, 2, 3]
/** Not held back. */
const WORKERS = Array.from({ length: 12 }, (_, at) => HOSTS.length + 1 + at)
const CPU_PERCENT = 10
const STEP_MS = 400_000
const POLL_MS = 2_000
let lab: Lab
let volumes: VolumeLab

before(async () => {
  lab = await Lab.up('shoalslow', 0, { idleHosts: HOSTS.length + WORKERS.length, images: false })
  for (const host of HOSTS) assert.equal((await lab.lab('slow', String(host), String(CPU_PERCENT))).stderr, '')
  await Promise.all(HOSTS.map(async host => lab.start(host)))
  await lab.importBusybox(HOSTS)
  volumes = new VolumeLab(lab)
})
after(async () => dispose(lab))

/** A failure of the CLI fails the test. */
async function cli(program: string, host: number, args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.dockerWith({ program, timeoutMs: STEP_MS }, host, ...args)
  assert.equal(status, 0, `${args.join(' ')} on h${host}: ${stdout}${stderr}\n${lab.log(host).slice(-3000)}`)
  return stdout.trim()
}
const docker = async (host: number, ...args: readonly string[]): Promise<string> => cli('docker', host, args)
const shoal = async (...args: readonly string[]): Promise<string> => cli('deploy/bin/shoal', 1, args)

async function untilShows(expected: RegExp, ...args: readonly string[]): Promise<void> {
  const probe = async (): Promise<true> => {
    assert.match(await docker(1, ...args), expected)
    return true
  }
  await eventually(`docker ${args.join(' ')}`, STEP_MS, probe, POLL_MS)
}

async function untilAllManage(): Promise<void> {
  const format = '{{.Status}} {{.ManagerStatus}}'
  await untilShows(/^(Ready (Leader|Reachable)\n?){3}$/, 'node', 'ls', '--format', format)
}

async function deploy(version: string): Promise<void> {
  const file = join(lab.folder, 'stack.yml')
  writeFileSync(
    file,
    `services:
  web:
    image: busybox
    init: true
    command: sh -c 'echo ${version} >/tmp/index.html; exec httpd -f -p 80 -h /tmp'
    ports: ['8080:80']
    deploy: { replicas: 3 }
  db:
    image: busybox
    init: true
    command: sleep 3600
    volumes: ['data:/data']
volumes:
  data:
`,
  )
  await shoal('stack', 'deploy', '--detach=false', '--resolve-image', 'never', '-c', file, 'app')
}

async function untilAllServe(version: string): Promise<void> {
  for (const host of HOSTS)
    await eventually(
      `h${host} serves ${version}`,
      STEP_MS,
      async () => (await lab.fetch(host, 8080)) === version || undefined,
      POLL_MS,
    )
}

/** The node that was switched off while the others ran. */
let rebootedId: string | undefined

function assertNobodyWasDown(): void {
  const lines = HOSTS.flatMap(host => lab.log(host).match(/.*node is down.*/g) ?? [])
  assert.deepEqual(
    lines.filter(line => rebootedId === undefined || !line.includes(rebootedId)),
    [],
  )
}

async function assertNoTaskFailed(): Promise<void> {
  assert.equal(await docker(1, 'stack', 'ps', '--no-trunc', '--format', '{{.Error}}', 'app'), '')
}

test('a slow host starts a cluster, and two more join as managers at once', async () => {
  await docker(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
  const token = await docker(1, 'swarm', 'join-token', '-q', 'manager')
  await Promise.all([2, 3].map(async host => docker(host, 'swarm', 'join', '--token', token, '10.99.0.1:2377')))
  await untilAllManage()
  assertNobodyWasDown()
})

test('the quota holds back the daemon and the manager of each host', () => {
  for (const host of HOSTS) {
    const group = `${lab.name}-lab/h${host}`
    for (const what of ['daemon', 'manager'] as const)
      assert.match(readFileSync(`/proc/${lab.pid(host, what)}/cgroup`, 'utf8'), new RegExp(`/${group}/host$`, 'm'))
    const stat = [`/sys/fs/cgroup/${group}/cpu.stat`, `/sys/fs/cgroup/cpu/${group}/cpu.stat`].find(existsSync)
    assert.match(readFileSync(stat ?? '', 'utf8'), /^nr_throttled [1-9]/m)
  }
})

test('a stack is deployed and updated, and no task fails', async () => {
  for (const version of ['one', 'two']) {
    await deploy(version)
    await untilAllServe(version)
  }
  await assertNoTaskFailed()
  assertNobodyWasDown()
})

test('a volume moves with its data', async () => {
  const from = await volumes.hostOf('app_db')
  const file = (host: number): string => join(volumes.dataOf(host, 'app_data'), 'rows')
  await run('dd', ['if=/dev/urandom', `of=${file(from)}`, 'bs=1M', 'count=8'])
  const rows = readFileSync(file(from))
  await shoal('volume', 'move', 'app_data')
  const to = await volumes.hostOf('app_db')
  assert.notEqual(to, from)
  assert.ok(readFileSync(file(to)).equals(rows))
  await assertNoTaskFailed()
  assertNobodyWasDown()
})

test('after a power failure of all hosts, the cluster and the stack return', async () => {
  await Promise.all(HOSTS.map(async host => assert.equal((await lab.lab('reboot', String(host))).stderr, '')))
  await Promise.all(HOSTS.map(async host => lab.start(host)))
  // The first request waits for the manager that is still loading.
  await docker(1, 'node', 'ls')
  await untilAllManage()
  await untilShows(/^1\/1\n3\/3$/, 'service', 'ls', '--format', '{{.Replicas}}')
  await untilAllServe('two')
  assertNobodyWasDown()
})

test('while the leader reboots, no other node is marked down', async () => {
  const nodes = await docker(1, 'node', 'ls', '--format', '{{.ManagerStatus}} {{.Hostname}} {{.ID}}')
  const [, host = '', nodeId = ''] = /^Leader h(\d) (\w+)$/m.exec(nodes) ?? []
  rebootedId = nodeId
  assert.equal((await lab.lab('reboot', host)).stderr, '')
  await lab.start(Number(host))
  await untilAllManage()
  await untilShows(/^1\/1\n3\/3$/, 'service', 'ls', '--format', '{{.Replicas}}')
  await untilAllServe('two')
  assertNobodyWasDown()
})

test('many workers join a slow manager at once', async () => {
  await Promise.all(WORKERS.map(async host => lab.start(host)))
  const token = await docker(1, 'swarm', 'join-token', '-q', 'worker')
  await Promise.all(WORKERS.map(async host => docker(host, 'swarm', 'join', '--token', token, '10.99.0.1:2377')))
  const states = await docker(1, 'node', 'ls', '-f', 'role=worker', '--format', '{{.Status}}')
  assert.deepEqual(
    states.split('\n'),
    WORKERS.map(() => 'Ready'),
  )
  assertNobodyWasDown()
})
