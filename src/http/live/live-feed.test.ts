import assert from 'node:assert/strict'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { LiveClient } from '../../../test/support/live-client.ts'
import { EngineClient } from '../../../test/support/engine-client.ts'
import { SimulatedCluster } from '../../../test/support/simulated-cluster.ts'
import { until } from '../../../test/support/until.ts'
import type { TaskPlacement } from '../../api/engine/placement-json.ts'
import { PAGES_MAX } from './live-feed.ts'
import type { LoadBackend } from './live-backend.ts'
import { BACKLOG_MAX } from './row-sender.ts'

const folder = mkdtempSync(join(tmpdir(), 'shoal-live-'))
const socketPath = join(folder, 'api.sock')
const api = new EngineClient(socketPath)
const loadSignals: AbortSignal[] = []
const load: LoadBackend = {
  async *followLoad({ latest }, signal) {
    loadSignals.push(signal)
    yield { latest: Object.fromEntries(latest.map(key => [key, [1, 2, 3]])) }
  },
}
let cluster: SimulatedCluster
before(async () => {
  cluster = await SimulatedCluster.start({ socketPath, nodes: 3, services: 2, replicas: 2, backends: { load } })
})
after(async () => {
  await cluster[Symbol.asyncDispose]()
  rmSync(folder, { recursive: true })
})

async function watch(): Promise<LiveClient> {
  const page = await LiveClient.open(socketPath, { watch: true })
  await page.sees(() => page.nodes.size > 0)
  return page
}

test('pages share one watch, which ends with the last of them', async () => {
  assert.equal(cluster.openFeeds, 0)
  {
    using first = await watch()
    using second = await watch()
    assert.deepEqual([first.tasks.size, first.node('node-1')?.manager, cluster.openFeeds], [4, 'leader', 1])
    assert.deepEqual(second.tasks, first.tasks)
    assert.deepEqual(second.texts('service-0'), ['created with busybox:1.36'])
    assert.equal((await api.call('GET', '/_ping')).status, 200)
    assert.equal((await api.get<{ Swarm: { ControlAvailable: boolean } }>('/info')).Swarm.ControlAvailable, true)
  }
  await until(() => cluster.openFeeds === 0)
})

test('load goes to the page that asked, until it asks for none', async () => {
  using other = await LiveClient.open(socketPath)
  using page = await LiveClient.open(socketPath, { load: { latest: ['cluster'], history: [] } })
  assert.deepEqual(await page.sees(() => page.messages[1]), { load: { latest: { cluster: [1, 2, 3] } } })
  page.send({ load: null })
  await until(() => loadSignals[0]?.aborted === true)
  assert.deepEqual(other.messages.flatMap(Object.keys), ['info'])
})

test('an invalid message closes the socket with the reason', async () => {
  for (const [message, code, reason] of [
    ['{', 1008, 'a message must be JSON'],
    ['[]', 1008, 'a message must be a JSON object'],
    [Buffer.from('{}'), 1008, 'messages must be text, not binary'],
    ['{"watch":1}', 1008, 'watch must be true or false'],
    ['{"logs":{"id":1,"tail":1001}}', 1008, 'logs.tail must be a whole number from 0 to 1000'],
    ['{"logs":{"id":1,"tail":0,"tasks":[1]}}', 1008, 'logs.tasks must be a list of at most 200 ids'],
    [
      JSON.stringify({ load: { history: Array(11).fill('cluster') } }),
      1008,
      'load.history must be a list of at most 10',
    ],
    [' '.repeat(200_000), 1009, ''],
  ] as const) {
    using page = await LiveClient.open(socketPath)
    page.socket.send(message)
    const closed = await page.closed
    assert.deepEqual([closed.code, closed.reason.slice(0, reason.length)], [code, reason])
  }
  await assert.rejects(api.get('/shoal/live'), /speaks only WebSocket/)
})

