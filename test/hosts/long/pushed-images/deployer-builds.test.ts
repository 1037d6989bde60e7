/** What a deployer's `shoal up` can build and mount, and what it cannot reach by that. */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { after, before, test } from 'node:test'
import { CONTROL_RPC } from '../../../../src/api/generated/buildkit/methods.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import type { BuilderJson } from '../../../../src/api/engine/pushed-image-json.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { SocketClient } from '../../../../src/platform/rpc/socket-client.ts'
import { sha256Digest } from '../../../../src/system/sha256.ts'
import { collect } from '../../../support/collect.ts'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { CURL, Lab, type Output } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { LabGate, type LabDeployer } from './deployer-builds/lab-gate.ts'

/** The third host is no node: it has a registry with a login, and a web server. */
const [MANAGER, WORKER, OUTSIDE] = [1, 2, 3]
const REGISTRY = '10.99.0.3:5000'
const WEB_MAIN = join(import.meta.dirname, 'deployer-builds/web-main.js')
const WAIT_MS = 60_000
const IDLE = { deploy: { replicas: 0 } }
const RUNS = {
  command: 'sleep 600',
  stop_grace_period: '0s',
  deploy: { placement: { constraints: ['node.role==manager'] }, update_config: { monitor: '0s' } },
}
const servers: ChildProcess[] = []
let lab: Lab
let registry: DebianRegistry
let gate: LabGate
/** Has a login at the registry. */
let member: LabDeployer
let shop: LabDeployer
let bank: LabDeployer

before(async () => {
  lab = await Lab.up('shoaldeployer', 0, { images: false, idleHosts: 3 })
  gate = new LabGate(lab)
  const settings = { 'insecure-registries': [REGISTRY], builder: { deployerHosts: ['127.0.0.1:8001'] } }
  write({ 'h1.json': JSON.stringify({ ...settings, ...gate.settings }), 'h2.json': JSON.stringify(settings) })
  await Promise.all([MANAGER, WORKER].map(host => lab.start(host, '--config-file', pathOf(`h${host}.json`))))
  await Promise.all([lab.form(2, 1), lab.importBusybox([MANAGER]), ...[MANAGER, WORKER, OUTSIDE].map(serveWeb)])
  registry = await DebianRegistry.start(lab, OUTSIDE, { address: '10.99.0.3', port: 5000, auth: true })
  assert.equal(
    (await lab.shoal(MANAGER, 'machine', 'push', '--to', `unix://${lab.socket(MANAGER)}`, 'busybox')).status,
    0,
  )
  ;[shop, member, bank] = await Promise.all([
    gate.deployer('shop', 'shop*'),
    gate.deployer('member', 'shop*', { [REGISTRY]: 'user:secret' }),
    gate.deployer('bank', 'bank'),
  ])
  write({ 'bank/books/ledger': 'of the bank' })
  const volumes = ['./books:/books:ro']
  await up(bank, 'bank', { web: { ...RUNS, volumes, build: inline('FROM busybox', 'RUN echo of the bank >/ledger') } })
})
after(async () => {
  for (const server of servers) server.kill()
  gate[Symbol.dispose]()
  await dispose(registry)
  await dispose(lab)
})

const pathOf = (name: string): string => join(lab.folder, 'user', name)
const inline = (...lines: readonly string[]) => ({ dockerfile_inline: lines.join('\n') })
const imageOf = (service: string): Promise<string> =>
  lab.ok(MANAGER, 'service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', service)
const tagsOn = (host: number): Promise<string> =>
  lab.ok(host, 'images', '-f', 'dangling=false', '--format', '{{.Repository}}:{{.Tag}} {{.ID}}')
const builders = (): Promise<readonly BuilderJson[]> => shop.api.get('/swarm/builders')

function write(files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(pathOf(name)), { recursive: true })
    writeFileSync(pathOf(name), text)
  }
}

async function serveWeb(host: number): Promise<void> {
  const env = { ...process.env, LAB: lab.name }
  servers.push(spawn('bash', [lab.script, 'exec', String(host), process.execPath, WEB_MAIN], { env, stdio: 'ignore' }))
  await eventually('the web server answers', WAIT_MS, () => lab.fetch(host, 8001))
}

