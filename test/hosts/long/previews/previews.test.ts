/** Previews beside production on two nodes, with a real authority: what they share, and what they leave. */
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { after, before, test } from 'node:test'
import type { IngressStatus } from '../../../../src/features/ingress/model.ts'
import type { PreviewJson } from '../../../../src/features/previews/model.ts'
import { AcmeServer } from '../../../support/acme-server.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run, type Output } from '../../../support/lab.ts'
import { NameServers } from '../../../support/name-servers.ts'
import { eventually } from '../../../support/until.ts'

const LIMIT_MS = 90_000
const BRANCH = 'feature/Login_page'
const [STACK, HOST] = ['shop-feature-login-page', 'shop--feature-login-page.preview.shop.test']
const COMPOSE = `
name: shop
services:
  web:
    build: .
    image: shop:latest
    init: true
    ports: ["8081:8080"]
    x-shoal-http: shop.shop.test
    env_file: app.env
    environment: { URL: "\${SHOAL_PREVIEW_URL:-https://shop.shop.test}", TOKEN: "\${TOKEN:-none}" }
    secrets: [key]
    volumes: ["./pages:/www/pages:ro"]
    deploy: { replicas: 2 }
  db:
    image: shop:latest
    init: true
    command:
      - sh
      - -c
      - |
        [ -e /data/owner ] || echo \${SHOAL_PREVIEW:-production} | tee /extra/owner >/data/owner
        httpd -f -p 80 -h /data
    volumes: [data:/data, /extra]
    deploy: { placement: { constraints: [node.hostname==h2] } }
networks: { default: { name: live-net } }
volumes: { data: { name: live-data } }
secrets: { key: { name: live-key, file: ./key } }
`
const PREVIEW_FILE = 'secrets: {key: !override {file: ./key.preview}}\n'
const FILES = {
  'compose.yaml': COMPOSE,
  Dockerfile:
    'FROM busybox\nCOPY who /www/cgi-bin/who\nCOPY version /\nCMD ["httpd", "-f", "-p", "8080", "-h", "/www"]\n',
  who: '#!/bin/sh\necho\necho $(cat /version /run/secrets/key) $MODE $TOKEN $URL $(wget -qO- http://db/owner 2>&1)\n',
  version: 'v1\n',
  'pages/index.html': 'page\n',
  key: 'live-key\n',
  'app.env': 'MODE=live-mode\n',
  '.env': 'TOKEN=live-token\n',
}
const PRODUCTION = 'v1 live-key live-mode live-token https://shop.shop.test production'

let lab: Lab
let authority: AcmeServer
let dns: NameServers
const project = mkdtempSync(join(tmpdir(), 'shoal-previews-'))
/** The host that commands go to. */
let manager = 1
/** After it, production may have new tasks. */
let hadOutage = false
let alone: readonly string[]

before(async () => {
  authority = await AcmeServer.create({ resolver: NameServers.RESOLVER })
  Object.assign(process.env, authority.environment)
  lab = await Lab.up('shoalpreview', 2)
  const records = ['*.shop A 10.99.0.1', '*.preview.shop A 10.99.0.1', '*.own A 10.99.0.1']
  dns = await NameServers.start(lab, [...records, 'acme.preview.shop A 10.99.0.1'])
  await dns.add('_acme-challenge.preview.shop.test. 1 NS acme.preview.shop.test.')
  await authority.start(lab, 1)
  await lab.form(2, 1)
  await ok('swarm', 'update', '--acme-directory', authority.directory)
  const labels = ['shoal.http=*.preview.shop.test', 'shoal.http.port=80', 'shoal.http.maintenance=No such preview']
  await ok(
    'service',
    'create',
    '-d',
    '--name',
    'previews',
    '--replicas',
    '0',
    ...labels.map(l => `--label=${l}`),
    'busybox',
  )
  write(FILES)
  await ok('up')
  await answers('shop.shop.test', PRODUCTION)
  await eventually(
    'the wildcard',
    LIMIT_MS,
    async () => /No such preview/.test(await page('x.preview.shop.test')) || undefined,
  )
  alone = await everything()
})
after(async () => {
  rmSync(project, { recursive: true })
  await dispose(authority, dns, lab)
})

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, name)), { recursive: true })
    writeFileSync(join(project, name), text, { mode: name === 'who' ? 0o755 : 0o644 })
  }
}

async function shoal(...args: readonly string[]): Promise<Output> {
  return run('env', ['-C', project, resolve('deploy/bin/shoal'), '-H', `unix://${lab.socket(manager)}`, ...args])
}

async function ok(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await shoal(...args)
  assert.equal(status, 0, stdout + stderr)
  return stdout + stderr
}

async function refused(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await shoal(...args)
  assert.notEqual(status, 0, stdout + stderr)
  return stderr
}

