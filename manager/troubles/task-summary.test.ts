import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { TaskStatus } from '../../src/api/generated/objects.ts'
import { summarizeServiceTasks } from './task-summary.ts'

test('a replica that has started but stalls does not count as pending', () => {
  const waiting = (status: Draft<TaskStatus>): number =>
    summarizeServiceTasks(make('Service', {}), [make('Task', { desiredState: 'running', status })], []).waiting.length
  assert.equal(waiting({ state: 'preparing', err: 'no such image' }), 1)
  assert.equal(waiting({ state: 'starting', err: 'it listens on 127.0.0.1:80', initializing: false }), 0)
})
