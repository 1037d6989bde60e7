/** An update fetches its image on all nodes while the old tasks serve. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { AppRegistry } from '../../../support/app-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const HOSTS = [1, 2, 3]
const LAYER_BYTES = 2 ** 20
/** Takes two minutes on the slow link. */
const LARGE_BYTES = 24 * 2 ** 20
/** Far below the five minutes after which an update goes on anyway. */
const WAIT_MS = 90_000
const QUICK = ['--init', '--with-registry-auth', '--update-monitor', '1ms', '--rollback-monitor', '1ms']
/** The third host downloads from the registry, where the tests can slow it down. */
const ALONE = '--swarm-share-layers=false'
let lab: Lab
let registry: AppRegistry

const publish = (tag: string, bytes = LAYER_BYTES): Promise<string> =>
  registry.publish(tag, bytes, { isCompressed: true })
const containers = (): Promise<readonly string[]> =>
  Promise.all(HOSTS.map(host => lab.ok(host, 'ps', '-q', '-f', 'name=web')))

/** Repeated, since the managers may write the status between the client's read and its write. */
async function update(service: string, ...flags: readonly string[]): Promise<void> {
  await eventually('the update is accepted', WAIT_MS, () => lab.ok(1, 'service', 'update', '-d', ...flags, service))
}

async function untilSays(service: string, message: RegExp): Promise<void> {
  await eventually(`the status is ${message}`, WAIT_MS, async () => {
    assert.match(await lab.ok(1, 'service', 'inspect', '-f', '{{.UpdateStatus.Message}}', service), message)
    return true
  })
}

/** @returns the nodes of the tasks */
async function untilRuns(service: string, tag: string, count = HOSTS.length): Promise<readonly string[]> {
  return eventually(`${service} runs ${tag}`, WAIT_MS, async () => {
    const tasks = await lab.ok(1, 'service', 'ps', '--format', '{{.Node}} {{.Image}} {{.CurrentState}}', service)
    const nodes = tasks.match(new RegExp(`^\\S+(?= \\S+:${tag} Running)`, 'gm')) ?? []
    assert.equal(nodes.length, count, tasks)
    return nodes
  })
}

async function shell(host: number, script: string): Promise<void> {
  const { status, stderr } = await lab.lab('exec', String(host), 'sh', '-ec', script)
  assert.equal(status, 0, stderr)
}

/** Drops the registry's packets for the third host. */
async function dropping(condition: string): Promise<AsyncDisposable> {
  const chain = 'add table inet t; add chain inet t c { type filter hook input priority 0; }'
  await shell(3, `nft '${chain}; add rule inet t c tcp sport 5000 ${condition} drop'`)
  return { [Symbol.asyncDispose]: () => shell(3, 'nft delete table inet t') }
}

const slowLink = (): Promise<AsyncDisposable> => dropping('meta length > 1400 limit rate over 200 kbytes/second')

before(async () => {
  const flags = AppRegistry.flags(1)
  lab = await Lab.up('shoalearly', 2, { idleHosts: 1, images: false, flags })
  await lab.start(3, ...flags, ALONE)
  await lab.form(HOSTS.length, 1)
  registry = await AppRegistry.start(lab, 1, { isPrivate: true })
  await lab.ok(1, 'login', '-u', 'user', '-p', 'secret', '10.99.0.1:5000')
  await lab.ok(1, 'service', 'create', '-d', ...QUICK, '--name', 'web', '--mode', 'global', await publish('first'))
  await untilRuns('web', 'first')
})
after(async () => {
  await dispose(registry)
  await dispose(lab)
})

test('no task stops while a node downloads, also under a new leader', async () => {
  const old = await containers()
  {
    await using _slow = await slowLink()
    await update('web', '--image', await publish('large', LARGE_BYTES))
    await untilSays('web', /^update waits for h3 to fetch the image$/)
    process.kill(lab.pid(1, 'manager'), 'SIGKILL')
    // Its tasks show that the new leader decides, and that all nodes have found it.
    const witness = ['--name', 'witness', '--mode', 'global', '10.99.0.1:5000/app:first']
    await eventually('a manager leads', WAIT_MS, () => lab.ok(1, 'node', 'update', '--label-add', 'seen', 'h1'))
    await lab.ok(1, 'service', 'create', '-d', ...QUICK, ...witness)
    await untilRuns('witness', 'first')
    await lab.ok(1, 'service', 'rm', 'witness')
    await untilSays('web', /^update waits for h3/)
    assert.deepEqual(await containers(), old)
  }
  await untilRuns('web', 'large')
})

