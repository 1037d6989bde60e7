import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { missingEvents } from '../sim-events.ts'
import { WORLD_FEATURES } from './features.ts'
import { repeatCommand, runSeeds } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import { drawStory } from './story.ts'

const SEEDS = 12
/** A workload that has gone tame proves nothing. */
const LEAST = {
  'step: stack deploy': 20,
  'update: completed': 5,
  'update: paused': 1,
  'a healthy task is stopped': 10,
}

const pool = new StoryPool()
after(() => pool[Symbol.asyncDispose]())

test(`${SEEDS} stories keep all guarantees`, async () => {
  const { failures, events } = await runSeeds(pool, { from: 1, count: SEEDS, workers: 1 })
  assert.deepEqual(
    failures.map(failure => `${repeatCommand(failure)}: ${failure.message}`),
    [],
  )
  assert.deepEqual(missingEvents(events, LEAST), [])
})

test('a story is played in the same way each time', async () => {
  const story = drawStory(SEEDS + 1, WORLD_FEATURES)
  assert.equal((await pool.play({ story })).fingerprint, (await pool.play({ story })).fingerprint)
})
