/**
 * The main job, with real containers on three hosts: deploy a folder, update it, roll it back and lose a host. This is
 * part of `npm test`, so it uses only the programs that `npm start` installs. The tests build on each other.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../support/dispose.ts'
import { CURL, formCluster, Lab, run } from '../support/lab.ts'
import { listTraces } from '../support/runner/traces.ts'
import { eventually } from '../support/until.ts'

const HOSTS = [1, 2, 3]
const WAIT_MS = 180_000
const DOCKERFILE = `FROM example/busybox
COPY greeting /
RUN tr a-z A-Z </greeting >/www/index.html
CMD ["httpd", "-f", "-h", "/www"]
`
const COMPOSE = `name: shop
services:
  web:
    build: .
    init: true
    ports: ["8080:80"]
    x-shoal-http: { host: shop.example.com, port: 80, tls: "off" }
    deploy:
      replicas: 3
      update_config: { monitor: 500ms }
      rollback_config: { monitor: 500ms }
  store:
    image: example/busybox
    command: [sh, -c, "echo store is ready; exec sleep 9999"]
    init: true
    secrets: [password]
    volumes: ["data:/data"]
    deploy: { placement: { constraints: [node.hostname == h2] } }
volumes: { data: {} }
secrets: { password: { file: ./password } }
`

let lab: Lab
before(async () => {
  lab = await Lab.up('shoaltour', HOSTS.length, { images: false })
  mkdirSync(join(lab.folder, 'shop'))
  save({ Dockerfile: DOCKERFILE, 'compose.yaml': COMPOSE, greeting: 'hello', password: 'sesame' })
})
after(async () => dispose(lab))

function save(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(lab.folder, 'shop', name), text)
}

async function shoal(host: number, ...args: readonly string[]): Promise<string> {
  const words = ['--config', lab.folder, '-H', `unix://${lab.socket(host)}`, ...args]
  const { status, stdout, stderr } = await run('deploy/bin/shoal', words, { timeoutMs: WAIT_MS })
  assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

const up = async (): Promise<string> => shoal(1, 'up', '--yes', '-f', join(lab.folder, 'shop/compose.yaml'))
const inStore = async (script: string): Promise<string> => shoal(3, 'exec', 'shop_store.1', 'sh', '-c', script)

async function expectOutput(what: string, expected: RegExp, read: () => Promise<string>): Promise<void> {
  await eventually(what, WAIT_MS, async () => (assert.match(await read(), expected), true), 500)
}

/** Asks each host's published port and its HTTP ingress. */
async function expectPage(text: RegExp, hosts = HOSTS): Promise<void> {
  for (const url of hosts.flatMap(host => [`http://10.99.0.${host}:8080`, `http://10.99.0.${host}`]))
    await expectOutput(url, text, async () => {
      const { stdout, stderr } = await lab.lab('client', ...CURL, '--noproxy', '*', '-H', 'Host: shop.example.com', url)
      return stdout + stderr
    })
}

test('three hosts run containers and form a cluster', async () => {
  const image = join(lab.folder, 'busybox.tar')
  assert.equal((await run('bash', ['deploy/examples/image.sh', image])).stderr, '')
  await Promise.all(HOSTS.map(async host => shoal(host, 'import', image, 'example/busybox')))
  assert.equal(await shoal(1, 'run', '--rm', 'example/busybox', 'echo', 'hello'), 'hello')
  await formCluster(shoal, HOSTS.length, HOSTS.length)
  await shoal(1, 'swarm', 'update', '--http-ingress', 'true')
  await expectOutput('nodes', /^(Ready\n?){3}$/, async () => shoal(3, 'node', 'ls', '--format', '{{.Status}}'))
})

test('shoal up builds a folder, and every host serves it', async () => {
  assert.match(await up(), /shop is up \(revision 1\)/)
  await expectPage(/^HELLO$/)
})

test('a task has its secret, its volume and its logs, and reaches another service by name', async () => {
  assert.equal(await inStore('tee /data/copy </run/secrets/password'), 'sesame')
  assert.match(await inStore("printf 'GET / HTTP/1.0\\r\\n\\r\\n' | nc -w 30 web 80"), /HELLO$/)
  assert.match(await shoal(1, 'service', 'logs', 'shop_store'), /store is ready/)
})

test('a change is rolled out, and rolled back', async () => {
  save({ greeting: 'welcome' })
  assert.match(await up(), /shop is up \(revision 2\)/)
  await expectPage(/^WELCOME$/)
  await shoal(2, 'stack', 'rollback', '--detach=false', 'shop')
  await expectPage(/^HELLO$/)
})

test('when the first manager loses power, the others take over its tasks', async () => {
  const running = [
    'service',
    'ps',
    'shop_web',
    '-f',
    'desired-state=running',
    '--format',
    '{{.Node}} {{.CurrentState}}',
  ]
  assert.equal((await lab.lab('reboot', '1')).status, 0)
  await expectOutput('three tasks', /^(h[23] Running.*\n?){3}$/, async () => shoal(2, ...running))
  await expectPage(/^HELLO$/, [2, 3])
  assert.equal(await inStore('cat /data/copy'), 'sesame')
})

test('removing the hosts leaves nothing of them behind', async () => {
  const traces = (): readonly string[] => listTraces().filter(trace => trace.includes(lab.name))
  assert.notDeepEqual(traces(), [])
  await lab.lab('down')
  await expectOutput('no traces', /^$/, async () => traces().join('\n'))
})
