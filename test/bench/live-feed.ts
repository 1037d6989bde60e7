/**
 * `npm run bench -- live-feed [nodes] [services] [tasks of each]`: what an open dashboard page costs. Manager, daemon,
 * simulated agents and the page's socket share this process, so the processor time of a page is the difference between
 * rounds with and without one, and an upper bound. The page does not parse the changes.
 */
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { WebSocket } from 'ws'
import type { LiveMessage } from '../../src/api/dashboard/live.ts'
import type { TaskPlacement } from '../../src/api/engine/placement-json.ts'
import { EngineClient } from '../support/engine-client.ts'
import { SimulatedCluster } from '../support/simulated-cluster.ts'
import { eventually } from '../support/until.ts'

const [nodes = 1_000, services = 100, replicas = 100] = process.argv.slice(2).map(Number)
const CHANGES_PER_SECOND = 200
const STEP_MS = 50
const ROUND_MS = 5_000
const SHARE_MAX = 2

const folder = mkdtempSync(join(tmpdir(), 'shoal-live-'))
const socketPath = join(folder, 'api.sock')
const cluster = await SimulatedCluster.start({ socketPath, nodes, services, replicas })

interface Page {
  readonly socket: WebSocket
  readonly whole: Buffer
  readonly firstMs: number
  readonly changes: { readonly atMs: number; readonly data: Buffer }[]
}

async function openPage(): Promise<Page> {
  const startMs = performance.now()
  const socket = new WebSocket(`ws+unix://${socketPath}:/shoal/live`)
  const changes: Page['changes'] = []
  socket.on('message', (data: Buffer) => changes.push({ atMs: performance.now(), data }))
  await once(socket, 'open')
  socket.send('{"watch":true}')
  const { atMs, data } = await eventually('all rows', 30_000, async () => changes[1], 5)
  changes.length = 0
  return { socket, whole: data, firstMs: atMs - startMs, changes }
}

/** @returns the processor time in percent of a core */
async function round(perSecond: number): Promise<number> {
  const [startMs, cpu] = [performance.now(), process.cpuUsage()]
  for (let dueMs = STEP_MS; dueMs <= ROUND_MS; dueMs += STEP_MS) {
    await cluster.touchTasks((perSecond * STEP_MS) / 1000)
    await sleep(Math.max(0, startMs + dueMs - performance.now()))
  }
  const { user, system } = process.cpuUsage(cpu)
  return (user + system) / 10 / (performance.now() - startMs)
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length / 2)] ?? NaN
}

async function measurePage(perSecond: number, count: number): Promise<number> {
  const rounds = []
  for (let left = count; left > 0; left--) {
    globalThis.gc?.()
    await sleep(500)
    const without = await round(perSecond)
    const page = await openPage()
    globalThis.gc?.()
    await sleep(500)
    const open = await round(perSecond)
    await sleep(500)
    page.socket.terminate()
    rounds.push({ without, open, page })
  }
  const added = median(rounds.map(({ open, without }) => open - without))
  const all = rounds.map(({ open, without }) => `${without.toFixed(1)} → ${open.toFixed(1)}`).join(', ')
  console.log(`${perSecond} changes a second: a page adds ${added.toFixed(2)} % of a core (${all})`)
  if (perSecond > 0) describeChanges(rounds.map(({ page }) => page))
  return added
}

function describeChanges(pages: readonly Page[]): void {
  const changes = pages.flatMap(page => page.changes)
  const rows = changes.flatMap(({ data }) => (JSON.parse(data.toString()) as LiveMessage).tasks ?? []).length
  const seconds = (pages.length * ROUND_MS) / 1000
  const bytes = changes.reduce((sum, { data }) => sum + data.length, 0)
  const gaps = pages.flatMap(page => page.changes.slice(1).map(({ atMs }, at) => atMs - (page.changes[at]?.atMs ?? 0)))
  console.log(
    `  ${rows} of ${seconds * CHANGES_PER_SECOND} rows arrived, ${Math.round(bytes / seconds / 1000)} kB a second, ` +
      `longest gap ${Math.round(Math.max(...gaps))} ms; ` +
      `all rows after ${Math.round(median(pages.map(page => page.firstMs)))} ms`,
  )
}

async function measureOpening(): Promise<void> {
  const cpu = process.cpuUsage()
  const first = await openPage()
  const { user, system } = process.cpuUsage(cpu)
  const second = await openPage()
  const rows = JSON.parse(first.whole.toString()) as LiveMessage
  console.log(
    `${rows.nodes?.length} nodes and ${rows.tasks?.length} tasks: ${Math.round(first.whole.length / 1000)} kB after ` +
      `${Math.round(first.firstMs)} ms (${Math.round((user + system) / 1000)} ms of processor time); ` +
      `for a second page after ${Math.round(second.firstMs)} ms`,
  )
  for (const { socket } of [first, second]) socket.terminate()
}

async function measurePlacement(): Promise<void> {
  await cluster.createService('huge', 1, 2 ** 40)
  const { id } = await eventually(
    'a pending task',
    30_000,
    async () => [...cluster.store.view().waitingTasks('pending')][0],
  )
  const startMs = performance.now()
  const { Nodes } = await new EngineClient(socketPath).get<TaskPlacement>(`/shoal/tasks/${id}/placement`)
  const lacking = Nodes.filter(({ Lacks }) => Lacks.some(({ Wanted = 0, Free = Infinity }) => Wanted > Free))
  console.log(
    `placement: ${lacking.length} nodes with wanted and free after ${Math.round(performance.now() - startMs)} ms`,
  )
}

await measureOpening()
await round(CHANGES_PER_SECOND)
const shares = [await measurePage(CHANGES_PER_SECOND, 11), await measurePage(0, 3)]
await measurePlacement()
await cluster[Symbol.asyncDispose]()
rmSync(folder, { recursive: true })
process.exit(Math.max(...shares) <= SHARE_MAX ? 0 : 1)
