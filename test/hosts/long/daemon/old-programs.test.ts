/** Hosts with the programs of Debian 11, each of which is too old. Ubuntu 22.04 has such a crun, HAProxy and restic. */
import assert from 'node:assert/strict'
import { copyFileSync, existsSync, mkdirSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { after, before, test } from 'node:test'
import { certificatePair } from '../../../support/certificate-pair.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { usePrograms } from '../../../support/other-programs.ts'
import { eventually } from '../../../support/until.ts'

const SOON_MS = 60_000
const [USABLE, REFUSED] = [1, 2]
let lab: Lab

before(async () => {
  lab = await Lab.up('shoaloldprograms', 1, { idleHosts: 1 })
  await lab.ok(USABLE, 'run', '-d', '--name', 'earlier', 'busybox', 'sleep', '1000')
  await lab.lab('stop', String(USABLE))
  await usePrograms(lab, USABLE, 'old-crun', 'old-haproxy', 'old-restic')
  await lab.start(USABLE)
})
after(async () => dispose(lab))

async function on(host: number, script: string): Promise<void> {
  const { status, stderr } = await lab.lab('exec', String(host), 'sh', '-ec', script)
  assert.equal(status, 0, stderr)
}

test('docker info names each program that is too old, with its remedy', async () => {
  const { stderr } = await lab.docker(USABLE, 'info')
  assert.match(stderr, /WARNING: crun 0\.17 is too old for containers: 1\.8 or later .* New containers use runc/)
  assert.match(stderr, /WARNING: haproxy 2\.2\.\d+ is too old for the HTTP ingress: 2\.6 .*apt-get install haproxy/)
  assert.match(stderr, /WARNING: restic 0\.11\.0 is too old for backups of volumes: 0\.14 .*\/usr\/local\/bin/)
})

test('runc replaces crun, so the submounts of a read-only bind are read-only', async () => {
  const folder = join(lab.folder, 'bound')
  mkdirSync(join(folder, 'below'), { recursive: true })
  await on(USABLE, `mount -t tmpfs tmpfs ${folder}/below`)
  const written = await lab.docker(USABLE, 'run', '--rm', '-v', `${folder}:/b:ro`, 'busybox', 'touch', '/b/below/x')
  assert.match(written.stderr, /Read-only file system/)
  assert.equal(await lab.ok(USABLE, 'info', '-f', '{{.DefaultRuntime}}'), 'runc')
  assert.match((await lab.docker(USABLE, 'run', '--runtime', 'crun', 'busybox')).stderr, /invalid runtime name: crun/)
})

test('a container that crun has started is still served, and its next start is by runc', async () => {
  const stateOf = async (runtime: string): Promise<boolean> =>
    existsSync(join(lab.folder, 'h1/exec', runtime, await lab.ok(USABLE, 'inspect', '-f', '{{.Id}}', 'earlier')))
  assert.equal(await lab.ok(USABLE, 'exec', 'earlier', 'echo', 'inside'), 'inside')
  await lab.ok(USABLE, 'restart', '-t', '0', 'earlier')
  assert.deepEqual([await stateOf('crun'), await stateOf('runc')], [false, true])
})

test('the HTTP ingress and backups are refused with the version and the remedy', async () => {
  await lab.form(1, 1)
  await lab.shoal(USABLE, 'swarm', 'update', '--http-ingress', 'true')
  const labels = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(each => ['-l', each])
  await lab.ok(USABLE, 'service', 'create', '-qd', '--no-resolve-image', ...labels, 'busybox', 'httpd', '-f')
  await eventually('the node reports its HAProxy', SOON_MS, async () => {
    const { stderr } = await lab.docker(USABLE, 'info')
    assert.match(stderr, /Node h1 does not serve .*: haproxy 2\.2\.\d+ is too old .*--http-nodes/)
    return true
  })
  const settings = join(lab.folder, 'backup.env')
  writeFileSync(settings, `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=secret\n`)
  const { stderr } = await lab.shoal(USABLE, 'volume', 'backups', '--settings', settings)
  assert.match(stderr, /restic 0\.11\.0 is too old .*apt-get install restic/)
})

test('programs in /usr/local serve HTTPS with a login and HTTP/2, and backups, without a restart', async () => {
  // This machine's own are new enough.
  const folder = join(lab.folder, 'local')
  mkdirSync(folder)
  for (const path of ['/usr/sbin/haproxy', '/usr/bin/restic']) copyFileSync(path, join(folder, basename(path)))
  await on(USABLE, `mount -t overlay overlay -o lowerdir=${folder}:/usr/local/bin /usr/local/bin`)

  const hash = (await run('openssl', ['passwd', '-6', 'secret'])).stdout
  for (const [name, input] of Object.entries({ tls: certificatePair('db.test'), users: `user:${hash}` }))
    await lab.dockerWith({ input }, USABLE, 'secret', 'create', name, '-')
  const labels = ['=db.test', '.port=80', '.tls=secret:tls', '.auth=secret:users'].flatMap(l => [
    '-l',
    `shoal.http${l}`,
  ])
  const flags = ['--name', 'db', '--stop-grace-period', '0s', '--mount', 'src=data,dst=/data', '-w', '/data', ...labels]
  await lab.ok(USABLE, 'service', 'create', '-q', '--no-resolve-image', ...flags, 'busybox', 'httpd', '-f')
  const task = await lab.ok(USABLE, 'ps', '-qf', 'name=db.1')
  const write = (text: string): Promise<string> => lab.ok(USABLE, 'exec', task, 'sh', '-c', `echo ${text} >index.html`)
  const untilAnswer = (expected: RegExp, ...login: readonly string[]): Promise<boolean> =>
    eventually(`the answer ${expected}`, SOON_MS, async () => {
      const how = ['-sk', '-m', '5', '-w', '%{http_code} HTTP/%{http_version}', '--resolve', 'db.test:443:10.99.0.1']
      assert.match((await lab.lab('client', 'curl', ...how, ...login, 'https://db.test')).stdout, expected)
      return true
    })
  await write('saved')
  await untilAnswer(/401 HTTP\/2$/)
  await untilAnswer(/^saved\n200 HTTP\/2$/, '-u', 'user:secret')

  const volume = async (...args: readonly string[]): Promise<void> => {
    const { status, stderr } = await lab.shoal(USABLE, 'volume', ...args, '--settings', join(lab.folder, 'backup.env'))
    assert.equal(status, 0, stderr)
  }
  await volume('backup', 'data')
  await write('lost')
  await volume('restore', 'data', '--yes')
  await untilAnswer(/^saved\n200/, '-u', 'user:secret')
})

test('the daemon does not start where both runtimes are too old, or libnftables, and says why', async () => {
  await usePrograms(lab, REFUSED, 'old-crun', 'old-runc')
  await assert.rejects(lab.start(REFUSED), /no runtime for containers: crun 0\.17 is too old.* runc 1\.0\.0 is too old/)
  await on(REFUSED, 'umount -l /usr')
  await usePrograms(lab, REFUSED, 'old-nftables')
  await assert.rejects(lab.start(REFUSED), /libnftables 0\.9\.8 is too old for networks: 1\.0\.2 .*upgrade the system/)
})
