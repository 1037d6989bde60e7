/** Images without a registry: pushed with `shoal machine push`, and used with the stock docker CLI. */
import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { ContextStore } from '../../../../src/client/context-store.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

/** Hosts 1 to 3 are managers. */
const [RECEIVER, SECOND, THIRD, LATECOMER, LAPTOP] = [1, 2, 3, 4, 5]
const DATA_BYTES = 4_000_000
const WAIT_MS = 60_000
const SERVICE = ['--stop-grace-period', '0s', '--restart-delay', '1s', '--rollback-parallelism', '0']
let lab: Lab
const digests: string[] = []

before(async () => {
  lab = await Lab.up('shoalpushed', 5, { images: false })
  await Promise.all([lab.form(3, 3), lab.importBusybox([LAPTOP])])
  mkdirSync(join(lab.folder, 'app'))
  writeFileSync(join(lab.folder, 'app/data'), randomBytes(DATA_BYTES))
  const lines = ['FROM busybox', 'COPY data /data', 'COPY version /version', 'CMD ["sleep", "600"]']
  writeFileSync(join(lab.folder, 'app/Dockerfile'), lines.join('\n'))
  await addCluster('harbour', RECEIVER)
  await build('one')
})
after(async () => dispose(lab))

const address = (host: number): string => `unix://${lab.socket(host)}`
const blobFolder = (host: number): string => join(lab.folder, `h${host}/data/swarm/images`)

async function addCluster(Name: string, host: number): Promise<void> {
  const Endpoints = { docker: { Host: address(host), SkipTLSVerify: false } }
  await new ContextStore(join(lab.folder, 'config')).save({ Name, Metadata: { ShoalCluster: Name }, Endpoints }, {})
}

async function build(version: string): Promise<void> {
  writeFileSync(join(lab.folder, 'app/version'), version)
  await lab.ok(LAPTOP, 'build', '-q', '-t', 'app:1', join(lab.folder, 'app'))
}

async function machine(host: number, ...args: readonly string[]): Promise<Output> {
  const env = { DOCKER_CONFIG: join(lab.folder, 'config') }
  return run('deploy/bin/shoal', ['-H', address(host), 'machine', ...args], { env })
}

async function push(host: number, ...args: readonly string[]) {
  const { status, stdout, stderr } = await machine(host, 'push', ...args)
  assert.equal(status, 0, stderr)
  const [, layers, amount, unit = ''] = /sent (\d+ of \d+) layers, ([\d.]+)(\w+)/.exec(stdout) ?? []
  const [, digest = '', holders] = /@(\S+) is stored on (.*)/.exec(stdout) ?? []
  return { layers, bytes: Number(amount) * 1000 ** ['B', 'kB', 'MB'].indexOf(unit), digest, holders, stdout }
}

async function imageOf(service: string, host = SECOND): Promise<string> {
  return lab.ok(host, 'service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', service)
}

async function untilRuns(host: number, service: string, version: string): Promise<void> {
  await eventually(`h${host} runs version ${version} of ${service}`, WAIT_MS, async () => {
    const [id = ''] = (await lab.ok(host, 'ps', '-q', '-f', `name=${service}`)).split('\n')
    return id !== '' && (await lab.docker(host, 'exec', id, 'cat', '/version')).stdout === version ? true : undefined
  })
}

test('the first push sends all layers and reaches all managers; the second sends nothing', async t => {
  const first = await push(LAPTOP, 'app:1')
  t.diagnostic(first.stdout)
  assert.deepEqual([first.layers, first.holders], ['3 of 3', 'h1, h2, h3'])
  assert.ok(first.bytes > DATA_BYTES, first.stdout)
  const second = await push(LAPTOP, 'app:1')
  t.diagnostic(second.stdout)
  assert.deepEqual([second.layers, second.bytes, second.digest], ['0 of 3', 0, first.digest])
  digests.push(first.digest)
})

test('docker service create and docker stack deploy pin a pushed image, and each node runs it', async () => {
  await lab.ok(SECOND, 'service', 'create', '-d', '--name', 'web', '--mode', 'global', ...SERVICE, 'app:1')
  assert.equal(await imageOf('web'), `app:1@${digests[0]}`)
  const file = join(lab.folder, 'stack.yml')
  writeFileSync(file, 'version: "3.8"\nservices: { api: { image: "app:1", deploy: { replicas: 0 } } }')
  await lab.ok(THIRD, 'stack', 'deploy', '-d', '-c', file, 'shop')
  assert.equal(await imageOf('shop_api'), `app:1@${digests[0]}`)
  await lab.ok(THIRD, 'stack', 'rm', 'shop')
  for (const host of [RECEIVER, SECOND, THIRD]) await untilRuns(host, 'web', 'one')
})

test('a push after a change sends only the changed layer, and an update rolls it out', async t => {
  await build('two')
  const { layers, bytes, digest, stdout } = await push(LAPTOP, '--to', 'harbour', 'app:1')
  t.diagnostic(stdout)
  assert.equal(layers, '1 of 3')
  assert.ok(bytes > 0 && bytes < 2000, stdout)
  digests.push(digest)
  await lab.ok(SECOND, 'service', 'update', '-d', '--update-parallelism', '0', '--image', 'app:1', 'web')
  assert.equal(await imageOf('web'), `app:1@${digest}`)
  for (const host of [RECEIVER, SECOND, THIRD]) await untilRuns(host, 'web', 'two')
})