async function api<T>(path: string, ...flags: readonly string[]): Promise<T> {
  const { stdout } = await run('curl', ['-s', '--unix-socket', lab.socket(manager), ...flags, `http://shoal${path}`])
  return JSON.parse(stdout) as T
}

async function page(host: string, path = '/cgi-bin/who'): Promise<string> {
  const flags = ['--resolve', `${host}:443:10.99.0.1`, '--cacert', authority.rootPath]
  return (await lab.lab('client', 'curl', '-sS', '-m', '5', ...flags, `https://${host}${path}`)).stdout.trim()
}

async function answers(host: string, text: string, path?: string): Promise<void> {
  await eventually(host, LIMIT_MS, async () => {
    assert.equal(await page(host, path), text)
    return true
  })
}

/** All that the cluster and its nodes have, with the ids of production's tasks and images. */
async function everything(): Promise<readonly string[]> {
  const lists = await Promise.all([
    ...['service', 'secret', 'config', 'stack'].map(kind => ok(kind, 'ls', '--format', `${kind} {{.Name}}`)),
    ok('network', 'ls', '--filter', 'scope=swarm', '--format', 'network {{.Name}}'),
    ok('stack', 'ps', 'shop', '--filter', 'desired-state=running', '--format', 'task {{.ID}}'),
    api('/swarm/images').then(
      images =>
        JSON.stringify(images)
          .match(/"(?:Repository|Digest)":"[^"]*"/g)
          ?.join('\n') ?? 'none',
    ),
    ok('volume', 'status').then(text => text.replace(/ .*/g, '')),
    ...[1, 2].flatMap(host => [
      lab.ok(host, 'volume', 'ls', '--format', `h${host} {{.Name}}`),
      lab.ok(host, 'image', 'ls', '--digests', '--format', `h${host} {{.Repository}} {{.Tag}} {{.Digest}}`),
      readdirSync(join(lab.folder, `h${host}`, 'data/volumes'))
        .filter(name => name.includes('preview'))
        .join('\n'),
    ]),
  ])
  const { Certificates } = await api<IngressStatus>('/shoal/ingress')
  const lines = [...lists.join('\n').split('\n'), ...Certificates.map(({ Host }) => `certificate ${Host}`)]
  // An image without any name is in the builder's cache.
  return lines.filter(line => line !== '' && !line.endsWith('<none> <none> <none>')).sort()
}

async function leavesNothing(): Promise<void> {
  await eventually('all of the preview to go', LIMIT_MS, async () => {
    const isCompared = (line: string): boolean => !hadOutage || !line.startsWith('task ')
    assert.deepEqual((await everything()).filter(isCompared), alone.filter(isCompared))
    return true
  })
  await answers('shop.shop.test', PRODUCTION)
}

/** What a further `up --expires` does, without the deployment. */
async function expireIn(Name: string, Lifetime: number): Promise<number> {
  const body = JSON.stringify({ Of: 'shop', Name, Lifetime })
  return Date.parse((await api<PreviewJson>('/shoal/previews', '--json', body)).ExpiresAt)
}

