/** `shoal ingress check` and `logs` while a manager and a worker are upgraded from 0.1.0, under running proxies. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../support/dispose.ts'
import { CURL, Lab, type Output } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, STICKY_VOLUMES } from './released-build.ts'

const HOSTS = [1, 2]
const SOON_MS = 60_000
let lab: Lab
before(async () => {
  const released = await releasedBuild(STICKY_VOLUMES)
  lab = await Lab.up('shoaloldlog', 0, { idleHosts: HOSTS.length, images: false })
  await Promise.all(HOSTS.map(host => startBuild(lab, released, host)))
  await Promise.all([lab.form(2, 1), lab.importBusybox(HOSTS)])
  await lab.lab(
    'client',
    join(released, 'deploy/bin/shoal'),
    '-H',
    `unix://${lab.socket(1)}`,
    'swarm',
    'update',
    '--http-ingress',
  )
  const labels = ['shoal.http=web.test', 'shoal.http.port=80', 'shoal.http.tls=off'].flatMap(each => ['--label', each])
  const server = ['busybox', 'sh', '-c', 'echo hello > /tmp/index.html; exec httpd -f -h /tmp']
  await lab.ok(1, 'service', 'create', '-qd', '--init', '--no-resolve-image', '--name', 'web', ...labels, ...server)
  for (const host of HOSTS) await eventually(`h${host} serves`, SOON_MS, async () => (await serves(host)) || undefined)
})
after(async () => dispose(lab))

async function serves(host: number): Promise<boolean> {
  return (await lab.lab('client', ...CURL, '-H', 'Host: web.test', `10.99.0.${host}`)).status === 0
}

async function untilSaid(command: string, status: number, ...patterns: readonly RegExp[]): Promise<Output> {
  const shoal = [join(process.cwd(), 'deploy/bin/shoal'), '-H', `unix://${lab.socket(1)}`]
  return eventually(`ingress ${command}`, SOON_MS, async () => {
    const output = await lab.lab('client', ...shoal, 'ingress', command)
    for (const pattern of patterns) assert.match(output.stdout + output.stderr, pattern)
    assert.equal(output.status, status, output.stdout + output.stderr)
    return output
  })
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('kill', String(host))
  await lab.start(host)
}

async function proxyOf(host: number): Promise<string> {
  return (await lab.lab('exec', `${host}`, 'cat', join(lab.folder, `h${host}/exec/http-ingress/haproxy.pid`))).stdout
}

test('a manager of 0.1.0 is checked without requests, and has no log', async () => {
  await untilSaid('check', 0, /hint: no request was made: this manager runs Shoal 0\.1\.0/, /No route was checked/)
  await untilSaid('logs', 1, /this manager runs Shoal 0\.1\.0/)
})

test('a worker of 0.1.0 is named', async () => {
  await upgrade(1)
  await untilSaid(
    'check',
    0,
    /web\.test\/ +h1 +200/,
    /hint: no request was made through h2: the node runs Shoal 0\.1\.0/,
  )
  await untilSaid('logs', 1, /h1 127\.0\.0\.1 GET web\.test\/ 200/, /node h2 cannot be read: it runs Shoal 0\.1\.0/)
})

test('an upgraded node has a log, although its proxy has never stopped', async () => {
  const proxy = await proxyOf(2)
  assert.match(proxy, /^\d+/)
  await upgrade(2)
  await untilSaid('check', 0, /web\.test\/ +h1,h2 +200/)
  await untilSaid('logs', 0, /h2 127\.0\.0\.1 GET web\.test\/ 200 .* web\.1\./)
  assert.equal(await proxyOf(2), proxy)
})
