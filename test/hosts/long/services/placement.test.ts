/** Where tasks go, and why: on three hosts, by the stock docker CLI. The third one joins late. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

let lab: Lab
before(async () => {
  lab = await Lab.up('shoalplace', 3)
  await lab.form(2, 2)
  await lab.ok(1, 'node', 'update', '--label-add', 'zone=a', '--label-add', 'disk=400G', 'h1')
  await lab.ok(1, 'node', 'update', '--label-add', 'zone=b', '--label-add', 'disk=1T', 'h2')
})
after(async () => {
  await dispose(lab)
})

async function create(name: string, ...options: readonly string[]): Promise<void> {
  const common = ['--name', name, '--stop-grace-period', '1s']
  await lab.ok(1, 'service', 'create', '-d', ...common, ...options, 'busybox', 'sleep', '1000')
}
/** The nodes of a service's tasks once all of them run. */
async function nodesOf(name: string, count: number): Promise<string> {
  const format = '{{.Node}} {{.CurrentState}} {{.Error}}'
  let last = ''
  return eventually(`${name} runs`, 30_000, async () => {
    last = await lab.ok(1, 'service', 'ps', '--no-trunc', '-f', 'desired-state=running', '--format', format, name)
    const running = last.split('\n').filter(line => line.includes(' Running'))
    const nodes = running.map(line => line.split(' ')[0] ?? '')
    return running.length === count ? nodes.sort().join(' ') : undefined
  }).catch((cause: unknown) => {
    throw new Error(`${name}: ${last}`, { cause })
  })
}
async function errorOf(name: string): Promise<string> {
  return eventually(`${name} waits`, 20_000, async () => {
    const text = await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.Error}}', name)
    return text === '' ? undefined : text
  })
}

test('constraints take lists, patterns, sizes and versions, and an invalid one names its part', async () => {
  await create('listed', '--replicas', '2', '--constraint', 'node.labels.zone in (b, c*)')
  await create('sized', '--constraint', 'node.labels.disk >= 500G', '--constraint', 'node.hostname not in (h1)')
  assert.equal(await nodesOf('listed', 2), 'h2 h2')
  assert.equal(await nodesOf('sized', 1), 'h2')
  const refused = await lab.docker(1, 'service', 'create', '-d', '--constraint', 'node.labels.disk >= big', 'busybox')
  assert.equal(refused.status, 1)
  assert.match(refused.stderr, /value 'big' is invalid: >= takes a number/)
  await lab.ok(1, 'service', 'rm', 'listed', 'sized')
})

test('constraints on service.name place services beside and away from each other', async () => {
  const file = join(lab.folder, 'stack.yaml')
  let text = 'version: "3.8"\nservices:\n'
  for (const [name, placement, node] of [
    ['cache', 'constraints: ["node.hostname == h2"]', 'h2'],
    ['web', 'constraints: ["service.name == cache"]', 'h2'],
    ['db', 'constraints: ["service.name != cache"]', 'h1'],
    ['log', 'preferences: [{spread: "service.name == web"}]', 'h2'],
  ] as const) {
    const deploy = `{placement: {${placement}}}`
    text += `  ${name}: {image: busybox, command: sleep 1000, stop_grace_period: 1s, deploy: ${deploy}}\n`
    writeFileSync(file, text)
    await lab.ok(1, 'stack', 'deploy', '--detach=true', '-c', file, 'shop')
    assert.equal(await nodesOf(`shop_${name}`, 1), node, name)
  }
  await create('alone', '--constraint', 'service.name == nobody')
  assert.match(await errorOf('alone'), /service.name == nobody not satisfied on 2 nodes: there is no such service/)
  await lab.ok(1, 'service', 'rm', 'alone')
  await lab.ok(1, 'stack', 'rm', 'shop')
})

test('a start-first update leaves one replica on each node, although one node is busier', async () => {
  await create('busy', '--replicas', '3', '--constraint', 'node.hostname == h1')
  await create('pair', '--replicas', '2', '--update-order', 'start-first', '--update-monitor', '1s')
  assert.equal(await nodesOf('pair', 2), 'h1 h2')
  for (const version of [2, 3]) {
    await lab.ok(1, 'service', 'update', '--quiet', '--env-add', `VERSION=${version}`, 'pair')
    assert.equal(await nodesOf('pair', 2), 'h1 h2')
  }
  await lab.ok(1, 'service', 'rm', 'busy', 'pair')
})

test('a global task that has failed for good fails a wait only while its node should run it', async () => {
  const run = ['--env', 'NODE={{.Node.Hostname}}', 'busybox', 'sh', '-c', '[ $NODE = h1 ] && exec sleep 1000']
  const once = ['--mode', 'global', '--restart-condition', 'none', '--update-monitor', '1s', '--init']
  await lab.ok(1, 'service', 'create', '-d', '--name', 'once', ...once, ...run)
  await errorOf('once')
  const failed = await lab.shoal(1, 'service', 'update', '--label-add', 'try=1', 'once')
  assert.equal(failed.status, 1)
  assert.match(failed.stderr, /it is not restarted until you run shoal service restart once/)
  await lab.ok(1, 'node', 'update', '--availability', 'drain', 'h2')
  const drained = await lab.shoal(1, 'service', 'update', '--label-add', 'try=2', 'once')
  assert.equal(drained.status, 0, drained.stderr)
  await lab.ok(1, 'node', 'update', '--availability', 'active', 'h2')
  await lab.ok(1, 'service', 'rm', 'once')
})