test("a preview that would get production's values is refused, and leaves nothing", async () => {
  assert.match(await refused('up', '--preview', BRANCH), /does not read app\.env.*create app\.env\.preview/)
  write({ 'app.env.preview': 'MODE=test-mode\n' })
  assert.match(await refused('up', '--preview', BRANCH), /secrets\.key\.file: this is production's secret/)
  assert.match(await refused('up', '--preview', ''), /name of the preview is empty/)
  assert.match(await refused('up', '--expires', '3d'), /add --preview NAME/)
  write({ 'compose.preview.yaml': PREVIEW_FILE, 'key.preview': 'test-key\n', version: 'v2\n' })
  assert.deepEqual(await everything(), alone)
})

test('a preview has its own values, data and image, under the wildcard certificate', async () => {
  const said = await ok('up', '--preview', BRANCH, '--expires', '3d')
  for (const told of [`https://${HOST}`, 'no published ports: web', 'one replica: web', '.env has production'])
    assert.ok(said.includes(told), `${told}\n${said}`)
  await answers(HOST, `v2 test-key test-mode none https://${HOST} feature-login-page`)
  assert.equal(await page(HOST, '/pages/'), 'page')
  assert.match(await ok('stack', 'ls'), new RegExp(`^shop +2 *\\n${STACK} +2 +in 3 days`, 'm'))
  const now = await everything()
  assert.deepEqual(
    alone.filter(line => !now.includes(line)),
    [],
  )
  assert.deepEqual(
    now.filter(line => line.startsWith('certificate') && !alone.includes(line)),
    [],
  )
  await answers('shop.shop.test', PRODUCTION)
})

test('a further up extends it, and replaces nothing', async () => {
  assert.match(await ok('up', '--preview', BRANCH, '--expires', '5d'), /is up to date/)
  assert.match(await ok('stack', 'ls'), /in 5 days/)
})

test('previews and ordinary stacks never overwrite each other', async () => {
  write({ 'plain.yaml': 'version: "3.8"\nservices: {web: {image: busybox, deploy: {replicas: 0}}}\n' })
  const isPreview = /is the preview "feature\/Login_page" of shop/
  assert.match(await refused('stack', 'deploy', '-c', 'plain.yaml', STACK), isPreview)
  assert.match((await lab.docker(1, 'stack', 'deploy', '-c', join(project, 'plain.yaml'), STACK)).stderr, isPreview)
  assert.match(await refused('up', '--preview', 'feature/login-page'), isPreview)
  await ok('stack', 'deploy', '-c', 'plain.yaml', 'shop-admin')
  assert.match(await refused('up', '--preview', 'admin'), /shop-admin exists and is not a preview/)
  assert.match(await ok('stack', 'rm', '--preview', 'admin', 'shop'), /has no preview "admin"/)
  assert.match(await ok('stack', 'rm', 'shop-admin'), /Removing service shop-admin_web/)
})

test("a preview gets no path of production's host name", async () => {
  write({
    'compose.preview.yaml': `${PREVIEW_FILE}services: {web: {x-shoal-http: {host: shop.shop.test, path: /cgi-bin}}}\n`,
  })
  assert.match(await refused('up', '--preview', BRANCH), /shop_web has the host name shop\.shop\.test/)
  write({ 'compose.preview.yaml': PREVIEW_FILE })
})

test('a failing preview is no trouble, while the same failure of another service is', async () => {
  const crash = ['--restart-delay', '100ms', '--entrypoint', 'false']
  await ok('service', 'update', '-d', '--update-order', 'stop-first', ...crash, `${STACK}_web`)
  await eventually(
    'its update to pause',
    LIMIT_MS,
    async () => /paused/.test(await ok('service', 'inspect', `${STACK}_web`)) || undefined,
  )
  await ok('service', 'create', '-d', '--name', 'other', ...crash, 'busybox')
  const troubles = await eventually(
    'the trouble',
    LIMIT_MS,
    async () => /^.*Service other.*$/s.exec((await shoal('status')).stdout)?.[0],
  )
  assert.doesNotMatch(troubles, /feature-login-page/)
  await ok('service', 'rm', 'other')
})

test('stack rm leaves nothing of it on any node, also with a one-off task', async () => {
  const oneOff = shoal('task', 'run', `${STACK}_db`, 'sleep', '900')
  await eventually('the task', LIMIT_MS, async () => /running/i.test(await ok('task', 'ls')) || undefined)
  await ok('stack', 'rm', '--preview', BRANCH, 'shop')
  await oneOff
  await leavesNothing()
})

test('a preview with a certificate of its own expires while the cluster is off', async () => {
  const host = 'shop-shop--7.own.test'
  assert.match(await ok('up', '--preview', '7', '--preview-domain', 'own.test'), /no wildcard certificate covers/)
  await answers(host, `v2 test-key test-mode none https://${host} 7`)
  const endMs = await expireIn('7', 5)
  hadOutage = true
  for (const each of ['1', '2']) await lab.lab('kill', each)
  await eventually('its time', LIMIT_MS, async () => Date.now() > endMs || undefined)
  await lab.start(1)
  await eventually('its removal', LIMIT_MS, async () => !(await ok('stack', 'ls')).includes('shop-7') || undefined)
  // The node with its data comes back when the cluster no longer knows of it.
  await lab.start(2)
  await leavesNothing()
})

test('a folder with only a Dockerfile has previews too', async () => {
  write({ 'lone/Dockerfile': 'FROM busybox\nRUN echo lone >/www/index.html\nEXPOSE 80\nCMD httpd -f -h /www\n' })
  const up = ['up', '-f', 'lone/Dockerfile', '--host', 'lone.shop.test', '--preview', '9']
  await ok(...up)
  await answers('lone--9.preview.shop.test', 'lone', '/')
  await ok('stack', 'rm', 'lone-9')
  await leavesNothing()
})

test('a new leader removes the preview of an earlier one', async () => {
  await ok('up', '--preview', '8')
  await ok('node', 'promote', 'h2')
  const status = async (): Promise<string> => ok('node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}')
  await eventually('a second manager', LIMIT_MS, async () => /h2 Reachable/.test(await status()) || undefined)
  await ok('node', 'demote', 'h1')
  manager = 2
  await eventually('the new leader', LIMIT_MS, async () => /h2 Leader/.test(await status()) || undefined)
  assert.match(await ok('stack', 'ls'), /shop-8 +2 +in 3 days/)
  await expireIn('8', 1)
  await leavesNothing()
})

test('a dry run makes no preview', async () => {
  const { status, stderr } = await shoal('up', '--preview', '10', '--dry-run')
  assert.equal(status, 2, stderr)
  assert.doesNotMatch(await ok('stack', 'ls'), /shop-10/)
})
