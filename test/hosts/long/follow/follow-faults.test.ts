/** A followed stack on three managers, while things go wrong. The tests build on each other. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { DebianRegistry } from '../../../support/debian-registry.ts'
import { dispose } from '../../../support/dispose.ts'
import type { Repository } from '../../../support/git-server.ts'
import { run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'
import { FollowLab, LIMIT_MS, REGISTRY, sleeperFile, webFile } from './follow/follow-lab.ts'
import { DOCKERFILE } from '../compose/up/developer.ts'

const HOSTS = [1, 2, 3]
const IMAGE = `${REGISTRY}/app`

let world: FollowLab
let shop: Repository
before(async () => {
  world = await FollowLab.up('shoalfollowf', HOSTS.length)
  world.host = 2
  shop = world.server.create('shop')
  const first = shop.push('First', { 'compose.yaml': webFile(8080), Dockerfile: DOCKERFILE, version: 'v0' })
  // Only webhooks, at a manager that does not lead.
  const answer = await world.follow('shop', shop, '--interval', '1h')
  assert.match(answer.WebhookURL, /^https:\/\/10\.99\.0\.\d:7443\//)
  shop.addWebhook(world.lab, { ...answer, WebhookURL: answer.WebhookURL.replace(/0\.\d:/, '0.2:') })
  await world.reaches('shop', 'synced', first)
})
after(() => dispose(world))

async function endsAt(commit: string, version: string): Promise<void> {
  assert.equal((await world.reaches('shop', 'synced', commit)).Deployed?.ID, commit)
  await world.sees(8080, version)
}

test('ten quick pushes end at the last commit, and stale ones are not queued', async () => {
  const commits = Array.from({ length: 10 }, (_, at) => shop.push(`Push ${at + 1}`, { version: `v${at + 1}` }))
  await endsAt(commits.at(-1) ?? '', 'v10')
  const order = (await world.history('shop')).map(id => commits.indexOf(id)).filter(at => at >= 0)
  assert(order.length < 10, String(order))
  assert.deepEqual(
    order,
    order.toSorted((a, b) => b - a),
  )
})

test('a forced push is followed, also backwards', async () => {
  shop.git('reset', '-q', '--hard', 'HEAD~5')
  shop.git('push', '-q', '--force', 'origin', 'HEAD')
  await endsAt(shop.git('rev-parse', 'HEAD'), 'v5')
})

test('a broken file leaves the last good commit, and the status and a trouble say why', async () => {
  const [good, tasks] = [shop.git('rev-parse', 'HEAD'), await world.tasks('shop')]
  const broken = shop.push('Typo', { 'compose.yaml': webFile(8080).replace('init', 'innit'), version: 'v11' })
  const { Deployed, Reason, RetryAt } = await world.reaches('shop', 'failed', broken)
  assert.equal(
    Reason,
    `Commit ${broken.slice(0, 7)} is not deployed. Its files are refused, first at compose.yaml:4:5.`,
  )
  assert.deepEqual([Deployed?.ID, RetryAt, await world.tasks('shop')], [good, undefined, tasks])
  assert.equal((await world.trouble('shop', 'sync-failed')).Cause, Reason)
  assert.match(await world.shoal(1, ['stack', 'sync', '--wait', 'shop']), /innit/)
})

test('a repository that is away is a trouble, and its commit is deployed when it is back', async () => {
  await dispose(world.server)
  const commit = shop.push('Meanwhile', { 'compose.yaml': webFile(8080) })
  assert.match((await world.reaches('shop', 'unreachable')).Reason, /connect/i)
  await world.trouble('shop', 'repository-unreachable')
  await world.sees(8080, 'v5')
  await world.server.resume()
  await endsAt(commit, 'v11')
  await eventually('no trouble is left', LIMIT_MS, async () => (await world.troubles('shop')).length === 0 || undefined)
})

test('a registry that is away is tried again, for an image and for a base image', async () => {
  const options = { address: '127.0.0.1', port: 5000 }
  const registries = async () => Promise.all(HOSTS.map(async host => DebianRegistry.start(world.lab, host, options)))
  const first = await registries()
  await world.lab.ok(1, 'tag', 'busybox', IMAGE)
  await world.lab.ok(1, 'push', IMAGE)
  await world.lab.ok(1, 'rmi', IMAGE)
  await dispose(...first)
  const repository = world.server.create('pulls')
  repository.push('Needs the registry', {
    'pulled/compose.yaml': sleeperFile().replace('busybox', IMAGE),
    'built/Dockerfile': `FROM ${IMAGE}\nCMD ["sleep", "9999"]\n`,
  })
  for (const stack of ['pulled', 'built']) await world.follow(stack, `${repository.https}#main:${stack}`)
  for (const [stack, reason] of [
    ['pulled', /cannot be pulled/],
    ['built', /cannot reach a registry/],
  ] as const) {
    const { Reason, RetryAt } = await world.reaches(stack, 'failed')
    assert.match(Reason, reason)
    assert.notEqual(RetryAt, undefined)
  }
  const again = await registries()
  for (const stack of ['pulled', 'built']) await world.reaches(stack, 'synced')
  for (const stack of ['pulled', 'built']) await world.remove(stack)
  await dispose(...again)
})

test('a leader that is killed in a rollout leaves no process, and the next one ends at the last commit', async () => {
  const leader = Number(
    /h(\d) Leader/.exec(await world.lab.ok(2, 'node', 'ls', '--format', '{{.Hostname}} {{.ManagerStatus}}'))?.[1],
  )
  world.host = leader === 2 ? 3 : 2
  const slow = webFile(8080).replace('monitor: 2s', 'monitor: 30s')
  const during = shop.push('During', { 'compose.yaml': slow, version: 'v12' })
  await eventually('it is rolled out', LIMIT_MS, async () => (await world.history('shop'))[0] === during || undefined)
  const sandboxes = async () => (await run('pgrep', ['-f', `${world.lab.folder}/h${leader}/exec/follow`])).stdout
  assert.notEqual(await sandboxes(), '')
  // Its webhook dies with the leader.
  const last = shop.push('After', { 'compose.yaml': webFile(8080), version: 'v13' })
  await world.lab.lab('kill', String(leader))
  await eventually('its sandbox has ended', LIMIT_MS, async () => (await sandboxes()) === '' || undefined)
  await endsAt(last, 'v13')
})
