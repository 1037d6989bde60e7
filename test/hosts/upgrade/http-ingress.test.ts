/** Routes, certificates and the running HAProxy of version 0.1.0 go on during and after an upgrade. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { certificatePair } from '../../support/certificate-pair.ts'
import { dispose } from '../../support/dispose.ts'
import { echoService, underIngressLoad } from '../../support/ingress-load.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { allowSlowRestarts, releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const HOSTS = [1, 2]
const SOON_MS = 60_000
const HTTPD = ['--init', 'busybox', 'sh', '-c', 'hostname >index.html; exec httpd -f -p 8080']
const TAKEOVER = ['--label-add', 'shoal.takes-routes-from=gone', 'web']
let lab: Lab

const own = (host: string, ...more: readonly string[]): readonly string[] =>
  [`host=${host}`, 'port=8080', ...more].map(label => `shoal.http.${label}`)

async function create(name: string, labels: readonly string[], program: readonly string[] = HTTPD): Promise<void> {
  const flags = labels.flatMap(label => ['-l', label])
  await lab.ok(1, 'service', 'create', '-d', '--name', name, '--hostname', name, ...flags, ...program)
}

async function untilAnswer(host: number, url: string, expected: string, ...args: readonly string[]): Promise<void> {
  const how = ['-s', '-m', '5', '--cacert', join(lab.folder, 'first.pem'), '--connect-to', `::10.99.0.${host}:`]
  await eventually(`${url} by h${host}`, SOON_MS, async () => {
    assert.equal((await lab.lab('client', 'curl', ...how, ...args, url)).stdout.trim(), expected)
    return true
  })
}

async function untilServed(host: number): Promise<void> {
  await untilAnswer(host, 'http://web.test/', 'web')
  await untilAnswer(host, 'http://router.test/', 'router')
  await untilAnswer(host, 'https://shop.test/', 'shop', '-u', 'ann:secret')
  await untilAnswer(host, 'https://shop.test/', '401', '-o', '/dev/null', '-w', '%{http_code}')
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('stop', String(host))
  await lab.start(host)
}

before(async () => {
  const released = await releasedBuild(STICKY_VOLUMES)
  lab = await Lab.up('shoaluphttp', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, released, host)))
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  await allowSlowRestarts(lab)
  const turnOn = ['-H', `unix://${lab.socket(1)}`, 'swarm', 'update', '--http-ingress', 'true']
  const { status, stderr } = await run(join(released, 'deploy/bin/shoal'), turnOn)
  assert.equal(status, 0, stderr)
  const users = 'ann:$1$saltsalt$9xy1btjgzLYfb7hivXtC//\n'
  const secrets = { first: certificatePair('shop.test'), second: certificatePair('shop.test'), users }
  for (const [name, data] of Object.entries(secrets)) {
    writeFileSync(join(lab.folder, `${name}.pem`), data)
    await lab.ok(1, 'secret', 'create', name, join(lab.folder, `${name}.pem`))
  }
  await create('web', own('web.test', 'tls=off'), echoService())
  await create('shop', own('shop.test', 'tls=secret:first', 'auth=secret:users'))
  await create('router', [
    'traefik.http.routers.r.rule=Host(`router.test`)',
    'traefik.http.routers.r.middlewares=pages',
    'traefik.http.middlewares.pages.errors.status=500',
    'traefik.http.services.s.loadbalancer.server.port=8080',
  ])
  for (const host of HOSTS) await untilServed(host)
})
after(async () => dispose(lab))

test('no request and no WebSocket is lost while the manager is upgraded, and then the worker', async t => {
  const load = { addresses: HOSTS.map(host => `10.99.0.${host}`), perSecond: 50, webSockets: 2 }
  const report = await underIngressLoad(lab, { ...load, names: ['web.test', 'web.test'] }, async () => {
    for (const host of HOSTS) {
      if (host === 2) {
        const { stderr } = await lab.docker(1, 'service', 'update', '-d', ...TAKEOVER)
        assert.match(stderr, /needs Shoal 0.2.0 or later .* upgrade h2 \(0.1.0\)/)
      }
      await upgrade(host)
      // A new route shows that the upgraded node configures its proxy.
      await eventually('a manager', SOON_MS, async () => lab.ok(1, 'node', 'ls'))
      await create(`new${host}`, own(`new${host}.test`, 'tls=off'))
      for (const each of HOSTS) {
        await untilAnswer(each, `http://new${host}.test/`, `new${host}`)
        await untilServed(each)
      }
    }
  })
  t.diagnostic(`${report.requests} requests`)
  assert.deepEqual([report.failures, report.lostWebSockets, report.webSockets], [[], [], 2])
})

test('what 0.1.0 accepted can be updated, with warnings, and new labels are accepted', async () => {
  const { status, stdout, stderr } = await lab.docker(1, 'service', 'update', '-d', '--label-add', 'a=b', 'router')
  assert.equal(status, 0, stderr)
  assert.match(stdout + stderr, /served to everybody, although the label traefik.enable is missing/)
  await lab.ok(1, 'service', 'update', '-d', ...TAKEOVER)
  await assert.rejects(create('other', own('shop.test', 'path=/x', 'tls=secret:second')), /certificate of service shop/)
  for (const host of HOSTS) await untilServed(host)
})
