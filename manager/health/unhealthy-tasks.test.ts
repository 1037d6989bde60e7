import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Task } from '../../src/api/generated/objects.ts'
import { createTestStore } from '../store/test-store.ts'
import { UnhealthyTasks } from './unhealthy-tasks.ts'

const TASKS = {
  healthy: { status: { state: 'running' } },
  unhealthy: { status: { state: 'running', isUnhealthy: true } },
  new: { status: { state: 'running', isUnhealthy: true }, verdict: undefined, servingSinceMs: 99_000 },
  spared: { status: { state: 'running', isUnhealthy: true }, isSpared: true },
  stopping: { status: { state: 'running', isUnhealthy: true }, isSpared: false },
  recovered: { status: { state: 'running' }, isSpared: true },
  starting: { status: { state: 'starting' } },
  unplaced: { status: { state: 'pending', err: 'no suitable node' } },
} satisfies Record<string, Draft<Task>>

/** The changed answers for a service with one of these tasks in each slot. */
async function answersFor(slots: string): Promise<string> {
  const tasks = slots.split(' ').map((kind, at) => {
    const common = {
      id: `t${at + 1}`,
      serviceId: 's',
      slot: at + 1,
      desiredState: 'running',
      verdict: 'passed',
    } as const
    return { task: { ...common, ...TASKS[kind as keyof typeof TASKS] } }
  })
  const service = { id: 's', spec: { annotations: { name: 'web' }, replicated: { replicas: tasks.length } } }
  const { store } = await createTestStore({ objects: [{ service }, ...tasks] })
  const { writes } = new UnhealthyTasks().decide(store.view(), 's', 100_000)
  return writes
    .map(write => {
      assert(write.action === 'update' && write.kind === 'task')
      const { slot, isSpared } = write.object
      return `${slot} ${isSpared === undefined ? 'runs' : isSpared ? 'is spared' : 'stops'}`
    })
    .join(', ')
}

for (const [slots, answers] of [
  ['unhealthy', '1 stops'],
  ['healthy unhealthy healthy', '2 stops'],
  ['unhealthy unhealthy', '1 stops, 2 is spared'],
  ['unhealthy unhealthy unhealthy unhealthy', '1 stops, 2 stops, 3 is spared, 4 is spared'],
  ['stopping unhealthy', '2 is spared'],
  ['starting spared', ''],
  ['healthy spared spared', '2 stops'],
  ['starting recovered', '2 runs'],
  ['unplaced unplaced healthy unhealthy', '4 stops'],
  ['starting new', '2 stops'],
] as const)
  test(`replicas that are ${slots}: ${answers || 'no change'}`, async () => {
    assert.equal(await answersFor(slots), answers)
  })
