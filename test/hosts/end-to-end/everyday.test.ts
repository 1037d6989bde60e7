/** One case of each capability whose other tests are long ones, on one cluster of a manager and a worker. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { DebianRegistry } from '../../support/debian-registry.ts'
import { dispose } from '../../support/dispose.ts'
import { ask, signIn } from '../../support/gate-client.ts'
import { LabSshd } from '../../support/lab-sshd.ts'
import { Lab, run } from '../../support/lab.ts'
import { VolumeLab } from '../../support/volume-lab.ts'
import { SshUser } from '../machines/ssh-user.ts'

const REGISTRY = '10.99.0.1:5000'
const ON_WORKER = ['--constraint', 'node.role==worker']
const WEB = ['sh', '-c', 'hostname >/tmp/index.html; exec httpd -f -h /tmp']
let lab: Lab
let cluster: VolumeLab

before(async () => {
  lab = await Lab.up('shoaleveryday', 2, { flags: ['--insecure-registry', REGISTRY] })
  await lab.form(2, 1)
  cluster = new VolumeLab(lab)
  await lab.ok(1, 'network', 'create', '-d', 'overlay', '--attachable', 'shared')
  await cluster.create('web', [], '--network', 'shared', '--hostname', 'site', '--init', 'busybox', ...WEB)
})
after(async () => dispose(lab))

test('a plain container joins an attachable overlay, and reaches a service by its name', async () => {
  await cluster.hostOf('web')
  const fetch = 'for i in $(seq 300); do wget -qO- web && exit; sleep 0.1; done; exit 1'
  assert.equal(await lab.ok(2, 'run', '--rm', '--network', 'shared', 'busybox', 'sh', '-c', fetch), 'site')
})

test('a container is a filter in a pipe, with input and output at once', async () => {
  const pipe = 'seq 1000000 | docker run --rm -i busybox cat | gzip -1 | zcat | cmp - <(seq 1000000)'
  const output = await run('bash', ['-o', 'pipefail', '-c', pipe], { env: { DOCKER_HOST: `unix://${lab.socket(1)}` } })
  assert.deepEqual(output, { status: 0, stdout: '', stderr: '' })
})

test("the dashboard's link signs in, and its page and the cluster's services are served", async () => {
  const link = (await lab.lab('dashboard', '1')).stdout.trim()
  assert.match((await ask(link, '/')).text, /<title>Shoal/)
  assert.equal((await ask(link, '/services')).status, 401)
  const { Key: key } = await signIn(link)
  assert.match((await ask(link, '/services', { key })).text, /"Name":"web"/)
})

test('a worker pulls the image of a service from a registry with a password', async () => {
  await using _registry = await DebianRegistry.start(lab, 1, { address: '10.99.0.1', port: 5000, auth: true })
  const image = `${REGISTRY}/team/app:1`
  await lab.ok(1, 'tag', 'busybox', image)
  assert.notEqual((await lab.docker(1, 'push', image)).status, 0)
  await lab.ok(1, 'login', '-u', 'user', '-p', 'secret', REGISTRY)
  await lab.ok(1, 'push', image)
  const flags = ['-d', '--name', 'pulled', '--with-registry-auth', '--init', ...ON_WORKER]
  await lab.ok(1, 'service', 'create', ...flags, image, 'sleep', '900')
  await cluster.hostOf('pulled', 2)
})

test("a service's volume is backed up with restic, and restored", async () => {
  const settings = join(lab.folder, 'backup.env')
  writeFileSync(settings, `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=secret\n`)
  await cluster.create('db', ['data'], ...ON_WORKER)
  const file = join(cluster.dataOf(await cluster.hostOf('db'), 'data'), 'file')
  writeFileSync(file, 'backed up')
  await cluster.shoal('volume', 'backup', 'data', '--settings', settings)
  writeFileSync(file, 'a mistake')
  await cluster.shoal('volume', 'restore', 'data', '--yes', '--settings', settings)
  assert.equal(readFileSync(file, 'utf8'), 'backed up')
})

test('machine attach makes a context for the cluster over SSH, which the docker CLI uses', async () => {
  using sshd = await LabSshd.start(lab, 1)
  const user = new SshUser({ folder: lab.folder, lan: `${lab.name}-lan` }, 'colleague')
  user.configure(`  IdentityFile ${sshd.key}`)
  assert.match(await user.ok('machine', 'attach', 'root@10.99.0.1'), /h2 +attach +worker/)
  assert.equal(await user.ok('machine', 'ssh', 'h1', 'hostname'), 'h1')
  assert.equal(await user.docker('--context', 'swarm', 'node', 'ls', '--format', '{{.Hostname}}'), 'h1\nh2')
})
