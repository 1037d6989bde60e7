import assert from 'node:assert/strict'
import { test } from 'node:test'
import { isAsPromised, isExcused } from './excuses.ts'

test('an excuse must quote the exceptions of its own guarantee', () => {
  const [exception, promise] = [{ 'Moving a volume pauses its service': true }, { 'scaling (except to zero)': true }]
  assert.deepEqual([isExcused('KeepsServing', exception), isAsPromised('KeepsServing', promise)], [true, true])
  assert.throws(() => isExcused('Converges', exception), /lacks .* in the exceptions of Converges/)
  assert.throws(() => isExcused('KeepsServing', promise), /lacks/)
  assert.throws(() => isAsPromised('KeepsServing', exception), /lacks/)
})

test("an excuse may quote its guarantee's further exceptions in the reference", () => {
  const exception = { 'Previews are not listed': true }
  assert.ok(isExcused('StatusIsTrue', exception))
  assert.throws(() => isExcused('AlertsOnce', exception), /lacks/)
  assert.throws(() => isAsPromised('StatusIsTrue', exception), /lacks/)
})