test('a page beyond the limit is closed with the reason', async () => {
  const pages = await Promise.all(Array.from({ length: PAGES_MAX + 1 }, async () => LiveClient.open(socketPath)))
  const closed = await Promise.race(pages.map(async page => page.closed))
  for (const page of pages) page.socket.close()
  await Promise.all(pages.map(async page => page.closed))
  assert.deepEqual(closed, { code: 1013, reason: '64 pages are open; close one of them' })
})

test('a page that stops reading does not delay others, and gets all rows again when it reads on', async () => {
  using slow = await watch()
  using fast = await watch()
  slow.socket.pause()
  for (const letter of 'abcde') {
    const labels = { big: letter.repeat(BACKLOG_MAX / 2) }
    await cluster.store.update(tx => {
      const node = tx.findByName('node', 'node-2')
      if (node?.spec !== undefined)
        tx.update('node', { ...node, spec: { ...node.spec, annotations: { name: '', labels } } })
    })
    await fast.sees(() => fast.node('node-2')?.labels.big === labels.big)
  }
  slow.socket.resume()
  await slow.sees(() => slow.node('node-2')?.labels.big?.startsWith('e'))
  assert.deepEqual(
    [slow, fast].map(({ messages }) => messages.filter(({ reset }) => reset).length),
    [2, 1],
  )
})

test('an action with an old version is refused with the other change', async () => {
  using page = await watch()
  const Version = page.service('service-0')?.version
  await api.post('/shoal/services/service-0/scale', { Replicas: 3, Version })
  for (const action of ['scale', 'restart', 'rollback'])
    await assert.rejects(api.post(`/shoal/services/service-0/${action}`, { Replicas: 9, Version }), {
      status: 409,
      message: /service service-0 was changed meanwhile: scaled from 2 to 3/,
    })
  const node = { Version: page.node('node-3')?.version }
  await api.post('/shoal/nodes/node-3/availability', { ...node, Availability: 'pause' })
  await assert.rejects(api.post('/shoal/nodes/node-3/availability', { ...node, Availability: 'drain' }), {
    status: 409,
    message: /node node-3 was changed meanwhile: it is now a worker with availability pause/,
  })
  await api.post('/shoal/services/service-0/rollback')
  await page.sees(() => page.service('service-0')?.update?.state === 'rollback_completed')
  assert.equal(page.service('service-0')?.replicas, 2)
})

test('invalid actions are refused', async () => {
  for (const [path, body, status] of [
    ['services/service-1/scale', {}, 400],
    ['services/service-1/scale', { Replicas: -1 }, 400],
    ['services/service-1/scale', { Replicas: 1, Version: -1 }, 400],
    ['services/service-1/pause', {}, 400],
    ['services/service-1/rollback', {}, 400],
    ['services/service-1/rollback', { To: 'last-good' }, 400],
    ['services/service-0/rollback', { To: 'first' }, 400],
    ['services/none/restart', {}, 404],
    ['nodes/node-1/availability', { Availability: 'off' }, 400],
  ] as const)
    await assert.rejects(api.post(`/shoal/${path}`, body), { status }, path)
})

test('a waiting task tells why, and each node what it lacks; a removed service leaves no rows', async () => {
  using page = await watch()
  await cluster.createService('huge', 1, 2 ** 40)
  const [id] = await page.sees(() => page.tasksOf('huge', 'pending').find(row => row[8].includes('no suitable node')))
  const { Nodes } = await api.get<TaskPlacement>(`/shoal/tasks/${id}/placement`)
  const lacks = Nodes.map(({ Lacks }) => Lacks.find(({ Wanted }) => Wanted === 2 ** 40)?.Free ?? 0)
  assert.deepEqual(
    lacks.map(free => Math.round(free / 2 ** 30)),
    [256, 256, 256],
  )
  await api.delete('/services/huge')
  await page.sees(() => page.service('huge') === undefined && !page.tasks.has(id))
})
