import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../../src/api/codec/codec.ts'
import type { NodeStatus } from '../../src/api/generated/objects.ts'
import { isRestarting } from './node-status.ts'

test("a node restarts by its field, or by an older manager's message, until it is down", () => {
  const statuses: readonly Draft<NodeStatus>[] = [
    { state: 'unknown', isRestarting: true },
    { state: 'ready', message: 'the daemon is restarting' },
    { state: 'down', isRestarting: true },
    { state: 'ready' },
  ]
  assert.deepEqual(
    statuses.map(status => isRestarting(make('Node', { status }))),
    [true, true, false, false],
  )
})
