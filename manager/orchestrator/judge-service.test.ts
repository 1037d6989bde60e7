import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../src/api/codec/codec.ts'
import { nodeDraft, serviceDraft, TaskWorld } from '../../test/support/task-world.ts'
import { judgeService } from './record-rollout.ts'

test('a service has not succeeded while the update of a failed rollout goes on, even if its tasks run', async () => {
  const world = await TaskWorld.create([nodeDraft('n1'), serviceDraft({ replicated: { replicas: 2 } })])
  await world.run()
  const rollout = make('Outcome', { state: 'failed', endedAtMs: world.nowMs })
  const stateWith = (state: 'updating' | 'completed'): string | undefined => {
    const service = { ...world.service(), rollout, updateStatus: make('UpdateStatus', { state }) }
    return judgeService(world.store.view(), service, world.nowMs)?.state
  }
  assert.deepEqual([stateWith('updating'), stateWith('completed')], ['running', 'succeeded'])
})
