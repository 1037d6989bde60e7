import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fieldChanges } from './field-changes.ts'

test('field changes have a path, and empty values count as absent', () => {
  assert.deepEqual(
    fieldChanges(
      { Task: { Image: 'a', Args: [], Limits: {} }, Ports: [{ Target: 80 }], Labels: { 'a.b': '1' } },
      { Task: { Image: 'b', Limits: { Pids: 0 } }, Ports: [{ Target: 81 }], Labels: { 'a.b': '2', c: '' } },
    ),
    [
      { Path: 'Task.Image', Before: 'a', After: 'b' },
      { Path: 'Task.Limits.Pids', After: 0 },
      { Path: 'Ports[0].Target', Before: 80, After: 81 },
      { Path: 'Labels."a.b"', Before: '1', After: '2' },
    ],
  )
})

test('environment variables are compared by name, lists of different lengths as a whole', () => {
  assert.deepEqual(fieldChanges({ Env: ['A=1', 'B=2'] }, { Env: ['B=3', 'A=1'] }), [
    { Path: 'Env.B', Before: '2', After: '3' },
  ])
  assert.deepEqual(fieldChanges({ Args: ['x'] }, { Args: ['x', 'y'] }), [
    { Path: 'Args', Before: ['x'], After: ['x', 'y'] },
  ])
})

test('constraints are shown whole, although they look like variables', () => {
  assert.deepEqual(fieldChanges({ Constraints: ['node.labels.db==1'] }, { Constraints: ['node.labels.db==2'] }), [
    { Path: 'Constraints[0]', Before: 'node.labels.db==1', After: 'node.labels.db==2' },
  ])
})

test('a new object has changes in all its fields', () => {
  assert.deepEqual(fieldChanges(undefined, { Image: 'a', Env: null }), [{ Path: 'Image', After: 'a' }])
})
