import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { missingEvents } from '../sim-events.ts'
import { WORLD_FEATURES } from './features.ts'
import { describeRun, repeatCommand, runSeeds } from './run-seeds.ts'
import { StoryPool } from './story-pool.ts'
import { drawStory, type Story } from './story.ts'

const REGRESSIONS = new URL('../../../../test/simulation/world/regressions/', import.meta.url)
const SEEDS = 25
/** A workload that has gone tame proves nothing. */
const LEAST = {
  'step: stack deploy': 50,
  'update: completed': 10,
  'update: paused': 1,
  'a healthy task is stopped': 20,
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

for (const name of readdirSync(REGRESSIONS))
  test(`a mended fault stays mended: ${name}`, async () => {
    const story = JSON.parse(readFileSync(new URL(name, REGRESSIONS), 'utf8')) as Story
    const result = await pool.play({ story, wantsTimeline: true })
    assert.equal(result.violation, undefined, describeRun(story, result, 40))
  })
