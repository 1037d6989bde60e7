/** `GET /shoal/live` and the dashboard's actions, on three managers and a worker. The tests build on each other. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { TASK_CURRENT, TASK_OUT_OF_MEMORY } from '../../../../src/api/dashboard/live.ts'
import { dispose } from '../../../support/dispose.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { Lab } from '../../../support/lab.ts'
import { LiveClient } from '../../../support/live-client.ts'

const MANAGERS = [1, 2, 3]
const COUNT = 'i=0; while true; do echo "line $i"; i=$((i+1)); sleep 0.2; done'
let lab: Lab
before(async () => {
  lab = await Lab.up('shoallive', 4)
})
after(async () => {
  await dispose(lab)
})

async function watch(host: number): Promise<LiveClient> {
  const page = await LiveClient.open(lab.socket(host), { watch: true })
  await page.sees(() => page.nodes.size > 0)
  return page
}
async function create(name: string, script: string, ...options: readonly string[]): Promise<void> {
  const common = ['--name', name, '--stop-grace-period', '1ms', '--no-resolve-image']
  await lab.ok(1, 'service', 'create', '-d', ...common, ...options, 'busybox', 'sh', '-c', script)
}
function leaderOf(page: LiveClient): number | undefined {
  return MANAGERS.find(host => page.node(`h${host}`)?.manager === 'leader')
}
/** Asserts that each task's lines are numbered from 0, without a gap or a repetition. */
function assertWhole({ lines }: LiveClient): void {
  for (const id of new Set(lines.map(line => line[1]))) {
    const texts = lines.filter(line => line[1] === id).map(line => line[3])
    assert.deepEqual(
      texts,
      texts.map((_, at) => `line ${at}`),
    )
  }
}
function tasksHeard({ lines }: LiveClient, from = 0): number {
  return new Set(lines.slice(from).map(line => line[1])).size
}

test('a page outside a cluster gets only info, and rows once its host has joined one', async () => {
  using page = await LiveClient.open(lab.socket(2), { watch: true }, ['shoal', 'shoal.key.x'])
  assert.equal(page.socket.protocol, 'shoal')
  await page.sees(() => page.info?.role === 'none')
  assert.deepEqual(page.messages.flatMap(Object.keys), ['info'])
  await lab.form(4, 3)
  await page.sees(() => page.info?.role === 'manager' && page.node('h4')?.state === 'ready')
  await page.sees(() => page.node('h1')?.manager === 'leader' && page.node('h3')?.manager === 'reachable')
  assert.equal(page.node('h4')?.manager, undefined)
  assert.deepEqual(page.texts('h4'), ['joined as a worker'])
})

test('logs of services are merged and follow new tasks from their first line', async () => {
  await create('one', COUNT, '--replicas', '0')
  await create('two', COUNT, '--replicas', '0', '--constraint', 'node.hostname==h4')
  using page = await watch(2)
  const services = await page.sees(() => page.services.size === 2 && [...page.services.keys()])
  assert.match(page.texts('one').join(), /^created with busybox\S*$/)
  page.send({ logs: { id: 7, services, tasks: [], tail: 0 } })
  await page.sees(() => page.messages.some(({ logs }) => logs?.id === 7))
  const api = new EngineClient(lab.socket(2))
  await api.post('/shoal/services/one/scale', { Replicas: 3, Version: page.service('one')?.version })
  await api.post('/shoal/services/two/scale', { Replicas: 1 })
  await page.sees(() => tasksHeard(page) === 4 && page.tasksOf('one', 'running').length === 3)
  assertWhole(page)
  assert.equal(page.texts('one').at(-1), 'scaled from 0 to 3')
})

test('a worker shows itself, its own tasks and their logs', async () => {
  using page = await watch(4)
  const task = await page.sees(() => page.tasksOf('two', 'running')[0])
  assert.deepEqual([page.info?.role, page.info?.managers.length], ['worker', 3])
  assert.deepEqual(
    [...page.nodes.values()].map(({ name }) => name),
    ['h4'],
  )
  assert.deepEqual(new Set([...page.tasks.values()].map(row => row[3])), new Set(page.nodes.keys()))
  page.send({ logs: { id: 1, services: [], tasks: [task[0]], tail: 1000 } })
  await page.sees(() => page.lines.length > 3)
  assertWhole(page)
})

test('a task that is killed for memory says so, and one that is killed otherwise does not', async () => {
  const once = ['--restart-condition', 'none', '--limit-memory', '16M']
  await create('hungry', 'exec dd if=/dev/zero of=/dev/null bs=200M count=1', ...once)
  await create('killed', 'exit 137', ...once)
  using page = await watch(1)
  const hungry = await page.sees(() => page.tasksOf('hungry', 'failed')[0])
  const killed = await page.sees(() => page.tasksOf('killed', 'failed')[0])
  assert.deepEqual([hungry[5] & TASK_OUT_OF_MEMORY, killed[5] & TASK_OUT_OF_MEMORY], [TASK_OUT_OF_MEMORY, 0])
  assert.equal(
    await lab.ok(1, 'service', 'ps', '--no-trunc', '--format', '{{.Error}}', 'hungry'),
    '"task: non-zero exit (137): out of memory: it used more than its memory limit of 16MiB"',
  )
  using later = await watch(3)
  await later.sees(() => later.texts('hungry.1').length > 0)
  assert.deepEqual(later.texts('hungry.1'), ['failed: out of memory'])
})