test('a rollback during the fetch stops no task, and a second update does not wait for the first', async () => {
  const [old, image] = [await containers(), await publish('unwanted', LARGE_BYTES)]
  await lab.importBusybox(HOSTS)
  await using _slow = await slowLink()
  await update('web', '--image', image)
  await untilSays('web', /^update waits for h3/)
  await update('web', '--rollback')
  await untilSays('web', /^rollback completed/)
  await update('web', '--image', image)
  await untilSays('web', /^update waits for h3/)
  assert.deepEqual(await containers(), old)
  // An image that no registry has.
  await update('web', '--no-resolve-image', '--image', 'busybox:latest', '--args', 'sleep 3600')
  await untilRuns('web', 'latest')
})

test('a mistyped image pauses the update and stops no task', async () => {
  const old = await containers()
  await update('web', '--image', '10.99.0.1:5000/app:typo')
  await untilSays('web', /^update paused due to failure/)
  assert.match(await lab.ok(1, 'service', 'ps', '--no-trunc', 'web'), /No such image: \S+:typo \(.*not found/)
  await update('web', '--rollback')
  await untilSays('web', /^rollback completed/)
  assert.deepEqual(await containers(), old)
})

test('a node that gets no answer from the registry does not hold the others', async () => {
  await using _cut = await dropping('')
  await update('web', '--update-parallelism', '0', '--image', await publish('cut'))
  assert.deepEqual((await untilRuns('web', 'cut', 2)).toSorted(), ['h1', 'h2'])
  await lab.ok(1, 'service', 'rm', 'web')
})

test('the only task of a service is replaced on the node that has fetched the image', async () => {
  const [image, place] = [await publish('one'), 'node.hostname==h2']
  // The second service makes that node the busiest.
  for (const name of ['single', 'other']) {
    await lab.ok(1, 'service', 'create', '-d', ...QUICK, '--name', name, '--constraint', place, image)
    await untilRuns(name, 'one', 1)
  }
  await update('single', '--constraint-rm', place, '--image', await publish('two'))
  assert.deepEqual(await untilRuns('single', 'two', 1), ['h2'])
})

test('a task with a volume serves until its new image is published', async () => {
  const mount = ['--mount', 'source=data,target=/db', '--restart-delay', '1s']
  await lab.ok(1, 'service', 'create', '-d', ...QUICK, '--name', 'db', ...mount, await publish('early'))
  const nodes = await untilRuns('db', 'early', 1)
  await update('db', '--image', '10.99.0.1:5000/app:late')
  await untilSays('db', /^update paused due to failure/)
  assert.match(await lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', 'db'), /:early .* Running +Running/)
  await publish('late')
  assert.equal((await lab.shoal(1, 'service', 'resume', 'db')).status, 0)
  assert.deepEqual(await untilRuns('db', 'late', 1), nodes)
  await untilRuns('db', 'early', 0)
})

test('a prune does not fail a new task that waits for the old one to stop', async () => {
  const slow = ['--constraint', 'node.hostname==h1', '--stop-signal', 'CONT', '--stop-grace-period', '5s']
  await lab.ok(1, 'service', 'create', '-d', ...QUICK, '--name', 'slow', ...slow, await publish('before'))
  await untilRuns('slow', 'before', 1)
  await update('slow', '--image', await publish('after'))
  const waiting = (): Promise<string> => lab.ok(1, 'ps', '-aq', '-f', 'name=slow', '-f', 'status=created')
  const id = await eventually('the new task is ready', WAIT_MS, async () => (await waiting()) || undefined)
  assert.match(await lab.ok(1, 'system', 'prune', '-af'), new RegExp(id))
  await untilSays('slow', /^update completed/)
})

test('scaling up and down during a failed update keeps the serving task', async () => {
  await lab.ok(1, 'service', 'create', '-d', ...QUICK, '--name', 'scaled', await publish('kept'))
  await untilRuns('scaled', 'kept', 1)
  await update('scaled', '--image', '10.99.0.1:5000/app:typo')
  await untilSays('scaled', /^update paused due to failure/)
  const tasks = (): Promise<string> => lab.ok(1, 'service', 'ps', 'scaled')
  await update('scaled', '--replicas', '2')
  await untilRuns('scaled', 'kept', 2)
  await update('scaled', '--replicas', '1')
  await eventually(
    'it is removed',
    WAIT_MS,
    async () => new Set((await tasks()).match(/scaled\.\d/g)).size === 1 || undefined,
  )
  assert.match(await tasks(), /:kept .* Running +Running/)
})

test('a resume takes an image that was published late, also without restarts', async () => {
  const flags = [...QUICK, '--name', 'once', '--restart-condition', 'none']
  await lab.ok(1, 'service', 'create', '-d', ...flags, await publish('old'))
  await untilRuns('once', 'old', 1)
  await update('once', '--image', '10.99.0.1:5000/app:new')
  await untilSays('once', /^update paused due to failure/)
  await publish('new')
  assert.equal((await lab.shoal(1, 'service', 'resume', 'once')).status, 0)
  await untilRuns('once', 'new', 1)
})
