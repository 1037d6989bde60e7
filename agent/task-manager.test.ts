import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../src/api/codec/codec.ts'
import type { FetchReport, Task } from '../src/api/generated/objects.ts'
import { FakeClock } from '../src/platform/clock/fake-clock.ts'
import { MemoryLogger } from '../src/platform/log/memory-logger.ts'
import { ScriptedExecutor } from './exec/scripted-executor.ts'
import { TaskManager } from './task-manager.ts'

const FETCH_MS = 1_000

const taskBefore = (specVersion: number, resumedAtMs?: number): Task =>
  make('Task', { id: 't', desiredState: 'running', nextImages: { references: ['app'], specVersion, resumedAtMs } })

/** A task whose service is at version 2. @param storeMs the time to store a report of a fetch */
function outdated({ storeMs = 0, fetched }: { storeMs?: number; fetched?: FetchReport } = {}) {
  const [clock, task] = [new FakeClock(), taskBefore(2)]
  const [fetches, reports] = [[] as number[], [] as string[]]
  const controller = new ScriptedExecutor({ clock }).createController(task)
  controller.fetchNext = async ({ specVersion }, signal) => {
    fetches.push(specVersion)
    await clock.sleep(FETCH_MS, signal)
    return true
  }
  const manager = new TaskManager({
    task,
    status: make('TaskStatus', { state: 'assigned', fetched }),
    controller,
    clock,
    logger: new MemoryLogger(),
    settled: async () => {},
    onStatus: async (_id, status) => {
      if (status.fetched === undefined) return
      if (status.state === 'running') await clock.sleep(storeMs)
      reports.push(`${status.state} ${status.fetched.specVersion}`)
    },
  })
  return { clock, manager, fetches, reports }
}

test('each version is fetched once, and only the newest is reported', async () => {
  const { clock, manager, fetches, reports } = outdated()
  for (const version of [2, 3, 3]) manager.update(taskBefore(version))
  await clock.advance(2 * FETCH_MS)
  assert.deepEqual([fetches, reports], [[2, 3], ['running 3']])
})

test('a version is fetched again each time that its update is resumed', async () => {
  const { clock, manager, fetches } = outdated({ fetched: { specVersion: 2, hasImages: false } })
  for (const resumedAtMs of [undefined, 100, 100, 200]) manager.update(taskBefore(2, resumedAtMs))
  await clock.advance(2 * FETCH_MS)
  assert.deepEqual([fetches, manager.status.fetched], [[2, 2], { specVersion: 2, hasImages: true, resumedAtMs: 200 }])
})

test('the end of a task does not overtake the report of a fetch, and keeps it for the scheduler', async () => {
  const { clock, manager, reports } = outdated({ storeMs: 500 })
  await clock.advance(FETCH_MS + 100)
  manager.update({ ...manager.task, desiredState: 'shutdown' })
  await clock.advance(FETCH_MS)
  assert.deepEqual(reports, ['running 2', 'shutdown 2'])
})

test('a report of a start that changes nothing is not sent', async () => {
  const [clock, task] = [new FakeClock(), make('Task', { id: 't', desiredState: 'running' })]
  const controller = new ScriptedExecutor({ clock }).createController(task)
  controller.start = async (_signal, clients) => {
    for (const initializing of [undefined, true, true, false, false]) await clients.reportStart?.({ initializing })
  }
  const reports: (boolean | undefined)[] = []
  await using _manager = new TaskManager({
    ...{ task, controller, clock, status: make('TaskStatus', { state: 'assigned' }), logger: new MemoryLogger() },
    settled: async () => {},
    onStatus: async (_id, { state, initializing }) => void (state === 'starting' && reports.push(initializing)),
  })
  await clock.advance(1_000)
  assert.deepEqual(reports, [undefined, true, false])
})

test('a restarted agent does not fetch what it has reported', () => {
  assert.deepEqual(outdated({ fetched: { specVersion: 2, hasImages: true } }).fetches, [])
})
