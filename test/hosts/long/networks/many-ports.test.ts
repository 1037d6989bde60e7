/** A daemon with thousands of descriptors, and mistakes on the command line that must not reach it. */
import assert from 'node:assert/strict'
import { readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
let lab: Lab

before(async () => {
  lab = await Lab.up('shoalports', 2)
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
})
after(async () => dispose(lab))

const publish = (name: string, range: string) =>
  lab.docker(
    1,
    'service',
    'create',
    '-d',
    '--no-resolve-image',
    '--replicas',
    '0',
    '--name',
    name,
    '-p',
    range,
    'busybox',
  )
const descriptors = (): number => readdirSync(`/proc/${lab.pid(1, 'daemon')}/fd`).length
const runPublished = () => lab.ok(1, 'run', '--rm', '-p', '8080:80', 'busybox', 'echo', 'served')

test('with all the ports that the mesh takes, the daemon publishes others, restarts and removes them', async () => {
  assert.equal((await publish('range', '10000-11999:10000-11999')).stderr, '')
  await eventually('the ports are held', WAIT_MS, async () => descriptors() > 2_000 || undefined)
  assert.equal(await runPublished(), 'served')
  assert.match((await publish('more', '9000:80')).stderr, /would have 2001 published ports, and takes 2000/)
  await lab.lab('stop', '1')
  await lab.start(1)
  assert.equal(await runPublished(), 'served')
  await eventually('it is removed', WAIT_MS, () => lab.ok(1, 'service', 'rm', 'range'))
  await eventually('the ports are free', WAIT_MS, async () => descriptors() < 500 || undefined)
})

test("--env-file is the container's, not that of the Node.js that runs shoal", async () => {
  const file = join(lab.folder, 'app.env')
  writeFileSync(file, 'NODE_OPTIONS=--require ./tracing.js\n')
  const script = ['sh', '-c', 'echo $NODE_OPTIONS $0', '--env-file=/app/.env']
  const { stdout, stderr } = await lab.shoal(2, 'run', '--rm', '--env-file', file, 'busybox', ...script)
  assert.deepEqual([stdout, stderr], ['--require ./tracing.js --env-file=/app/.env\n', ''])
})

test("a join that advertises the manager's address is refused at once", async () => {
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'manager')
  const join = await lab.docker(2, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.1', '10.99.0.1:2377')
  assert.match(join.stderr, /--advertise-addr is the address of the manager/)
})
