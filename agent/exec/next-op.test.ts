import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { TaskState } from '../../src/api/generated/objects.ts'
import { compareTaskStates, isTerminal, TASK_STATE_NUMBERS } from '../../src/api/swarm/task-state.ts'
import { nextOp, stateAfterFailure } from './next-op.ts'

const STATES = Object.keys(TASK_STATE_NUMBERS) as TaskState[]

function walk(desired: TaskState): string[] {
  const steps: string[] = []
  let state: TaskState = 'assigned'
  for (let op = nextOp(state, desired); op.kind !== 'none'; op = nextOp(state, desired)) {
    steps.push(
      op.kind === 'run' ? `${op.action}→${op.to.state} (${op.to.message})` : `${op.to.state} (${op.to.message})`,
    )
    state = op.to.state
  }
  return steps
}

const TO_READY = ['accepted (accepted)', 'preparing (preparing)', 'prepare→ready (prepared)']

test('a task with the desired state ready is prepared but not started', () => assert.deepEqual(walk('ready'), TO_READY))

test('a task with the desired state running passes through all steps', () => {
  assert.deepEqual(walk('running'), [
    ...TO_READY,
    'starting (starting)',
    'start→running (started)',
    'wait→complete (finished)',
  ])
  assert.deepEqual(walk('complete'), walk('running'))
})

test('a task with a desired state of shutdown or above is stopped from any state', () => {
  for (const desired of ['shutdown', 'remove'] as const) {
    for (const state of STATES.filter(state => !isTerminal(state))) {
      assert.deepEqual(nextOp(state, desired), {
        kind: 'run',
        action: 'shutdown',
        to: { state: 'shutdown', message: 'shutdown' },
      })
    }
  }
})

test('in every state, an ended task has no next step, and steps only move forward', () => {
  for (const state of STATES) {
    for (const desired of STATES) {
      const op = nextOp(state, desired)
      if (isTerminal(state)) assert.equal(op.kind, 'none')
      if (op.kind !== 'none') assert.ok(compareTaskStates(op.to.state, state) > 0, `${state} desired ${desired}`)
    }
  }
})

test('a failure before the start rejects the task, a later one fails it', () => {
  assert.equal(stateAfterFailure('preparing'), 'rejected')
  assert.equal(stateAfterFailure('ready'), 'rejected')
  assert.equal(stateAfterFailure('starting'), 'failed')
  assert.equal(stateAfterFailure('running'), 'failed')
})
