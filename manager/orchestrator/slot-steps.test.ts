import assert from 'node:assert/strict'
import { test } from 'node:test'
import { nodeDraft, serviceDraft, TaskWorld } from '../../test/support/task-world.ts'
import { ServicePlan } from './service-plan.ts'
import { advanceSlots } from './slot-steps.ts'

test("a slot whose steps change nothing is given up, with a line in the manager's log", async t => {
  const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({})])
  await world.run()
  await world.setNode('n1', { availability: 'drain' })
  const { store, nowMs } = world
  const plan = new ServicePlan({ view: store.view(), service: world.service(), nowMs, hooks: [], createId: () => 't' })
  t.mock.method(plan, 'update', () => undefined)
  assert.deepEqual(advanceSlots(plan, plan.slots('number')), [])
  const fields = { service: 'web', slot: 1, states: Array(10).fill('displaced').join(' ') }
  assert.deepEqual(plan.decision().notes, [{ message: 'a slot does not come to rest', fields }])
})
