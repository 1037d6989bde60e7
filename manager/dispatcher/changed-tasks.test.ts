import assert from 'node:assert/strict'
import test from 'node:test'
import type { AssignmentChange, NetworkTable } from '../../src/api/generated/dispatcher.ts'
import type { Task, TaskState } from '../../src/api/generated/objects.ts'
import { make } from '../../src/api/codec/codec.ts'
import { randomInt, type Random } from '../../src/base/random.ts'
import { SeededRandom } from '../../src/platform/clock/seeded-random.ts'
import { createTestStore, overwrite } from '../store/test-store.ts'
import { assignmentSet, diffAssignments } from './assignment-set.ts'
import { applyChanges, changesOfTasks, shareTask } from './changed-tasks.ts'

const WIRE = make('NetworkTable', { networkId: 'wire' })
const STATES: readonly TaskState[] = ['pending', 'assigned', 'preparing', 'running', 'failed']

test("a sent task gives way to the store's, unless that has orders which the node lacks", () => {
  const sent = new Map([['task/t', { task: make('Task', { id: 't', desiredState: 'running' }) }]])
  const running = make('Task', { id: 't', desiredState: 'running', status: { state: 'running' } })
  for (const change of [{ desiredState: 'shutdown' }, { waitsFor: 'db' }, { id: 'other' }] as const) {
    shareTask(sent, running)
    shareTask(sent, { ...running, ...change })
    assert.equal(sent.get('task/t')?.task, running)
  }
  assert.equal(sent.size, 1)
})

test('comparing only the changed tasks gives the same changes as comparing all of them', async () => {
  const random = new SeededRandom(5)
  const { store } = await createTestStore({ objects: [{ node: { id: 'n1' } }, { secret: { id: 'x1' } }] })
  let sent = assignmentSet(store.view(), 'n1', new Map(), tableOf)
  let quick = 0
  for (let step = 0; step < 2_000; step++) {
    const changed = new Set(Array.from({ length: 1 + randomInt(random, 3) }, () => `t${randomInt(random, 12)}`))
    await store.update(tx => {
      for (const id of changed) {
        const old = tx.get('task', id)
        if (old !== undefined && random.next() < 0.3) tx.remove('task', id)
        else if (old !== undefined) overwrite(tx, 'task', changedTask(old, random))
        else tx.create('task', newTask(id, random))
      }
    })
    const whole = assignmentSet(store.view(), 'n1', sent, tableOf)
    const changes = changesOfTasks(store.view(), 'n1', sent, changed)
    if (changes === undefined) sent = whole
    else {
      quick += 1
      assert.deepEqual(byKey(changes), byKey(diffAssignments(sent, whole)))
      applyChanges(sent, changes)
      assert.deepEqual([...sent.keys()].sort(), [...whole.keys()].sort())
    }
  }
  assert.ok(quick > 500 && quick < 2_000, `${quick} of 2000 steps looked at changed tasks alone`)
})

function tableOf(networkId: string): NetworkTable | undefined {
  return networkId === 'wire' ? WIRE : undefined
}

function newTask(id: string, random: Random): Task {
  const secrets = random.next() < 0.1 ? [{ secretId: 'x1' }] : []
  const onOverlay = random.next() < 0.1 ? [{ networkId: 'w1', addresses: ['10.0.1.5/24'] }] : []
  const networks = random.next() < 0.05 ? [{ networkId: 'wire' }] : onOverlay
  const spec = { container: { image: 'nginx', secrets } }
  return make('Task', {
    id,
    nodeId: pick(random, ['n1', 'n2']),
    spec,
    networks,
    status: { state: pick(random, STATES) },
  })
}

function changedTask(task: Task, random: Random): Task {
  if (random.next() < 0.3) return { ...task, desiredState: pick(random, ['running', 'shutdown', 'remove'] as const) }
  return { ...task, status: make('TaskStatus', { state: pick(random, STATES) }) }
}

/** The order of changes to tasks does not matter. */
function byKey(changes: readonly AssignmentChange[]): readonly string[] {
  return changes.map(({ assignment, action }) => `${assignment?.task?.id} ${action}`).sort()
}

function pick<T>(random: Random, from: readonly T[]): T {
  return from[randomInt(random, from.length)] as T
}