test('shoal task why lists the reasons of a waiting task node by node, on every manager', async () => {
  await create('greedy', '--reserve-memory', '900g', '--constraint', 'node.labels.zone == a')
  assert.match(await errorOf('greedy'), /^"?no suitable node \(insufficient resources on 2 nodes\)"?$/)
  for (const host of [1, 2]) {
    const { status, stdout, stderr } = await lab.shoal(host, 'task', 'why', 'greedy.1')
    assert.equal(status, 0, stderr)
    const [summary = '', , first = '', second = ''] = stdout.split('\n')
    assert.match(summary, /^greedy.1 waits for a node: no suitable node \(insufficient resources on 2 nodes\)$/)
    assert.match(
      [first, second].sort().join('\n'),
      /^h1 +no +memory: 900GiB wanted, [\d.]+GiB free\nh2 +no +memory: .*; node.labels.zone == a: the node has 'b'$/,
    )
  }
  const unknown = await lab.shoal(2, 'task', 'why', 'nothing')
  assert.equal(unknown.status, 1)
  assert.match(unknown.stderr, /nothing/)
  await lab.ok(1, 'service', 'rm', 'greedy')
})

test('shoal.rebalance moves tasks to a node that joins, and no replica is missing', async () => {
  await create('even', '--replicas', '4', '--label', 'shoal.rebalance=2s')
  await create('still', '--replicas', '4')
  assert.equal(await nodesOf('even', 4), 'h1 h1 h2 h2')
  assert.equal(await nodesOf('still', 4), 'h1 h1 h2 h2')
  const token = await lab.ok(1, 'swarm', 'join-token', '-q', 'worker')
  await lab.ok(3, 'swarm', 'join', '--token', token, '--advertise-addr', '10.99.0.3', '10.99.0.1:2377')
  const seen = new Set<string>()
  await eventually('a task came to h3', 45_000, async () => {
    seen.add(await lab.ok(1, 'service', 'ls', '-f', 'name=even', '--format', '{{.Replicas}}'))
    const nodes = await lab.ok(1, 'service', 'ps', '-f', 'desired-state=running', '--format', '{{.Node}}', 'even')
    return nodes.includes('h3') && nodes.split('\n').length === 4 ? true : undefined
  })
  for (const replicas of seen) assert.match(replicas, /^[45]\/4$/)
  const [moved = ''] = (await lab.ok(1, 'service', 'ps', '-f', 'node=h3', '--no-trunc', '-q', 'even')).split('\n')
  const why = await lab.shoal(2, 'task', 'why', moved)
  assert.match(await lab.ok(1, 'inspect', '-f', '{{.Status.Message}}', moved), /^started; rebalanced: h\d has 2 tasks/)
  assert.match(why.stdout, /runs on h3; it was moved there \(rebalanced: h\d has 2 tasks of the service/)
  assert.equal(await nodesOf('still', 4), 'h1 h1 h2 h2')
  // The same for all services, by a label of the swarm.
  const api = new EngineClient(lab.socket(1))
  const { Spec, Version } = await api.get<{ readonly Spec: object; readonly Version: { readonly Index: number } }>(
    '/swarm',
  )
  const update = (value: string): Promise<unknown> =>
    api.post(`/swarm/update?version=${Version.Index}`, { ...Spec, Labels: { 'shoal.rebalance': value } })
  await assert.rejects(update('often'), /label shoal.rebalance=often is invalid/)
  await update('2s')
  await eventually('still moves too', 30_000, async () =>
    (await lab.ok(1, 'service', 'ps', '-q', '-f', 'node=h3', 'still')) === '' ? undefined : true,
  )
  await lab.ok(1, 'service', 'rm', 'even', 'still')
})

test('an update completes although the one that it supersedes has taken the only free node', async () => {
  const options = ['--replicas-max-per-node', '1', '--update-order', 'start-first', '--update-monitor', '5m']
  await create('tight', '--replicas', '2', ...options)
  await nodesOf('tight', 2)
  await lab.ok(1, 'service', 'update', '-d', '--env-add', 'VERSION=2', 'tight')
  await eventually('both replicas have a new task, and an old one is on standby', 30_000, async () => {
    const states = await lab.ok(1, 'service', 'ps', '--format', '{{.CurrentState}}', 'tight')
    return (states.includes('Shutdown') && states.match(/Running/g)?.length === 3) || undefined
  })
  await lab.ok(1, 'service', 'update', '--quiet', '--update-monitor', '1s', '--env-add', 'VERSION=3', 'tight')
  assert.equal(await lab.ok(1, 'service', 'inspect', '--format', '{{.UpdateStatus.State}}', 'tight'), 'completed')
})