test('shoal service create pins a pushed image too', async () => {
  const { status, stderr } = await lab.shoal(
    SECOND,
    'service',
    'create',
    '-d',
    '--name',
    'idle',
    '--replicas',
    '0',
    'app:1',
  )
  assert.equal(status, 0, stderr)
  assert.equal(await imageOf('idle'), `app:1@${digests[1]}`)
  await lab.ok(SECOND, 'service', 'update', '-d', '--image', `app:1@${digests[0]}`, 'idle')
  await lab.shoal(SECOND, 'service', 'update', '-d', '--image', 'app:1', 'idle')
  assert.equal(await imageOf('idle'), `app:1@${digests[1]}`)
})

test('an image of a manager is pushed to the same daemon without a transfer', async () => {
  await lab.ok(SECOND, 'commit', await lab.ok(SECOND, 'ps', '-q', '-f', 'name=web'), 'team/own:1')
  const { bytes, holders } = await push(SECOND, '--to', 'default', 'team/own:1')
  assert.deepEqual([bytes, holders], [0, 'h1, h2, h3'])
})

test('without --to, several clusters are listed; a host that is no manager is refused', async () => {
  await addCluster('lagoon', SECOND)
  assert.match((await machine(LAPTOP, 'push', 'app:1')).stderr, /harbour, lagoon; choose one with --to/)
  assert.match((await machine(LAPTOP, 'push', '--to', address(LATECOMER), 'app:1')).stderr, /not a swarm manager/)
})

test('with the laptop and the receiving manager gone, and the others pruned, a new node starts the image', async () => {
  await lab.ok(
    SECOND,
    'service',
    'create',
    '-d',
    '--name',
    'unpinned',
    '--no-resolve-image',
    ...SERVICE,
    ...[...['--constraint', 'node.hostname==h4', 'app:1']],
  )
  for (const host of [LAPTOP, RECEIVER]) assert.equal((await lab.lab('reboot', String(host))).status, 0)
  assert.equal((await lab.lab('cut', String(RECEIVER))).status, 0)
  for (const host of [SECOND, THIRD]) await lab.ok(host, 'system', 'prune', '-af')
  assert.equal(await lab.ok(SECOND, 'images', '-q', 'team/own'), '')
  const token = await eventually('a new leader is elected', WAIT_MS, async () => {
    const { stdout } = await lab.docker(SECOND, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
    return /h[23] Leader/.test(stdout) ? lab.ok(SECOND, 'swarm', 'join-token', '-q', 'worker') : undefined
  })
  await lab.ok(LATECOMER, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.4', '10.99.0.2:2377')
  await untilRuns(LATECOMER, 'web', 'two')
  await untilRuns(LATECOMER, 'unpinned', 'two')
  await lab.ok(SECOND, 'service', 'create', '-d', '--name', 'own', '--constraint', 'node.hostname==h4', 'team/own:1')
  await untilRuns(LATECOMER, 'own', 'two')
})

test('a rollback finds the earlier digest, on nodes that pruned it or never had it', async () => {
  await lab.ok(SECOND, 'service', 'rollback', '-d', 'web')
  assert.equal(await imageOf('web'), `app:1@${digests[0]}`)
  for (const host of [SECOND, THIRD, LATECOMER]) await untilRuns(host, 'web', 'one')
})

test('pushed images are listed, and removed with their blobs unless a service needs them', async t => {
  const to = ['--to', 'lagoon']
  t.diagnostic((await machine(SECOND, 'images', ...to)).stdout)
  const list = async (): Promise<string> =>
    (await machine(SECOND, 'images', ...to, '--format', '{{.Repository}}:{{.Tag}}')).stdout
  assert.equal(await list(), 'team/own:1\napp:1\napp:1 (earlier)\n')
  assert.match((await machine(SECOND, 'rmi', ...to, 'team/own:1')).stderr, /roll back these services: own;/)
  const blobs = readdirSync(blobFolder(THIRD)).length
  assert.match((await machine(SECOND, 'rmi', ...to, '-f', 'team/own:1')).stdout, /^Removed: team\/own:1@sha256:/)
  assert.equal(await list(), 'app:1\napp:1 (earlier)\n')
  await eventually('its manifest and configuration are deleted', WAIT_MS, async () =>
    readdirSync(blobFolder(THIRD)).length <= blobs - 2 ? true : undefined,
  )
})

test('a task whose image no manager can deliver says so, and a new push repairs it', async t => {
  await lab.ok(SECOND, 'commit', await lab.ok(SECOND, 'ps', '-lq', '-f', 'name=web'), 'lost:1')
  const { digest } = await push(SECOND, '--to', 'default', 'lost:1')
  rmSync(join(blobFolder(SECOND), digest.slice(7)))
  writeFileSync(join(blobFolder(THIRD), digest.slice(7)), 'damaged')
  await lab.ok(
    SECOND,
    'service',
    'create',
    '-d',
    '--name',
    'lost',
    ...SERVICE,
    '--constraint',
    'node.hostname==h4',
    'lost:1',
  )
  const error = await eventually('the task fails', WAIT_MS, async () => {
    const errors = await lab.ok(SECOND, 'service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'lost')
    return errors === '' ? undefined : errors
  })
  t.diagnostic(error)
  assert.match(error, /no manager can deliver the pushed image lost:1; .*push it again.*h2: blob \w+ is not stored/)
  await push(SECOND, '--to', 'default', 'lost:1')
  await eventually(
    'the task runs',
    WAIT_MS,
    async () => (await lab.ok(LATECOMER, 'ps', '-q', '-f', 'name=lost')) || undefined,
  )
})