function tryUp(
  who: LabDeployer,
  stack: string,
  services: object,
  flags: readonly string[] = [],
  more = {},
): Promise<Output> {
  write({ [`${stack}/compose.yaml`]: JSON.stringify({ services, ...more }) })
  return who.shoal('up', '-f', pathOf(`${stack}/compose.yaml`), ...flags)
}

async function up(...given: Parameters<typeof tryUp>): Promise<string> {
  const { status, stdout, stderr } = await tryUp(...given)
  assert.equal(status, 0, stderr)
  return stdout + stderr
}

/** Each in a stack of its own, two at a time. */
async function assertRefused(cases: readonly (readonly [build: object, said: RegExp])[]): Promise<void> {
  const waiting = [...cases.entries()]
  const work = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [at, [build, said]] = next
      const { status, stderr } = await tryUp(shop, `shop-${at}`, { web: { ...IDLE, build } })
      assert.match(stderr, said, `${JSON.stringify(build)}: ${stderr}`)
      assert.equal(status, 1)
    }
  }
  await Promise.all([work(), work()])
}

async function read(service: string, ...paths: readonly string[]): Promise<string> {
  return lab.ok(MANAGER, 'exec', await lab.ok(MANAGER, 'ps', '-lq', '-f', `name=${service}`), 'cat', ...paths)
}

/** Of an image and its top layer. */
async function digestsOf(host: number, image: string): Promise<{ readonly id: string; readonly layer: string }> {
  const [found] = JSON.parse(await lab.ok(host, 'image', 'inspect', image)) as {
    Id: string
    RootFS: { Layers: string[] }
  }[]
  return { id: found?.Id ?? '', layer: found?.RootFS.Layers.at(-1) ?? '' }
}

test('a deployer builds and mounts, and its images take no name from other stacks', async () => {
  write({ 'shop/pages/index': 'page\n', 'shop/more/file': 'more\n' })
  const volumes = ['./pages:/pages:ro', { type: 'image', source: 'a.invalid/team/tools:1', target: '/tools' }]
  const steps = inline('FROM busybox', 'COPY --from=more file /')
  const services = {
    base: { ...IDLE, image: 'busybox', build: inline('FROM busybox', 'RUN echo base >/base') },
    tools: { ...IDLE, image: 'a.invalid/team/tools:1', build: inline('FROM busybox', 'RUN echo tools >/tool') },
    web: { ...RUNS, volumes, build: { ...steps, additional_contexts: { more: './more' } } },
  }
  const tags = await tagsOn(MANAGER)
  await up(shop, 'shop', services)
  assert.equal(await read('shop_web', '/base', '/file', '/pages/index', '/tools/tool'), 'base\nmore\npage\ntools')
  assert.match(await imageOf('shop_base'), /^shop__busybox:latest@sha256:/)
  const listed = await shop.api.get('/swarm/images')
  assert.deepEqual(
    listed
      .filter(({ Repository }) => !Repository.startsWith('shop_'))
      .map(({ Repository, Stack, Superseded }) => [Repository, Stack, Superseded]),
    [['busybox', undefined, false]],
  )
  const named = (list: string) => list.split('\n').filter(line => !line.includes('<none>'))
  assert.deepEqual(named(await tagsOn(MANAGER)), named(tags))
  const image = await imageOf('shop_web')
  await up(shop, 'shop', services)
  assert.equal(await imageOf('shop_web'), image)
})

test('a deployer builds for a preview, and with stack deploy --build', async () => {
  const services = {
    web: { ...RUNS, image: 'site', volumes: ['./pages:/pages:ro'], build: inline('FROM busybox', 'RUN echo 1 >/a') },
  }
  write({ 'shop_eu/pages/index': 'page' })
  await up(shop, 'shop_eu', services, ['--preview', 'pr-1'])
  assert.equal(await read('shop_eu-pr-1_web', '/a', '/pages/index'), '1\npage')
  const { status, stderr } = await shop.shoal(
    'stack',
    'deploy',
    '-d',
    '--build',
    '-c',
    pathOf('shop_eu/compose.yaml'),
    'shop2',
  )
  assert.equal(status, 0, stderr)
  assert.match(await imageOf('shop2_web'), /^shop2__site:latest@/)
})

