/** What a released build stored: a sticky volume with its copy and backup, a certificate, a pushed image. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { AcmeServer } from '../../support/acme-server.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { bash, describeFiles, MAKE_FILES, VolumeLab, WAIT_MS } from '../../support/volume-lab.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const HOSTS = [1, 2, 3]
let lab: Lab
let authority: AcmeServer
let cluster: VolumeLab
let stored: { readonly files: string; readonly serial: string; readonly tasks: string }

const tasks = (): Promise<string> => cluster.docker('service', 'ps', '-q', '-f', 'desired-state=running', 'db', 'web')
const files = (host: number, name = 'data'): Promise<string> => describeFiles(cluster.dataOf(host, name))

async function serialOn(host: number): Promise<string | undefined> {
  const connect = `openssl s_client -connect 10.99.0.${host}:443 -servername web.example.test </dev/null 2>/dev/null`
  return /serial=(\w+)/.exec(
    (await lab.lab('client', 'sh', '-c', `${connect} | openssl x509 -noout -serial`)).stdout,
  )?.[1]
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('stop', String(host))
  await lab.start(host)
  await cluster.untilReady(host)
}

before(async () => {
  const released = await releasedBuild(STICKY_VOLUMES)
  authority = await AcmeServer.create()
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalupdata', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, released, host)))
  await Promise.all([lab.form(3, 1), lab.importBusybox(HOSTS), authority.start(lab, 1)])
  cluster = new VolumeLab(lab)
  const shoal = async (...args: readonly string[]): Promise<void> => {
    const { status, stderr } = await run(join(released, 'deploy/bin/shoal'), ['-H', `unix://${lab.socket(1)}`, ...args])
    assert.equal(status, 0, stderr)
  }
  await shoal('swarm', 'update', '--acme-directory', authority.directory, '--dispatcher-heartbeat', '2s')
  await lab.ok(1, 'create', '--name', 'base', 'busybox')
  await lab.ok(1, 'commit', '-c', 'ENV PUSHED=yes', 'base', 'app')
  await shoal('machine', 'push', '--to', 'default', 'app')
  const route = ['-l', 'shoal.http=web.example.test', '-l', 'shoal.http.port=8080', '--constraint', 'node.hostname==h1']
  await shoal('service', 'create', '-d', '--name', 'web', ...route, 'app', 'httpd', '-f', '-p', '8080')

  const settings = join(lab.folder, 'backups.env')
  writeFileSync(settings, `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=word\n`)
  await cluster.docker('secret', 'create', 'backups', settings)
  await lab.ok(2, 'volume', 'create', 'data')
  await bash(MAKE_FILES, cluster.dataOf(2, 'data'))
  const labels = ['copies=1', 'every=1h', 'backup=backups'].flatMap(each => ['-l', `shoal.volume.${each}`])
  await cluster.create('db', ['data'], ...labels, '--constraint', 'node.role==worker')
  await cluster.hostOf('db', 2)
  await cluster.until('data', ({ Copies }) => Copies[0]?.Node === 'h3')
  await shoal('volume', 'backup', '-q', 'data')
  const serial = await eventually('a certificate', WAIT_MS, () => serialOn(3))
  await cluster.hostOf('web', 1)
  stored = { files: await files(2), serial, tasks: await tasks() }
})
after(async () => dispose(authority, lab))

test('upgraded workers under the released leader keep the volume and its copy, also through a prune', async () => {
  for (const host of [2, 3]) await upgrade(host)
  for (const host of [2, 3]) await lab.ok(host, 'volume', 'prune', '-af')
  assert.deepEqual([await files(2), await tasks()], [stored.files, stored.tasks])
})

test('after the upgrade of the manager the tasks are the same, and every node has the same certificate', async () => {
  await upgrade(1)
  for (const host of HOSTS)
    assert.equal(await eventually('a certificate', WAIT_MS, () => serialOn(host)), stored.serial)
  assert.equal(await tasks(), stored.tasks)
  assert.match(await cluster.shoal('volume', 'status'), /^data +h2 +here +db +h3 /m)
})

test('a node that never had the pushed image fetches it', async () => {
  const change = ['--constraint-rm', 'node.hostname==h1', '--constraint-add', 'node.hostname==h3']
  await cluster.docker('service', 'update', '-d', ...change, 'web')
  await cluster.hostOf('web', 3)
  assert.equal(await cluster.docker('exec', 'web.1', 'sh', '-c', 'echo $PUSHED'), 'yes')
})

test('the copy that the released build made takes over', async () => {
  await lab.lab('reboot', '2')
  await cluster.until('data', ({ State }) => State === 'away')
  await cluster.shoal('volume', 'move', 'data', '--from-copy', '--force')
  await cluster.hostOf('db', 3)
  assert.equal(await files(3), stored.files)
})

test('the backup that the released build made is restored, and what it replaces is set aside', async () => {
  writeFileSync(join(cluster.dataOf(3, 'data'), 'later'), 'kept')
  await cluster.shoal('volume', 'restore', '-y', 'data')
  await cluster.hostOf('db', 3)
  assert.equal(await files(3), stored.files)
  assert.equal(readFileSync(join(cluster.dataOf(3, 'data.epoch-2'), 'later'), 'utf8'), 'kept')
})
