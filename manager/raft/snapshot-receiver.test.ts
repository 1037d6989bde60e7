import assert from 'node:assert/strict'
import test from 'node:test'
import { setImmediate as nextTurn } from 'node:timers/promises'
import { createTestStore } from '../store/test-store.ts'
import { SnapshotReceiver } from './snapshot-receiver.ts'

test("a stalled transfer gives way to a later leader's, and to no other", async () => {
  const receiver = new SnapshotReceiver((await createTestStore()).store)
  const stalled = (term: number): Promise<void> =>
    receiver.receive({ index: 1, term }, { next: () => new Promise(() => {}) }, async () => {})
  const refused: string[] = []
  for (const [name, term] of [
    ['first', 2],
    ['same term', 2],
    ['later', 3],
    ['later again', 3],
  ] as const) {
    stalled(term).catch(() => refused.push(name))
    await nextTurn()
  }
  assert.deepEqual(refused, ['same term', 'later', 'first'])
})
