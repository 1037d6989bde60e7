/** Nodes take layers from each other, and the registry still decides who gets an image. */
import assert from 'node:assert/strict'
import { readdirSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, afterEach, before, test } from 'node:test'
import { AppRegistry } from '../../support/app-registry.ts'
import { dispose } from '../../support/dispose.ts'
import { Lab } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'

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

async function drop(host: number, hook: 'input' | 'output', port: number): Promise<void> {
  const chain = `add table inet t; add chain inet t c { type filter hook ${hook} priority 0; }`
  const { status } = await lab.lab('exec', String(host), 'nft', `${chain}; add rule inet t c tcp dport ${port} drop`)
  assert.equal(status, 0)
}

async function dropNothing(host: number): Promise<void> {
  assert.equal((await lab.lab('exec', String(host), 'nft', 'delete table inet t')).status, 0)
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

test('an update has its image on all nodes before it stops a task', async () => {
  await start('web', await publish('web1'), 3, '--mode', 'global', '--update-monitor', '1ms')
  const [image, before, since] = [await publish('web2'), registry.sent().blobBytes, String(Date.now() / 1000)]
  // One node cannot reach the registry for a while.
  await drop(3, 'output', 5000)
  await lab.ok(1, 'service', 'update', '-d', '--with-registry-auth', '--image', image, 'web')
  const pinned = await lab.ok(1, 'service', 'inspect', '-f', '{{.Spec.TaskTemplate.ContainerSpec.Image}}', 'web')
  for (const host of [1, 2]) await eventually('the image is there', WAIT_MS, () => lab.ok(host, 'inspect', pinned))
  const message = (): Promise<string> => lab.ok(1, 'service', 'inspect', '-f', '{{.UpdateStatus.Message}}', 'web')
  assert.equal(await message(), 'update waits for its nodes to fetch the image')
  await dropNothing(3)
  await eventually('it completes', WAIT_MS, async () => (await message()) === 'update completed' || undefined)
  const times = async (event: string): Promise<readonly number[]> => {
    const range = ['--since', since, '--until', String(Date.now() / 1000), '--filter', `event=${event}`]
    const all = await Promise.all(HOSTS.map(host => lab.ok(host, 'events', ...range, '--format', '{{.TimeNano}}')))
    return all.map(lines => Number.parseInt(lines))
  }
  assert.ok(Math.max(...(await times('pull'))) < Math.min(...(await times('die'))))
  assert.equal(Math.floor((registry.sent().blobBytes - before) / LAYER_BYTES), 1)
})

test('the only task of a service is replaced on the node that has fetched the image', async () => {
  await start('single', await publish('single1'), 1, ...on(3))
  await start('other', await publish('other'), 1, ...on(3))
  const image = await publish('single2')
  const free = ['--constraint-rm', 'node.hostname==h3', '--update-monitor', '1ms']
  await lab.ok(1, 'service', 'update', '-d', '--with-registry-auth', ...free, '--image', image, 'single')
  const node = await eventually('it is replaced', WAIT_MS, async () =>
    /^(\S+) \S+single2\S+ Running/m.exec(await tasks('single', '{{.Node}} {{.Image}} {{.CurrentState}}'))?.at(1),
  )
  assert.equal(node, 'h3')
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

test('a neighbour behind a firewall is passed over', async () => {
  const image = await publish('blocked')
  await start('inside', image, 1, ...on(2))
  await drop(2, 'input', 7946)
  assert.equal(await start('outside', image, 1, ...on(3)), 1)
  assert.match(lab.log(3), /it does not answer.*another node did not deliver/)
  await dropNothing(2)
})

test('with swarm-share-layers off a node neither takes nor serves', async () => {
  await lab.lab('stop', '3')
  await lab.start(3, ...AppRegistry.flags(1), '--swarm-share-layers=false')
  const image = await publish('alone')
  assert.equal(await start('seed', image, 1, ...on(2)), 1)
  assert.equal(await start('alone', image, 1, ...on(3)), 1)
  assert.doesNotMatch((await lab.lab('exec', '3', 'ss', '-Hltn')).stdout, /:7946 /)
})
