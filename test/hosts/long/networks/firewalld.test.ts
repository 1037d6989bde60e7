/** Beside the firewalld of Debian 13, which owns its table as that of RHEL 9.5 and later does. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { unpackPrograms, usePrograms } from '../../../support/other-programs.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 90_000
const WEB = ['busybox', 'sh', '-c', 'echo hello >/tmp/index.html; exec httpd -f -h /tmp']
let lab: Lab
let firewalld: ChildProcess

/** Ends with the lab. */
function startOn(host: number, ...command: readonly string[]): ChildProcess {
  const env = { ...process.env, LAB: lab.name }
  return spawn('bash', [lab.script, 'exec', String(host), ...command], { env, stdio: 'ignore' })
}

async function firewallCmd(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.lab('exec', '1', 'firewall-cmd', ...args)
  assert.equal(status, 0, stdout + stderr)
  return stdout.trim()
}

async function startFirewalld(): Promise<void> {
  const places = ['--system-config', join(lab.folder, 'firewalld'), '--log-file', join(lab.folder, 'firewalld.log')]
  firewalld = startOn(1, 'firewalld', '--nofork', '--nopid', '--log-target', 'file', ...places)
  await eventually('firewalld runs', SOON_MS, () => firewallCmd('--state'))
}

before(async () => {
  lab = await Lab.up('shoalfirewalld', 0, { idleHosts: 2, images: false })
  await usePrograms(lab, 1, 'firewalld')
  cpSync(join(await unpackPrograms('firewalld'), 'etc/firewalld'), join(lab.folder, 'firewalld'), { recursive: true })
  // A bus of its own, for all that the test starts.
  const address = `unix:path=${join(lab.folder, 'bus')}`
  process.env['DBUS_SYSTEM_BUS_ADDRESS'] = address
  const policy = '<policy context="default"><allow own="*"/><allow send_type="*"/><allow receive_type="*"/></policy>'
  writeFileSync(join(lab.folder, 'bus.conf'), `<busconfig><listen>${address}</listen>${policy}</busconfig>`)
  await lab.lab('exec', '1', 'dbus-daemon', '--fork', `--config-file=${join(lab.folder, 'bus.conf')}`)
  await startFirewalld()
  writeFileSync(join(lab.folder, 'index.html'), 'hello')
  for (const host of [1, 2]) startOn(host, 'busybox', 'httpd', '-f', '-p', '9000', '-h', lab.folder)
  // As a daemon leaves it that is killed while it makes its policies.
  await firewallCmd('--permanent', '--new-policy=shoal-in')
  await firewallCmd('--reload')
  await lab.start(1)
  await lab.importBusybox([1])
  await lab.ok(1, 'run', '-d', '--name', 'web', '-p', '8080:80', ...WEB)
})
after(async () => dispose(lab))

const GET = ['timeout', '5', 'wget', '-qO-']
const getFromWeb = (address: string): Promise<string> => lab.ok(1, 'exec', 'web', ...GET, address)
const members = async (): Promise<readonly string[]> =>
  (await firewallCmd('--zone=shoal', '--list-interfaces')).split(' ').filter(name => name !== '')

async function hasNetwork(when: string): Promise<void> {
  assert.equal(await eventually(`the way out ${when}`, SOON_MS, () => getFromWeb('10.99.0.2:9000')), 'hello')
  assert.equal(await eventually(`the published port ${when}`, SOON_MS, () => lab.fetch(1, 8080)), 'hello')
}

test('containers have a network, and reach only those ports of the host that their zone opens', async () => {
  assert.match((await lab.lab('exec', '1', 'nft', 'list', 'table', 'inet', 'firewalld')).stdout, /flags owner/)
  assert.doesNotMatch((await lab.docker(1, 'info')).stderr, /firewall/, lab.log(1))
  await hasNetwork('at first')
  await assert.rejects(getFromWeb('10.99.0.1:9000'))
  await firewallCmd('--zone=shoal', '--add-port=9000/tcp')
  assert.equal(await getFromWeb('10.99.0.1:9000'), 'hello')
})

test('a new network is open at once, stays apart from others, and leaves the zone when it is removed', async () => {
  await lab.ok(1, 'network', 'create', 'own')
  const get = (address: string) => lab.ok(1, 'run', '--rm', '--network', 'own', 'busybox', 'wget', '-qO-', address)
  assert.equal(await get('10.99.0.2:9000'), 'hello')
  await lab.ok(1, 'run', '-d', '--name', 'apart', '--network', 'own', ...WEB)
  const address = await lab.ok(1, 'inspect', '-f', '{{.NetworkSettings.Networks.own.IPAddress}}', 'apart')
  await assert.rejects(getFromWeb(address))
  await lab.ok(1, 'rm', '-f', 'apart')
  await lab.ok(1, 'network', 'rm', 'own')
  assert.deepEqual(await members(), ['shoal0'])
})

test('the routing mesh serves', async () => {
  await lab.form(1, 1)
  await lab.ok(1, 'service', 'create', '-qd', '--init', '--no-resolve-image', '-p', '8081:80', ...WEB)
  assert.equal(await eventually('the service', SOON_MS, () => lab.fetch(1, 8081)), 'hello')
})

test("a policy of the user's counts first, and the network outlasts reloads and a restart of firewalld", async () => {
  await firewallCmd('--permanent', '--new-policy=mine')
  await firewallCmd('--permanent', '--policy=mine', '--add-ingress-zone=shoal')
  await firewallCmd('--permanent', '--policy=mine', '--add-egress-zone=ANY')
  await firewallCmd('--reload')
  await hasNetwork('after a reload')
  await firewallCmd('--policy=mine', '--add-rich-rule=rule port port=9000 protocol=tcp reject')
  await assert.rejects(getFromWeb('10.99.0.2:9000'))
  await firewallCmd('--complete-reload')
  await hasNetwork('after a complete reload')
  firewalld.kill()
  await once(firewalld, 'exit')
  await startFirewalld()
  await hasNetwork('after a restart')
})

test('a bridge that the user has put into another zone stays there', async () => {
  await firewallCmd('--zone=trusted', '--add-interface=chosen')
  await lab.ok(1, 'network', 'create', '-o', 'com.docker.network.bridge.name=chosen', 'chosen')
  assert.equal(await firewallCmd('--get-zone-of-interface=chosen'), 'trusted')
  assert.doesNotMatch((await lab.docker(1, 'info')).stderr, /firewall/)
})
