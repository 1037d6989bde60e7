/** Nodes take layers from each other, and the registry still decides who gets an image. */
import assert from 'node:assert/strict'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { AppRegistry } from '../../../support/app-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const LAYER_BYTES = 4 * 2 ** 20
const WAIT_MS = 60_000
let lab: Lab
let registry: AppRegistry

const publish = (tag: string): Promise<string> => registry.publish(tag, LAYER_BYTES, { isCompressed: true })
const on = (host: number): readonly string[] => ['--constraint', `node.hostname==h${host}`]
const tasks = (name: string, format: string): Promise<string> =>
  lab.ok(1, 'service', 'ps', '--no-trunc', '--format', format, name)

/** Starts a service with the login. @returns how often the registry has sent the version's own layer for it */
async function start(name: string, image: string, count: number, ...flags: readonly string[]): Promise<number> {
  const before = registry.sent().blobBytes
  await lab.ok(1, 'service', 'create', '-d', '--init', '--with-registry-auth', '--name', name, ...flags, image)
  const states = await eventually(`${name} runs`, WAIT_MS, async () => {
    const states = await tasks(name, '{{.CurrentState}}')
    return states.match(/^Running/gm)?.length === count ? states : undefined
  })
  assert.equal(states.split('\n').length, count, 'no task has failed')
  return Math.floor((registry.sent().blobBytes - before) / LAYER_BYTES)
}

async function removeServices(): Promise<void> {
  const ids = await lab.ok(1, 'service', 'ls', '-q')
  if (ids !== '') await lab.ok(1, 'service', 'rm', ...ids.split('\n'))
}

before(async () => {
  lab = await Lab.up('shoallayers', HOSTS.length, { images: false, flags: AppRegistry.flags(1) })
  await lab.form(HOSTS.length, 1)
  registry = await AppRegistry.start(lab, 1, { isPrivate: true })
  await lab.ok(1, 'login', '-u', 'user', '-p', 'secret', '10.99.0.1:5000')
})
afterEach(removeServices)
after(async () => {
  await dispose(registry)
  await dispose(lab)
})

test('the registry sends an image once for all nodes', async () => {
  await start('all', await publish('all'), 3, '--mode', 'global')
  // The client has read the manifest too, to pin the image.
  assert.deepEqual(registry.sent().manifests, 2)
  const { blobBytes } = registry.sent()
  assert.ok(blobBytes >= registry.sizeOf('all') && blobBytes < registry.sizeOf('all') * 1.01, String(blobBytes))
})

test('a service without the login does not get a private image from a neighbour', async () => {
  const image = await publish('private')
  assert.equal(await start('owner', image, 1, ...on(2)), 1)
  const pinned = await tasks('owner', '{{.Image}}')
  assert.match(pinned, /@sha256:/)
  await lab.ok(1, 'service', 'create', '-d', '--name', 'stranger', '--no-resolve-image', ...on(3), pinned)
  await eventually('the task is rejected', WAIT_MS, async () =>
    /No such image/.test(await tasks('stranger', '{{.Error}}')) ? true : undefined,
  )
  await lab.ok(1, 'service', 'rm', 'stranger')
  assert.notEqual((await lab.docker(3, 'image', 'inspect', pinned)).status, 0)
  assert.equal(await start('friend', image, 1, ...on(3)), 0)
})

test('a layer that is damaged on the neighbour comes from the registry', async () => {
  const image = await publish('damaged')
  await start('first', image, 1, ...on(2))
  const folder = join(lab.folder, 'h2/data/layers/blobs')
  const [newest = ''] = readdirSync(folder)
    .map(name => join(folder, name))
    .sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)
  writeFileSync(newest, Buffer.alloc(statSync(newest).size, 1))
  assert.equal(await start('second', image, 1, ...on(3)), 1)
  assert.match(lab.log(3), /repeated with the registry/)
  // The leader has dropped the damaged copy.
  assert.equal(await start('third', image, 1, ...on(1)), 0)
})

test('a layer that the neighbour has removed comes from the registry', async () => {
  const image = await publish('pruned')
  await start('before', image, 1, ...on(2))
  const pinned = await tasks('before', '{{.Image}}')
  await removeServices()
  await eventually('the image is removed', WAIT_MS, () => lab.ok(2, 'rmi', pinned))
  assert.equal(await start('after', image, 1, ...on(3)), 1)
})

test('without its registry, a drained service gets its image from the old node, and no other does', async t => {
  t.after(() => Promise.all([registry.resume(), lab.ok(1, 'node', 'update', '--availability', 'active', 'h2')]))
  await start('moving', await publish('moving'), 1, ...on(2))
  const pinned = await tasks('moving', '{{.Image}}')
  await registry.stop()
  // Offers of the pull are lost with the daemon.
  await lab.lab('stop', '2')
  await lab.start(2, ...AppRegistry.flags(1))
  await lab.ok(1, 'service', 'create', '-d', '--name', 'thief', '--no-resolve-image', ...on(1), pinned)
  await lab.ok(
    1,
    'service',
    'update',
    '-d',
    '--constraint-rm',
    'node.hostname==h2',
    '--constraint-add',
    'node.role==worker',
    'moving',
  )
  await lab.ok(1, 'node', 'update', '--availability', 'drain', 'h2')
  await eventually(
    'it runs on h3',
    WAIT_MS,
    async () => /h3 Running/.exec(await tasks('moving', '{{.Node}} {{.CurrentState}}'))?.[0],
  )
  assert.equal(await lab.ok(1, 'exec', 'moving.1', 'cat', '/www/index.html'), 'moving')
  await eventually(
    'the other is rejected',
    WAIT_MS,
    async () => /No such image/.exec(await tasks('thief', '{{.Error}}'))?.[0],
  )
  assert.notEqual((await lab.docker(1, 'image', 'inspect', pinned)).status, 0)
})

test('a neighbour behind a firewall is passed over', async () => {
  const image = await publish('blocked')
  await start('inside', image, 1, ...on(2))
  const rule = 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c'
  assert.equal((await lab.lab('exec', '2', 'nft', `${rule} tcp dport 7946 drop`)).status, 0)
  assert.equal(await start('outside', image, 1, ...on(3)), 1)
  assert.match(lab.log(3), /it does not answer.*another node did not deliver/)
  await lab.lab('exec', '2', 'nft', 'delete table inet t')
})

test('with swarm-share-layers off a node neither takes nor serves', async () => {
  await lab.lab('stop', '3')
  await lab.start(3, ...AppRegistry.flags(1), '--swarm-share-layers=false')
  const image = await publish('alone')
  assert.equal(await start('seed', image, 1, ...on(2)), 1)
  assert.equal(await start('alone', image, 1, ...on(3)), 1)
  assert.doesNotMatch((await lab.lab('exec', '3', 'ss', '-Hltn')).stdout, /:7946 /)
})
