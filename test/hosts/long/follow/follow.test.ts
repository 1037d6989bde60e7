/** Stacks that follow real repositories, on one host. The tests of the stack `shop` build on each other. */
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { FollowResponse } from '../../../../src/features/follow/model/json.ts'
import { launchBrowser, Visitor } from '../../../support/browser.ts'
import { dispose } from '../../../support/dispose.ts'
import type { Repository } from '../../../support/git-server.ts'
import { run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { FollowLab, LIMIT_MS, sleeperFile, webFile } from './follow/follow-lab.ts'
import { DOCKERFILE } from '../compose/up/developer.ts'

const PROXY = `  proxy:
    image: busybox
    init: true
    command: [httpd, -f, -h, /www]
    ports: ["8081:80"]
    volumes: ["../site:/www:ro"]
    deploy: { update_config: { monitor: 100ms }, rollback_config: { monitor: 100ms } }
`
const BUSY = `  tick:
    image: busybox
    command: ["true"]
    deploy:
      replicas: 0
      restart_policy: { condition: none }
      labels: { swarm.cronjob.enable: "true", swarm.cronjob.schedule: "@every 10s" }
  scaled:
    image: busybox
    init: true
    command: [sleep, "9999"]
    deploy:
      replicas: 1
      update_config: { monitor: 100ms }
      labels: { swarm.autoscaler: "true", swarm.autoscaler.minimum: "2", swarm.autoscaler.maximum: "3" }
`

let world: FollowLab
let ops: Repository
/** The stack with a schedule and the autoscaler, after its last change. */
let busyBefore: object
before(async () => {
  world = await FollowLab.up('shoalfollow', 1)
  ops = world.server.create('ops')
  ops.push('First version', {
    'shop/compose.yaml': webFile(8080, PROXY),
    'shop/Dockerfile': DOCKERFILE,
    'shop/version': 'v1',
    'site/index.html': 'site 1',
    'busy/compose.yaml': sleeperFile('', BUSY),
  })
})
after(() => dispose(world))

const head = (): string => ops.git('rev-parse', 'HEAD')
const tasksOf = async (service: string): Promise<string> =>
  world.lab.ok(1, 'service', 'ps', '-qf', 'desired-state=running', service)

test('over SSH the host key is pinned, and the stack is built and deployed once the deploy key is added', async t => {
  const said = await world.shoal(0, ['stack', 'follow', '--interval', '1h', 'shop', ` ${ops.ssh}#main:shop/ `])
  t.diagnostic(said)
  assert(said.includes(`ssh-ed25519 ${world.server.fingerprint}`))
  assert.match(await world.shoal(1, ['stack', 'sync', '--wait', 'shop']), /Permission denied.*\n.*deploy key/)
  world.server.allow(/ssh-ed25519 AAAA.*/.exec(said)?.[0] ?? '')
  const synced = await world.shoal(0, ['stack', 'sync', '--wait', 'shop'])
  assert(synced.includes(`shop is at ${head().slice(0, 7)} First version`), synced)
  assert.deepEqual([await world.lab.fetch(1, 8080), await world.lab.fetch(1, 8081)], ['v1', 'site 1'])
  t.diagnostic(await world.shoal(0, ['stack', 'status', 'shop']))
})

test('a webhook deploys a push long before the next poll, and the revision names the commit', async t => {
  const again = ['stack', 'follow', '--format', 'json', '--interval', '1h', 'shop', `${ops.ssh}#main:shop`]
  ops.addWebhook(world.lab, JSON.parse(await world.shoal(0, again)) as FollowResponse)
  const [first, proxy] = [head(), await tasksOf('shop_proxy')]
  const second = ops.push('Say <b>v2</b> \x1b[31m🐟', { 'shop/version': 'v2' })
  const { Deployed } = await world.reaches('shop', 'synced', second)
  assert.deepEqual(Deployed, { ID: second, Subject: 'Say <b>v2</b> 🐟' })
  assert.equal(await world.lab.fetch(1, 8080), 'v2')
  assert.equal(await tasksOf('shop_proxy'), proxy)
  assert.deepEqual(await world.history('shop'), [second, first])
  t.diagnostic(await world.shoal(0, ['stack', 'history', 'shop']))
})

test('over HTTPS a second stack follows the same repository, and its commits leave the first alone', async () => {
  await world.follow('busy', `${ops.https}#main:busy`)
  await world.reaches('busy', 'synced', head())
  const [shop, history] = [await world.tasks('shop'), await world.history('shop')]
  const commit = ops.push('Only for the other', {
    'busy/compose.yaml': sleeperFile('hostname: new', BUSY),
    README: 'x',
  })
  await Promise.all([world.reaches('busy', 'synced', commit), world.reaches('shop', 'synced', commit)])
  assert.equal(await world.lab.ok(1, 'exec', 'busy_app.1', 'hostname'), 'new')
  assert.deepEqual([await world.tasks('shop'), await world.history('shop')], [shop, history])
  busyBefore = { history: await world.history('busy'), tasks: await tasksOf('busy_app') }
})

test('a changed file beside the stack reaches the service that mounts it, and no other', async () => {
  const web = await tasksOf('shop_web')
  await world.reaches('shop', 'synced', ops.push('New site', { 'site/index.html': 'site 2' }))
  assert.deepEqual([await world.lab.fetch(1, 8081), await tasksOf('shop_web')], ['site 2', web])
})

test('drift is shown and is a trouble, and only a sync repairs it', async () => {
  await world.follow('shop', `${ops.https}#main:shop`)
  await world.reaches('shop', 'synced')
  await world.lab.ok(1, 'service', 'scale', '-d', 'shop_proxy=2')
  assert.deepEqual((await world.reaches('shop', 'drifted')).Drift, ['service shop_proxy'])
  assert.match((await world.trouble('shop', 'stack-drifted')).Cause, /service shop_proxy/)
  await world.afterChecks('shop', 2)
  const replicas = async () =>
    world.lab.ok(1, 'service', 'inspect', '-f', '{{.Spec.Mode.Replicated.Replicas}}', 'shop_proxy')
  assert.equal(await replicas(), '2')
  await world.shoal(0, ['stack', 'sync', '--wait', 'shop'])
  assert.deepEqual([await replicas(), (await world.status('shop')).State], ['1', 'synced'])
})

test('a rollback holds until the next commit', async () => {
  const bad = ops.push('A mistake', { 'shop/version': 'v3' })
  await world.reaches('shop', 'synced', bad)
  await world.shoal(0, ['stack', 'rollback', '--detach=false', 'shop'])
  await world.afterChecks('shop', 2)
  const { Deployed, Reason } = await world.reaches('shop', 'held', bad)
  assert.match(Reason, /rollback, which holds until the next commit/)
  assert.deepEqual([Deployed?.Subject, await world.lab.fetch(1, 8080)], ['New site', 'v2'])
  assert.deepEqual(await world.troubles('shop'), [])
  await world.shoal(0, ['service', 'update', '-d', '--label-add', 'by=hand', 'shop_proxy'])
  assert.match((await world.trouble('shop', 'stack-drifted')).Cause, /: service shop_proxy\.$/)
  await world.reaches('shop', 'synced', ops.push('Mended <i>', { 'shop/version': 'v4' }))
  assert.equal(await world.lab.fetch(1, 8080), 'v4')
})

test('a version that crashes is reported as rolled back, with the reason, and is not tried again', async t => {
  const good = head()
  const bad = ops.push('Crashes', { 'shop/version': 'broken' })
  const status = await world.reaches('shop', 'rolled back', bad)
  t.diagnostic(await world.shoal(0, ['stack', 'status', 'shop']))
  assert.match(status.Reason, /The service shop_web did not start. The stack was rolled back to revision \d+/)
  assert.deepEqual([status.Deployed?.ID, status.RetryAt, status.Drift], [good, undefined, []])
  assert.match(status.Output ?? '', /Last log lines:\n {2}broken/)
  assert.equal((await world.trouble('shop', 'sync-failed')).Cause, status.Reason)
  await world.afterChecks('shop', 2)
  assert.deepEqual((await world.history('shop')).slice(0, 3), [good, bad, good])
  assert.equal(await world.lab.fetch(1, 8080), 'v4')
})

test('the dashboard shows the commit and why it is not the last one, and syncs', async () => {
  const browser = await launchBrowser()
  try {
    const link = (await world.lab.lab('dashboard', '1')).stdout.trim()
    await using visitor = await Visitor.open(browser, link)
    await visitor.sees(/shop/)
    await visitor.page.getByRole('link', { name: 'Services' }).first().click()
    await visitor.sees(/rolled back\s+[0-9a-f]{7} Mended <i>[^]*The service shop_web did not start/)
    await visitor.page.getByRole('button', { name: 'Sync busy…' }).click()
    await visitor.page.getByRole('button', { name: 'Sync', exact: true }).click()
    await eventually(
      'the sync has ended',
      LIMIT_MS,
      async () => (await world.status('busy')).Answered === 1 || undefined,
    )
    assert.deepEqual(visitor.faults, [])
  } finally {
    await browser.close()
  }
})

test('a removed stack keeps its keys and says so; unfollow asks, and removes the checkout', async () => {
  assert.match(await world.shoal(0, ['stack', 'rm', 'shop']), /The next commit deploys shop again/)
  assert.match(await world.shoal(1, ['stack', 'unfollow', 'shop']), /deleted for good/)
  await world.shoal(0, ['stack', 'unfollow', 'shop'], 'y\n')
  assert.match(await world.shoal(1, ['stack', 'sync', 'shop']), /the stack shop follows no repository/)
  const checkout = join(world.lab.folder, 'h1/data/follow/shop')
  await eventually('the checkout is gone', LIMIT_MS, async () => !existsSync(checkout) || undefined)
})

test('100 polls with a schedule and the autoscaler at work write no revision and replace no task', async () => {
  await world.afterChecks('busy', Math.max(1, 100 - (await world.status('busy')).Checks))
  assert.match(await world.lab.ok(1, 'service', 'ps', 'busy_tick'), /Complete/)
  assert.equal((await tasksOf('busy_scaled')).split('\n').length, 2)
  assert.deepEqual({ history: await world.history('busy'), tasks: await tasksOf('busy_app') }, busyBefore)
  assert.equal((await world.status('busy')).State, 'synced')
  await world.remove('busy')
})

test('100 polls without a change write nothing, neither to the log of the managers nor to a checkout', async () => {
  const quiet = world.server.create('quiet')
  quiet.push('Once', { 'compose.yaml': sleeperFile().replace('deploy: {', 'deploy: { replicas: 0,') })
  const stacks = ['q1', 'q2', 'q3', 'q4', 'q5']
  for (const stack of stacks) await world.follow(stack, quiet)
  for (const stack of stacks) await world.reaches(stack, 'synced')
  const isLeft = async () => /shop|busy/.test(JSON.stringify([await world.get('/tasks'), await world.get('/networks')]))
  await eventually('the other stacks are gone', LIMIT_MS, async () => !(await isLeft()) || undefined)
  const mark = async (name: string): Promise<number> => {
    await world.lab.dockerWith({ input: 'x' }, 1, 'config', 'create', name, '-')
    return Number(await world.lab.ok(1, 'config', 'inspect', '-f', '{{.Version.Index}}', name))
  }
  const files = async () =>
    (await run('find', [join(world.lab.folder, 'h1/data/follow'), '-printf', '%p %C@\n'])).stdout
  await world.afterChecks('q1', 8)
  const [index, written] = [await mark('before'), await files()]
  await Promise.all(stacks.map(async stack => world.afterChecks(stack, 20)))
  assert.equal(await mark('after'), index + 1)
  assert.equal(await files(), written)
})

test('a stack that is removed during its first deployment stays removed', async () => {
  const slow = world.server.create('slow')
  slow.push('Never healthy', { 'compose.yaml': sleeperFile('healthcheck: { test: "false", start_period: 1h }') })
  await world.follow('slow', slow)
  const services = async (): Promise<string> => world.lab.ok(1, 'service', 'ls', '-qf', 'name=slow_')
  await eventually('its service exists', LIMIT_MS, async () => (await services()) || undefined)
  await world.shoal(0, ['stack', 'rm', 'slow'])
  assert.doesNotMatch((await world.reaches('slow', 'failed')).Remedy, /It is tried again/)
  // A first retry would come after ten seconds.
  await world.afterChecks('slow', 15)
  assert.deepEqual([(await world.status('slow')).State, await services()], ['failed', ''])
})