test('a paused update and a page with logs survive the loss of the leader', async t => {
  await create('web', 'sleep 1000', '--replicas', '3', '--update-delay', '4s', '--update-monitor', '1s')
  using page = await watch(2)
  await page.sees(() => page.tasksOf('web', 'running').length === 3)
  const updated = (): number => page.tasksOf('web').filter(row => (row[5] & TASK_CURRENT) !== 0).length
  await new EngineClient(lab.socket(2)).post('/shoal/services/web/restart')
  await page.sees(() => page.service('web')?.update?.state === 'updating')
  assert.deepEqual(await lab.shoal(3, 'service', 'pause', 'web'), { status: 0, stdout: 'web\n', stderr: '' })
  await page.sees(() => page.service('web')?.update?.state === 'paused')
  const atPause = updated()
  assert(atPause < 3)
  page.send({ logs: { id: 1, services: [page.service('two')?.id ?? ''], tasks: [], tail: 1000 } })
  await page.sees(() => page.lines.length > 0)

  assert.equal(leaderOf(page), 1)
  // The daemon first, since it would start its manager again.
  process.kill(lab.pid(1, 'daemon'), 'SIGKILL')
  process.kill(lab.pid(1, 'manager'), 'SIGKILL')
  const killedMs = performance.now()
  await page.sees(() => (leaderOf(page) ?? 1) !== 1 && page.stale === null)
  t.diagnostic(`the new leader shows after ${Math.round(performance.now() - killedMs)} ms`)
  await page.sees(() => page.node('h1')?.manager === 'unreachable')
  t.diagnostic(`the old one is unreachable after ${Math.round(performance.now() - killedMs)} ms`)
  // Thirty lines take longer than the update's delay.
  const heard = page.lines.length
  await page.sees(() => page.lines.length > heard + 30)
  assertWhole(page)
  assert.deepEqual([page.service('web')?.update?.state, updated()], ['paused', atPause])

  await lab.start(1)
  await page.sees(() => page.node('h1')?.manager === 'reachable')
  assert.equal((await lab.shoal(3, 'service', 'resume', 'web')).status, 0)
  await page.sees(() => page.service('web')?.update?.state === 'completed')
  assert.deepEqual(page.texts('web').slice(1), [
    'restart requested',
    'update started',
    'update paused on request',
    'update resumed',
    'update completed',
  ])
  assert.match((await lab.shoal(3, 'service', 'pause', 'web')).stderr, /service web has no update or rollback to pause/)
})

test('a manager that is cut off says that its rows are stale, until there is a leader again', async t => {
  using page = await watch(1)
  const pids = [2, 3].map(host => lab.pid(host, 'manager'))
  try {
    for (const pid of pids) process.kill(pid, 'SIGSTOP')
    await page.sees(() => /no leader.*Missing: h[23]/.test(page.stale?.reason ?? ''))
    using opened = await watch(1)
    assert.equal(opened.nodes.size, 4)
    assert.notEqual(opened.stale, null)
  } finally {
    for (const pid of pids) process.kill(pid, 'SIGCONT')
  }
  const continuedMs = performance.now()
  await page.sees(() => page.stale === null && leaderOf(page) !== undefined)
  t.diagnostic(`current again after ${Math.round(performance.now() - continuedMs)} ms, with the election`)
})

test('a page says that its rows are stale while the manager process of its own host is frozen', async t => {
  using page = await watch(1)
  const pid = lab.pid(1, 'manager')
  const frozenMs = performance.now()
  try {
    process.kill(pid, 'SIGSTOP')
    await page.sees(() => page.stale?.reason.includes('manager does not answer'))
    t.diagnostic(`stale after ${Math.round(performance.now() - frozenMs)} ms`)
  } finally {
    process.kill(pid, 'SIGCONT')
  }
  await page.sees(() => page.stale === null)
})

test('a page goes on when the manager process of its own host is killed', async () => {
  using page = await watch(1)
  process.kill(lab.pid(1, 'manager'), 'SIGKILL')
  await page.sees(() => page.messages.some(({ stale }) => stale?.reason.includes('manager does not answer')))
  await page.sees(() => page.stale === null)
  await new EngineClient(lab.socket(1)).post('/shoal/nodes/h4/availability', { Availability: 'drain' })
  await page.sees(() => page.node('h4')?.availability === 'drain')
  assert.equal(page.texts('h4').at(-1), 'availability changed from active to drain')
})
