import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { NodeSession } from './node-session.ts'
import { Surveys } from './surveys.ts'

test('a node that is silent delays a survey only briefly, and no other node answers for it', async () => {
  const clock = new FakeClock()
  const surveys = new Surveys(clock)
  const sessions = ['quick', 'silent'].map(nodeId =>
    Object.defineProperty(new NodeSession(nodeId, ''), 'isConnected', { value: true }),
  )
  const asked = [...sessions, new NodeSession('not connected', '')].map(session =>
    surveys.ask(session, id => ({ portSurvey: { id, ports: [] } }), 3_000),
  )
  for (const id of [1, 2]) surveys.answer('quick', { id })
  await clock.advance(3_000)
  assert.deepEqual(await Promise.all(asked), [{ id: 1 }, undefined, undefined])
  assert.equal(sessions[1]?.surveys.size, 0)
})
