import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FakeClock } from '../../src/platform/clock/fake-clock.ts'
import { NodeSession } from './node-session.ts'
import { PortSurveys } from './port-surveys.ts'

test('a node that is silent, or cannot tell, delays a survey only briefly and is not among its answers', async () => {
  const clock = new FakeClock()
  const surveys = new PortSurveys(clock)
  const sessions = ['free', 'failing', 'silent'].map(nodeId => new NodeSession(nodeId, ''))
  const asked = surveys.ask(new Map(sessions.map(session => [session, []])))
  const [id = 0] = sessions[0]?.portSurveys.keys() ?? []
  surveys.answer('free', { sessionId: '', id, found: { conflicts: [] } })
  surveys.answer('failing', { sessionId: '', id })
  surveys.answer('not asked', { sessionId: '', id, found: { conflicts: [] } })
  await clock.advance(3_000)
  assert.deepEqual([...(await asked)], [['free', []]])
  assert.equal(sessions[2]?.portSurveys.size, 0)
})
