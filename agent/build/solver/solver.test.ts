import assert from 'node:assert/strict'
import { getEventListeners } from 'node:events'
import { test } from 'node:test'
import { Solver, type Step, type StepCaller } from './solver.ts'
import type { StepRecords } from './step-records.ts'

test("a build that follows another build's step leaves no listener on its signal", async () => {
  const records = { find: () => undefined, add: async () => ({ layer: null, createdMs: 1 }) } as unknown as StepRecords
  const solver = new Solver(records)
  let runs = 0
  const step: Step = { key: 'k', description: '', run: async () => void runs++ }
  const { signal } = new AbortController()
  const caller: StepCaller = { signal, noCache: false, keeps: true, onMessage: async () => undefined }
  await Promise.all([solver.solve(step, caller), solver.solve(step, caller)])
  assert.equal(runs, 1)
  assert.deepEqual(getEventListeners(signal, 'abort'), [])
})