test('privileges, names on the builder, caches elsewhere and repositories are refused with a remedy', async () => {
  const plain = inline('FROM busybox', 'RUN true')
  await assertRefused([
    [{ ...plain, network: 'host' }, /may not use the host's network; remove build.network/],
    [{ ...plain, network: 'bridge' }, /needs the classic builder, which a deployer may not use/],
    [{ ...plain, privileged: true }, /may not use entitlements; remove/],
    [{ ...plain, tags: ['busybox'] }, /may not use names on the builder.*remove build.tags/],
    [{ ...plain, cache_from: ['bank_web'] }, /may not use build.cache_from/],
    [{ ...plain, cache_to: [`type=registry,ref=${REGISTRY}/cache`] }, /may not use build.cache_from or build.cache_to/],
    [{ context: 'http://10.99.0.3:8000/site.git' }, /may not use a URL or a repository as its context/],
    [inline('FROM busybox', 'RUN --network=host true'), /may not use RUN --network=host/],
    [inline('FROM busybox', 'RUN --security=insecure true'), /may not use RUN --security=insecure/],
    [inline('FROM busybox', 'RUN --device=a.io/gpu true'), /may not use RUN --device/],
    [inline('FROM busybox', 'ADD git@10.99.0.3:site.git /'), /may not use ADD of a git repository; check it out/],
    [inline('# syntax=a.invalid/frontend', 'FROM busybox'), /the frontend a.invalid\/frontend .* is not supported/],
    [inline('FROM busybox', `ADD file://${pathOf('h1.json')} /`), /not found/],
  ])
})

test("other stacks' images, and those of the builder, are no bases and no sources", async () => {
  const pinned = await imageOf('bank_web')
  const { id } = await digestsOf(MANAGER, pinned)
  await lab.ok(MANAGER, 'tag', id, `${REGISTRY}/private`)
  await lab.ok(MANAGER, 'login', '-u', 'user', '-p', 'secret', REGISTRY)
  const [digest] = /sha256:\w+/.exec(await lab.ok(MANAGER, 'push', `${REGISTRY}/private`)) ?? []
  const ofBank = /belongs to another stack than shop-\d/
  await assertRefused([
    [inline('FROM bank_web'), ofBank],
    [inline('FROM scratch', `COPY --from=${pinned} /ledger /`), ofBank],
    [inline('FROM busybox', 'RUN --mount=from=bank_books,target=/books ls /books'), ofBank],
    [{ ...inline('FROM base'), additional_contexts: { base: 'docker-image://bank_web' } }, ofBank],
    [inline(`FROM ${id}`), /may not use the id of an image/],
    [inline(`FROM ${REGISTRY}/private`), /no basic auth credentials/],
    [inline(`FROM ${REGISTRY}/private@${digest}`), /no basic auth credentials/],
  ])
})

test('with its own login a deployer pulls and pushes, and moves no name of the builder', async () => {
  await lab.ok(MANAGER, 'tag', 'busybox', `${REGISTRY}/base`)
  await lab.ok(MANAGER, 'push', `${REGISTRY}/base`)
  const { id } = await digestsOf(MANAGER, await imageOf('bank_web'))
  await lab.ok(MANAGER, 'tag', id, `${REGISTRY}/base`)
  const web = { ...RUNS, image: `${REGISTRY}/web`, build: inline(`FROM ${REGISTRY}/base`, 'RUN ls / >/list') }
  await up(member, 'shop3', { web }, ['--pull', '--push'])
  assert.doesNotMatch(await read('shop3_web', '/list'), /ledger/)
  assert.equal((await digestsOf(MANAGER, `${REGISTRY}/base`)).id, id)
  assert.equal((await registry.layers('web', 'latest')).length > 0, true)
})

test('a base image must bring the layers that its configuration names', async () => {
  const send = async (path: string, type: string, ...flags: readonly string[]): Promise<string> => {
    const url = path.startsWith('http') ? path : `http://${REGISTRY}/v2/base/${path}`
    const output = await lab.lab('client', ...CURL, '-u', 'user:secret', '-H', `content-type: ${type}`, ...flags, url)
    assert.equal(output.status, 0, output.stderr)
    return output.stdout
  }
  const { layer } = await digestsOf(MANAGER, await imageOf('bank_web'))
  const text = JSON.stringify({ os: 'linux', rootfs: { type: 'layers', diff_ids: [layer] } })
  const type = 'application/vnd.docker.distribution.manifest.v2+json'
  const manifest = JSON.parse(await send('manifests/latest', type, '-H', `accept: ${type}`)) as { config: object }
  const place = await send('blobs/uploads/', type, '-X', 'POST', '-w', '%header{location}')
  await send(`${place}&digest=${sha256Digest(text)}`, 'application/octet-stream', '-X', 'PUT', '-d', text)
  const config = { ...manifest.config, digest: sha256Digest(text), size: text.length }
  await send('manifests/wrong', type, '-X', 'PUT', '-d', JSON.stringify({ ...manifest, config }))
  const { stderr } = await tryUp(member, 'shop4', { web: { ...IDLE, build: inline(`FROM ${REGISTRY}/base:wrong`) } })
  assert.match(stderr, new RegExp(`a layer has digest sha256:\\w+, not ${layer}`))
})

test('each stack has its own results of steps, cache mounts, downloads and copies of folders', async () => {
  const steps = [
    'FROM busybox',
    'COPY file /',
    'RUN --mount=type=secret,id=s --mount=type=cache,target=/c cat /run/secrets/s >>/c/all && cp /c/all /',
  ]
  const download = `ADD --checksum=${sha256Digest('private')} http://10.99.0.3:8000/private /`
  write({ 'same/file': '', 'bank/s': 'bank', 'shop5/s': 'shop' })
  const secrets = { s: { file: './s' }, 'HTTP_AUTH_TOKEN_10.99.0.3': { file: './s' } }
  const build = { ...inline(...steps), context: '../same', secrets: Object.keys(secrets) }
  const kept = async (): Promise<number> => (await lab.ok(MANAGER, 'system', 'df', '-v')).split('source.local').length
  await up(
    bank,
    'bank',
    { web: { ...RUNS, volumes: ['./books:/books:ro'], build: { ...build, ...inline(...steps, download) } } },
    [],
    { secrets },
  )
  const before = await kept()
  await up(shop, 'shop5', { web: { ...RUNS, build } }, [], { secrets })
  assert.deepEqual(
    [await read('bank_web', '/all', '/private'), await read('shop5_web', '/all')],
    ['bankprivate', 'shop'],
  )
  assert.equal(await kept(), before + 1)
  await assertRefused([[inline('FROM busybox', download), /status 401/]])
})

test("the daemon fetches nothing from the hosts' own addresses, unless an admin lists the server", async () => {
  const add = (url: string) => inline('FROM busybox', `ADD ${url} /page`)
  const task = await lab.ok(MANAGER, 'run', '-d', '--stop-timeout=0', 'busybox', 'httpd', '-f', '-h', '/etc')
  const container = await lab.ok(MANAGER, 'inspect', '-f', '{{.NetworkSettings.Networks.bridge.IPAddress}}', task)
  const closed = /an address of the cluster's own hosts; an admin can add "[^"]+" to builder.deployerHosts/
  const hosts = ['127.0.0.1', 'localhost', '[::ffff:127.0.0.1]', '10.99.0.1', '10.99.0.2']
  await assertRefused([
    ...hosts.map(host => [add(`http://${host}:8000/`), closed] as const),
    [add(`http://${container}/hostname`), closed],
    [add('http://10.99.0.3:8000/to/127.0.0.1:8000'), closed],
    [inline('FROM 127.0.0.1:8000/base'), closed],
  ])
  const pushed = await tryUp(
    shop,
    'shop6',
    { web: { ...IDLE, image: '10.99.0.2:8000/web', build: inline('FROM busybox') } },
    ['--push'],
  )
  assert.match(pushed.stderr, closed)
  await up(shop, 'shop6', { web: { ...RUNS, build: add('http://10.99.0.3:8000/to/127.0.0.1:8001') } })
  assert.equal(await read('shop6_web', '/page'), 'page')
})

test('the builder tells a deployer nothing of other builds, and prunes nothing', async () => {
  const { ID } = (await builders()).find(({ Self }) => Self) ?? {}
  const connect = (path: string, query = {}) => shop.api.hijack(path, { query, isUnversioned: true }, 'h2c')
  await assert.rejects(connect('/grpc'), /needs the role admin/)
  await assert.rejects(connect(`/swarm/builders/${ID}/grpc`), /only for a stack/)
  await assert.rejects(connect(`/swarm/builders/${ID}/session`, { stack: 'bank' }), /no access to the stack bank/)
  using client = new SocketClient(await connect(`/swarm/builders/${ID}/grpc`, { stack: 'shop' }))
  const { diskUsage, prune, listenBuildHistory } = CONTROL_RPC
  const history = streamOf(make('BuildHistoryRequest', { earlyExit: true }))
  const refused = /a deployer's build may not use the method/
  await assert.rejects(client.unary(diskUsage, make('BuildUsageRequest', {})), refused)
  await assert.rejects(collect(client.stream(prune, streamOf(make('PruneBuildsRequest', { all: true })))), refused)
  await assert.rejects(collect(client.stream(listenBuildHistory, history)), refused)
})

test("a digest is no claim to another stack's image or folder", async () => {
  const { ID: Node } = (await builders()).find(({ Self }) => Self) ?? {}
  const { id } = await digestsOf(MANAGER, await imageOf('bank_web'))
  const folder = await lab.ok(
    MANAGER,
    'service',
    'inspect',
    '-f',
    '{{(index .Spec.TaskTemplate.ContainerSpec.Mounts 0).Source}}',
    'bank_web',
  )
  const { layer: Layer } = await digestsOf(MANAGER, folder)
  const store = (who: LabDeployer, Name: string, Stack: string) =>
    who.api.post('/swarm/builds', { Name, Stack, Results: [{ Node, Image: id }] })
  await assert.rejects(store(shop, 'shop_taken', 'shop'), /was not built for shop/)
  await assert.rejects(store(shop, 'bank_web', 'bank'), /no access to the stack bank/)
  for (const name of ['busybox', 'shop_web'])
    await assert.rejects(store(bank, name, 'bank'), /the images of bank are named bank_…/)
  assert.equal(await shop.api.post('/swarm/folders', { Name: 'shop_taken', Stack: 'shop', Layer }), undefined)
  await assert.rejects(shop.api.post('/swarm/blobs/missing', { Digests: [Layer] }), /needs the role admin/)
  await assert.rejects(shop.api.post('/swarm/images', { Name: 'shop_taken', Config: id }), /needs the role admin/)
})

test('a labelled worker builds with the same limits, and then the manager does not', async () => {
  await lab.ok(MANAGER, 'node', 'update', '--label-add', 'shoal.builder=true', 'h2')
  write({ 'shop7/file': 'far' })
  await up(shop, 'shop7', { web: { ...RUNS, build: inline('FROM busybox', 'COPY file /', 'RUN cp /file /copy') } })
  assert.equal(await read('shop7_web', '/copy'), 'far')
  await assertRefused([
    [inline('FROM bank_web'), /belongs to another stack[^]*failed on h2/],
    [inline('FROM busybox', 'RUN --network=host true'), /may not use RUN --network=host[^]*failed on h2/],
    [
      inline('FROM busybox', 'ADD http://10.99.0.1:8000/ /page'),
      /an address of the cluster's own hosts[^]*failed on h2/,
    ],
  ])
  const [worker, manager] = (await builders()).toSorted((a, b) => Number(a.Self) - Number(b.Self))
  const { id: Image } = await digestsOf(MANAGER, await imageOf('shop7_web'))
  const claim = { Name: 'bank_taken', Stack: 'bank', Results: [{ Node: worker?.ID, Image }] }
  await assert.rejects(bank.api.post('/swarm/builds', claim), /was not built for bank/)
  const connecting = shop.api.hijack(`/swarm/builders/${manager?.ID}/grpc`, { query: { stack: 'shop' } }, 'h2c')
  await assert.rejects(connecting, /only on nodes that are up and have the label shoal.builder/)
})
