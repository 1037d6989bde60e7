import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { StoreObject, Task } from '../../src/api/generated/objects.ts'
import { planPlacements } from '../scheduler/plan-placements.ts'
import { createTestStore } from '../store/test-store.ts'
import { forecastNodes } from './forecast-nodes.ts'

const spec = { container: { image: 'a' }, resources: { reservations: { memoryBytes: 6e8 } } }

const node = (id: string, memoryBytes: number): Draft<StoreObject> => ({
  node: {
    id,
    status: { state: 'ready' },
    spec: { availability: 'active' },
    description: { resources: { memoryBytes } },
  },
})
const service = (id: string): Draft<StoreObject> => ({
  service: { id, spec: { annotations: { name: id }, task: spec, replicated: {} } },
})
const task = (id: string, serviceId: string, more: Draft<Task> = {}): Draft<StoreObject> => ({
  task: { id, serviceId, spec, slot: 1, nodeId: 'n1', desiredState: 'running', status: { state: 'running' }, ...more },
})

test('of two tasks that each fit on the other node, but not together, one is stranded by a drain', async () => {
  const objects = [node('n1', 2e9), node('n2', 1e9), service('a'), service('b'), task('t1', 'a'), task('t2', 'b')]
  const { store } = await createTestStore({ objects })
  const request = make('ForecastNodesRequest', { specs: { n1: make('NodeSpec', { availability: 'drain' }) } })
  const [only, ...others] = store.rehearse(tx => forecastNodes(tx, request))
  assert.deepEqual([only?.nodeIds, only?.remaining, others], [['n1'], 0, []])
  assert.match(only?.reason ?? '', /insufficient resources/)
})

test('the room that a predecessor frees goes to its successor, and not to a task that has waited longer', async () => {
  const pending = { nodeId: '', status: { state: 'pending' } } as const
  for (const state of ['running', 'shutdown'] as const) {
    const restart = { predecessorId: 'old', waitForPredecessor: true, excludesPredecessor: state === 'shutdown' }
    const tasks = [
      task('a-rival', 'a', pending),
      task('old', 'b', { desiredState: state, status: { state } }),
      task('heir', 'b', { ...pending, restart }),
    ]
    const { store } = await createTestStore({ objects: [node('n1', 1e9), service('a'), service('b'), ...tasks] })
    const chosen = planPlacements(store.view(), 0).placements.filter(each =>
      each.kind === 'explain' ? each.excludesPredecessor : true,
    )
    assert.deepEqual(
      chosen.map(({ taskId, kind }) => [taskId, kind]),
      [['heir', state === 'running' ? 'explain' : 'assign']],
    )
  }
})
